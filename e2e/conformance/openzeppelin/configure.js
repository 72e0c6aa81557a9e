// Adds to OpenZeppelin's Hardhat configuration: an external network, a compiler from npm, and only the contracts that the tests deploy.

const { GAS_UNSET, withDevelopmentMethods } = require('./provider');
const { clockOf } = require('./clock');

// The compiler of npm is slow, and the other contracts would triple its time.
const DEPLOYED = [
  /^mocks\/(governance|compound)\//,
  /^mocks\/(AccessManagedTarget|CallReceiverMock|ERC1271WalletMock|RegressionImplementation|TimelockReentrant|Votes\w*)\.sol$/,
  /^mocks\/token\/(ERC20Votes\w*|ERC721Consecutive\w*)\.sol$/,
  /^token\/(ERC20\/extensions\/ERC20Votes|ERC721\/extensions\/ERC721Votes|ERC721\/ERC721|ERC1155\/ERC1155)\.sol$/,
  /^access\/(Ownable|manager\/AccessManager)\.sol$/,
  /^governance\/TimelockController\.sol$/,
];

/** `theirs` is the `require` of the checkout: Hardhat must be loaded once, and from there. */
module.exports = function configure(theirs) {
  const config = theirs('./hardhat.config.js');
  const { extendProvider, subtask } = theirs('hardhat/config');
  const tasks = theirs('hardhat/builtin-tasks/task-names');

  subtask(tasks.TASK_COMPILE_SOLIDITY_GET_SOURCE_PATHS, async (_, __, all) =>
    (await all()).filter((path) => DEPLOYED.some((pattern) => pattern.test(path.split('/contracts/').at(-1)))));

  subtask(tasks.TASK_COMPILE_SOLIDITY_GET_SOLC_BUILD, async ({ solcVersion }) => {
    const { version } = require('solc/package.json');
    if (version !== solcVersion) throw new Error(`the suite wants solc ${solcVersion}, and package.json has ${version}`);
    return { compilerPath: require.resolve('solc/soljson.js'), isSolcJs: true, version, longVersion: version };
  });

  const url = process.env.CONFORMANCE_URL;
  if (!url) return config;

  // Without snapshots a fixture is built anew for each test.
  const helpers = theirs.resolve('@nomicfoundation/hardhat-network-helpers');
  const replaced = { ...theirs(helpers), loadFixture: (fixture) => fixture() };
  require.cache[helpers].exports = replaced;

  extendProvider((network) => withDevelopmentMethods(network, clockOf(network), theirs('ethers')));
  return {
    ...config,
    // Only under this name does hardhat-ethers hand `gas` on and leave the estimate to the provider.
    networks: { ...config.networks, localhost: { url, gas: GAS_UNSET, timeout: 120_000 } },
    mocha: { timeout: 120_000, reporter: require.resolve('./reporter') },
  };
};
