// forge script (Foundry), default settings, from an account that owns nothing. forge simulates the script in its own EVM and sends each
// transaction with the gas that it needed there, so this fails as soon as a group's prices are not Ethereum's.

import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { rpcUrl } from './lib/chain.mjs';
import { end, promise, same } from './lib/promises.mjs';

const file = (path) => fileURLToPath(new URL(path, import.meta.url));

// forge writes its artifacts beside the script, and both tools keep a cache in the home folder.
const folder = mkdtempSync(join(tmpdir(), 'althing-forge-'));
process.on('exit', () => rmSync(folder, { recursive: true }));
cpSync(file('forge'), folder, { recursive: true });
symlinkSync(file('node_modules'), join(folder, 'node_modules'));

async function foundry(tool, ...args) {
  const binary = file(`node_modules/@foundry-rs/${tool}-linux-amd64/bin/${tool}`);
  const env = { ...process.env, HOME: folder, ETH_RPC_URL: rpcUrl, NO_COLOR: '1' };
  return (await promisify(execFile)(binary, args, { cwd: folder, env, maxBuffer: 64 << 20 })).stdout.trim();
}

const cast = (...args) => foundry('cast', ...args);
const json = async (...args) => JSON.parse(await cast(...args, '--json'));
const [{ private_key: penniless }] = await json('wallet', 'new');
// The genesis gives it one ether.
const funded = `0x${'11'.repeat(32)}`;

/** Runs the script, and returns the receipts of its transactions in their order. */
async function harvest(key, ...options) {
  await foundry(
    'forge', 'script', 'script/Harvest.s.sol:Harvest', '--broadcast', '--rpc-url', rpcUrl, '--private-key', key,
    '--use', file('forge/solc.cjs'), '--offline', ...options,
  );
  const log = join(folder, 'broadcast/Harvest.s.sol', await cast('chain-id'), 'run-latest.json');
  const { receipts } = JSON.parse(readFileSync(log, 'utf8'));
  receipts.sort((a, b) => a.blockNumber - b.blockNumber || a.transactionIndex - b.transactionIndex);
  same(receipts.map(({ status }) => Number(status)).join(), '1,1,1,1,1,1', 'statuses');
  const buyer = '0x0000000000000000000000000000000000005e11';
  same(await cast('call', receipts[0].contractAddress, 'balanceOf(address)(uint256)', buyer), '30', "the buyer's balance");
  return receipts;
}

const replay = ({ transactionHash }) => cast('run', transactionHash).catch((error) => error.stdout + error.stderr);

function agrees(said, { status, gasUsed }) {
  same(said.match(/Gas used: (\d+)/)?.[1], String(Number(gasUsed)), `gas in ${said}`);
  same(said.includes('Transaction successfully executed'), status === '0x1', `success in ${said}`);
}

await promise('runs a script that deploys an ERC-20 and transfers between two holders', () => harvest(penniless));

await promise('replays each of its transactions with the status and the gas of its receipt', async () => {
  // forge offers 1 wei for each gas, and cast wants the account to own that much.
  for (const receipt of await harvest(funded)) agrees(await replay(receipt), receipt);
});

await promise('replays those of an account without coins when the price is 0, also one that failed', async () => {
  const receipts = await harvest(penniless, '--legacy');
  // The script has handed the token over, so this one reverts.
  const mint = [receipts[0].contractAddress, 'mint(address,uint256)', receipts[0].from, '1', '--gas-limit', '100000'];
  const failed = await json('receipt', await cast('send', '--async', '--legacy', '--private-key', penniless, ...mint));
  same(failed.status, '0x0', 'status of the last receipt');
  for (const receipt of [...receipts, failed]) agrees(await replay(receipt), receipt);
});

await end('forge');
