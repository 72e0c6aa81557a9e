import { buildModule } from '@nomicfoundation/hardhat-ignition/modules';

export default buildModule('Tally', (module) => {
  const tally = module.contract('Tally');
  module.readEventArgument(module.call(tally, 'add', [7]), 'Added', 'amount');
  return { tally };
});
