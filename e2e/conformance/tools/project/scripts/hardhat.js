// Deploys, listens and sends through hardhat-ethers, which has a provider and a listener of its own.

const assert = require('node:assert/strict');
const { setTimeout: sleep } = require('node:timers/promises');
const { ethers } = require('hardhat');

async function main() {
  const tally = await ethers.deployContract('Tally');
  await tally.waitForDeployment();
  const heard = new Promise((resolve) => tally.once('Added', resolve));
  // The listener does not tell when it is in place.
  await sleep(2000);
  await (await tally.add(7)).wait();
  assert.equal(await heard, 7n);
  process.exit(0);
}

main();
