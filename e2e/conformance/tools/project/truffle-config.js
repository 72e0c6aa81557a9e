const HDWalletProvider = require('@truffle/hdwallet-provider');

module.exports = {
  networks: { group: { provider: () => new HDWalletProvider([process.env.GROUP_KEY], process.env.GROUP_URL), network_id: '*' } },
  // The compiler of the lock file, so that nothing is downloaded.
  compilers: { solc: { version: require.resolve('solc/soljson.js') } },
};
