// Deploys and sends through hardhat-viem.

import assert from 'node:assert/strict';
import { network } from 'hardhat';

const { viem } = await network.create();
const client = await viem.getPublicClient();
const tally = await viem.deployContract('Tally');
const receipt = await client.waitForTransactionReceipt({ hash: await tally.write.add([7n]) });
assert.equal(receipt.status, 'success');
