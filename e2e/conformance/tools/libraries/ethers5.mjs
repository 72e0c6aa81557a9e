import assert from 'node:assert/strict';
import { ContractFactory, providers, Wallet } from 'ethers5';

import { abi, bytecode, key, listenerInPlace, overWebSocket, task, url } from './given.mjs';

const provider = overWebSocket ? new providers.WebSocketProvider(url) : new providers.JsonRpcProvider(url);
const tally = await new ContractFactory(abi, bytecode, new Wallet(key, provider)).deploy();
await tally.deployed();

if (task === 'listen') {
  const heard = new Promise((resolve) => tally.once('Added', resolve));
  await listenerInPlace();
  await (await tally.add(7)).wait();
  assert.equal((await heard).toNumber(), 7);
} else {
  await (await tally.add(7)).wait(2);
}
process.exit(0);
