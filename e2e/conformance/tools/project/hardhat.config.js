require('@nomicfoundation/hardhat-ethers');
require('@nomicfoundation/hardhat-ignition');
require('hardhat-deploy');
const { subtask } = require('hardhat/config');
const { TASK_COMPILE_SOLIDITY_GET_SOLC_BUILD } = require('hardhat/builtin-tasks/task-names');
const { version } = require('solc/package.json');

// The compiler of the lock file, so that nothing is downloaded.
subtask(TASK_COMPILE_SOLIDITY_GET_SOLC_BUILD, async () => (
  { compilerPath: require.resolve('solc/soljson.js'), isSolcJs: true, version, longVersion: version }
));

module.exports = {
  solidity: version,
  networks: { group: { url: process.env.GROUP_URL, accounts: [process.env.GROUP_KEY] } },
};
