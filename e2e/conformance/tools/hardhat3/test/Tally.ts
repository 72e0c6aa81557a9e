// Hardhat's assertions on events and reverts, with the group in place of its simulated network.

import { test } from 'node:test';
import { network } from 'hardhat';

const { viem } = await network.create();
const tally = await viem.deployContract('Tally');

test('an addition emits its amount', async () => {
  await viem.assertions.emitWithArgs(tally.write.add([7n]), tally, 'Added', [7n]);
});

test('a transfer of more than the share reverts', async () => {
  await viem.assertions.revert(tally.write.transfer([tally.address, 8n]));
});
