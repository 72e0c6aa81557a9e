// Runs one check on one group, from a new account that owns nothing.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Contract, FetchRequest, getCreateAddress, JsonRpcProvider, Wallet } from 'ethers';
import solc from 'solc';

const project = fileURLToPath(new URL('project', import.meta.url));
const tally = compile();

function compile() {
  const input = {
    language: 'Solidity',
    sources: { 'Tally.sol': { content: readFileSync(join(project, 'contracts/Tally.sol'), 'utf8') } },
    settings: { outputSelection: { '*': { '*': ['abi', 'evm.bytecode.object'] } } },
  };
  const { abi, evm } = JSON.parse(solc.compile(JSON.stringify(input))).contracts['Tally.sol'].Tally;
  return { abi, bytecode: `0x${evm.bytecode.object}` };
}

// Tools remember deployments in their folder, so each attempt has its own.
function copyOfProject(folder, ownProject) {
  const copy = mkdtempSync(join(folder, 'project-'));
  cpSync(ownProject ?? project, copy, { recursive: true, filter: (path) => basename(path) !== 'node_modules' });
  if (ownProject) cpSync(join(project, 'contracts'), join(copy, 'contracts'), { recursive: true });
  symlinkSync(join(ownProject ?? join(project, '..'), 'node_modules'), join(copy, 'node_modules'));
  writeFileSync(join(copy, 'Tally.json'), JSON.stringify(tally));
  return copy;
}

/** The total in the account's first contract; nothing if there is no such contract. */
async function totalOf(account, url, token) {
  const request = new FetchRequest(url);
  if (token) request.setHeader('Authorization', `Bearer ${token}`);
  const provider = new JsonRpcProvider(request);
  try {
    const contract = new Contract(getCreateAddress({ from: account.address, nonce: 0 }), tally.abi, provider);
    return (await contract.getDeployedCode()) ? await contract.total() : undefined;
  } finally {
    provider.destroy();
  }
}

/** Ends what a check has started and left running, such as an indexer. */
function endProcessGroup(child) {
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}

/** The outcome is `works`, `waits` (it has deployed and does not end) or `fails`. */
export async function attempt(check, group, { python, folder, patienceMs, token }) {
  const account = Wallet.createRandom();
  const url = check.webSocket ? group.replace(/^http/, 'ws') : group;
  const [program, ...args] = check.command({ url, key: account.privateKey, python });
  const env = { ...process.env, ...check.env, GROUP_URL: url, GROUP_KEY: account.privateKey, GROUP_TOKEN: token, IDLE_MS: check.idleMs ?? 0 };
  const started = performance.now();
  const child = spawn(program, args, {
    cwd: copyOfProject(folder, check.project), env, stdio: ['ignore', 'pipe', 'pipe'], timeout: patienceMs, killSignal: 'SIGKILL', detached: true,
  });
  const end = () => endProcessGroup(child);
  process.once('exit', end);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => { output += text; });
  const [code] = await once(child, 'exit');
  process.off('exit', end);
  end();
  const seconds = Math.round((performance.now() - started) / 1000);

  // A tool's own word is not enough: some end with 0 after an error.
  const total = await totalOf(account, group, token);
  let outcome = 'fails';
  if (code === 0 && total === (check.total ?? 7n)) outcome = 'works';
  else if (child.killed && total !== undefined) outcome = 'waits';
  return { outcome, seconds, output: `${output}\nexit code ${code}, total in the contract ${total}` };
}
