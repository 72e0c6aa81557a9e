const { buildModule } = require('@nomicfoundation/hardhat-ignition/modules');

module.exports = buildModule('Tally', (module) => {
  const tally = module.contract('Tally');
  module.readEventArgument(module.call(tally, 'add', [7]), 'Added', 'amount');
  return { tally };
});
