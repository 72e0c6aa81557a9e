import assert from 'node:assert/strict';
import { createWalletClient, http, publicActions, webSocket } from 'viem';
import { privateKeyToAccount } from 'viem/accounts';

import { abi, bytecode, key, listenerInPlace, overWebSocket, task, url } from './given.mjs';

const transport = overWebSocket ? webSocket(url) : http(url);
const client = createWalletClient({ account: privateKeyToAccount(key), transport }).extend(publicActions);
const { contractAddress: address } = await client.waitForTransactionReceipt({ hash: await client.deployContract({ abi, bytecode }) });
const add = () => client.writeContract({ abi, address, functionName: 'add', args: [7n] });

if (task === 'listen') {
  const heard = new Promise((onLogs, onError) => client.watchContractEvent({ abi, address, eventName: 'Added', onLogs, onError }));
  await listenerInPlace();
  await client.waitForTransactionReceipt({ hash: await add() });
  assert.equal((await heard)[0].args.amount, 7n);
} else {
  await client.waitForTransactionReceipt({ hash: await add(), confirmations: 2 });
}
process.exit(0);
