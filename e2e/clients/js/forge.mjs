// forge script (Foundry), default settings, from an account that owns nothing. forge simulates the script in its own EVM and sends each
// transaction with the gas that it needed there, so this fails as soon as a group's prices are not Ethereum's.

import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { rpcUrl } from './lib/chain.mjs';
import { contains, end, promise, same } from './lib/promises.mjs';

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
const [{ private_key: key }] = await json('wallet', 'new');

const receipts = await promise('runs a script that deploys an ERC-20 and transfers between two holders', async () => {
  await foundry(
    'forge', 'script', 'script/Harvest.s.sol:Harvest', '--broadcast', '--rpc-url', rpcUrl, '--private-key', key,
    '--use', file('forge/solc.cjs'), '--offline',
  );
  const log = join(folder, 'broadcast/Harvest.s.sol', await cast('chain-id'), 'run-latest.json');
  const found = [];
  for (const { hash } of JSON.parse(readFileSync(log, 'utf8')).transactions) found.push(await json('receipt', hash));
  same(found.map(({ status }) => Number(status)).join(), '1,1,1,1,1,1', 'statuses');
  const buyer = '0x0000000000000000000000000000000000005e11';
  same(await cast('call', found[0].contractAddress, 'balanceOf(address)(uint256)', buyer), '30', "the buyer's balance");
  return found;
});

await promise('replays every transaction with the status and the gas of its receipt', async () => {
  // The script has handed the token over, so this one reverts.
  const mint = [receipts[0].contractAddress, 'mint(address,uint256)', receipts[0].from, '1', '--gas-limit', '100000'];
  const failed = await json('receipt', await cast('send', '--async', '--private-key', key, ...mint));
  same(failed.status, '0x0', 'status of the last receipt');
  for (const { transactionHash, status, gasUsed } of [...receipts, failed]) {
    const said = await cast('run', transactionHash).catch((error) => error.stdout + error.stderr);
    contains(said, `Gas used: ${Number(gasUsed)}`, 'gas');
    same(said.includes('Transaction successfully executed'), status === '0x1', `success in ${said}`);
  }
});

await end('forge');
