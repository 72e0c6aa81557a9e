const assert = require('node:assert/strict');
const { setTimeout: sleep } = require('node:timers/promises');

const Tally = artifacts.require('Tally');

module.exports = async (deployer) => {
  await deployer.deploy(Tally);
  const tally = await Tally.deployed();
  // HDWalletProvider has no subscriptions on any network, so the listener gets a connection of its own.
  const Watched = Tally.clone();
  Watched.setProvider(new web3.providers.WebsocketProvider(process.env.GROUP_URL.replace(/^http/, 'ws')));
  const watched = await Watched.at(tally.address);
  const heard = new Promise((resolve, reject) => watched.Added().on('data', resolve).on('error', reject));
  // The listener does not tell when it is in place.
  await sleep(2000);
  await tally.add(7);
  assert.equal(String((await heard).args.amount), '7');
};
