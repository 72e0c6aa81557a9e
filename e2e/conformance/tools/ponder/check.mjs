// Ponder indexes a closed group through node-0, with a token that may only read. The events go in through node-1:
// two before Ponder starts, one while it runs, two while node-0 is stopped, and one after node-0 has started again.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual, promisify } from 'node:util';
import { createPublicClient, createWalletClient, http, publicActions } from 'viem';
import { privateKeyToAccount } from 'viem/accounts';

const { ALTHING, GROUP_KEY, GROUP_TOKEN, GROUP_URL } = process.env;
const { abi, bytecode } = JSON.parse(readFileSync('Tally.json', 'utf8'));
const nodePort = Number(new URL(GROUP_URL).port);
const ponderPort = nodePort + 60;

const althing = async (...args) => (await promisify(execFile)(ALTHING, args)).stdout.trim();

const otherNode = new URL(GROUP_URL);
otherNode.port = nodePort + 1;
const transport = http(otherNode.href, { fetchOptions: { headers: { Authorization: `Bearer ${GROUP_TOKEN}` } } });
const sender = createWalletClient({ account: privateKeyToAccount(GROUP_KEY), transport, pollingInterval: 200 }).extend(publicActions);
const { contractAddress: address } = await sender.waitForTransactionReceipt({ hash: await sender.deployContract({ abi, bytecode }) });
const sent = [];

async function add(...amounts) {
  for (const amount of amounts) {
    await sender.waitForTransactionReceipt({ hash: await sender.writeContract({ abi, address, functionName: 'add', args: [amount] }) });
    sent.push(amount);
  }
}

async function startPonder() {
  const env = {
    ...process.env,
    CHAIN_ID: await sender.getChainId(),
    GROUP_TOKEN: await althing('token', 'create', 'ponder', '--as', 'agency'),
    PONDER_TELEMETRY_DISABLED: 'true',
    TALLY: address,
  };
  const args = ['start', '--schema', 'tally', '--hostname', '127.0.0.1', '--port', ponderPort];
  const child = spawn('node_modules/.bin/ponder', args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  child.stdout.pipe(process.stdout);
  return child;
}

/** Polls until `condition` holds, and fails if Ponder ends first. The runner limits the time. */
async function until(condition) {
  while (!(await condition())) {
    assert.equal(ponder.exitCode ?? ponder.signalCode, null, 'Ponder has ended');
    await sleep(200);
  }
}

async function hasIndexedAll() {
  const indexed = await fetch(`http://127.0.0.1:${ponderPort}/indexed`).then((response) => response.json()).catch(() => undefined);
  return isDeepStrictEqual(indexed, {
    events: sent.map((amount) => ({ amount, status: 'success' })),
    calls: sent.map((amount) => ({ amount })),
  });
}

await assert.rejects(createPublicClient({ transport: http(GROUP_URL) }).getBlockNumber(), { code: 4100 }, 'the group is not closed');

await add(1, 2);
const ponder = await startPonder();
await until(hasIndexedAll);
await add(3);
await until(hasIndexedAll);

let log = '';
ponder.stdout.on('data', (text) => { log += text; });
await althing('stop', 'node-0');
await until(() => log.includes('JSON-RPC error'));
await add(4, 5);
await althing('restart', 'node-0');
await until(hasIndexedAll);
await add(6);
await until(hasIndexedAll);
// The runner ends Ponder, with the whole process group.
process.exit(0);
