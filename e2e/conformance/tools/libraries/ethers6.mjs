import assert from 'node:assert/strict';
import { ContractFactory, JsonRpcProvider, Wallet, WebSocketProvider } from 'ethers';

import { abi, bytecode, key, listenerInPlace, overWebSocket, task, url } from './given.mjs';

const provider = overWebSocket ? new WebSocketProvider(url) : new JsonRpcProvider(url);
const tally = await new ContractFactory(abi, bytecode, new Wallet(key, provider)).deploy();
await tally.waitForDeployment();

if (task === 'listen') {
  const heard = new Promise((resolve) => tally.once('Added', resolve));
  await listenerInPlace();
  await (await tally.add(7)).wait();
  assert.equal(await heard, 7n);
} else {
  await (await tally.add(7)).wait(2);
}
process.exit(0);
