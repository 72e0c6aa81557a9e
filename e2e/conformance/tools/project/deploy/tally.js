const assert = require('node:assert/strict');

module.exports = async ({ deployments, getUnnamedAccounts }) => {
  const [from] = await getUnnamedAccounts();
  const options = process.env.CONFIRMATIONS ? { from, waitConfirmations: Number(process.env.CONFIRMATIONS) } : { from };
  await deployments.deploy('Tally', options);
  const receipt = await deployments.execute('Tally', options, 'add', 7);
  assert.equal(receipt.events[0].event, 'Added');
};
