import assert from 'node:assert/strict';
import { Web3 } from 'web3';

import { abi, bytecode, key, listenerInPlace, task, url } from './given.mjs';

const web3 = new Web3(url);
const [{ address: from }] = web3.eth.accounts.wallet.add(key);
const tally = await new web3.eth.Contract(abi).deploy({ data: bytecode }).send({ from });
const add = () => tally.methods.add(7).send({ from });

if (task === 'listen') {
  const heard = new Promise((resolve) => tally.events.Added().on('data', resolve));
  await listenerInPlace();
  await add();
  assert.equal((await heard).returnValues.amount, 7n);
} else if (task === 'confirm') {
  await new Promise((resolve, reject) => {
    add().on('confirmation', ({ confirmations }) => confirmations >= 2n && resolve()).catch(reject);
  });
} else {
  await add();
}
process.exit(0);
