// The methods of Hardhat's own network that the tests use, made of those that every network has. Group and anvil get the same.

const { Miner } = require('./miner');

/** In place of a gas limit where the test names none. */
const GAS_UNSET = 12_345_678;

// Anvil gives ether to the accounts of this phrase, as Hardhat does. On a group they have none.
const PHRASE = 'test test test test test test test test test test test junk';
const ACCOUNTS = 20;

function methodsOf(ask, miner, wallets) {
  const walletOf = (address) => {
    const wallet = wallets.find((one) => one.address.toLowerCase() === address.toLowerCase());
    if (!wallet) throw new Error('no key for the sender: accounts cannot be impersonated');
    return wallet;
  };

  return {
    // hardhat-network-helpers refuses to work under another name.
    web3_clientVersion: () => 'HardhatNetwork/conformance',
    eth_accounts: () => wallets.map((wallet) => wallet.address),
    eth_signTypedData_v4(address, json) {
      const { domain, types: { EIP712Domain: _, ...types }, message } = JSON.parse(json);
      return walletOf(address).signTypedData(domain, types, message);
    },
    async eth_sendTransaction({ from, to, data, value, gas }) {
      const wallet = walletOf(from);
      const estimated = Number(gas) === GAS_UNSET;
      // Fixtures send several transactions at once, and each changes the gas of the next: so the estimate is made in its turn.
      const gasLimit = estimated ? await ask('eth_estimateGas', { from, to, data, value }) : gas;
      // Tests expect the sending to throw a revert. Without an estimate nothing would.
      if (!estimated) await ask('eth_call', { from, to, data, value, gas }, 'pending');
      return miner.send(wallet, { to, data, value, gasLimit });
    },
    async hardhat_mine(blocks = 1) {
      for (let made = 0; made < Number(blocks); made += 1) await miner.mine();
    },
    evm_mine: () => miner.mine(),
    evm_setAutomine: (on) => (on ? miner.release() : miner.hold()),
    evm_setNextBlockTimestamp: (seconds) => miner.setNextTime(Number(seconds)),
    // One fixture asks for these two, and one of its tests needs them. That test fails when it sends; the others can run.
    hardhat_impersonateAccount: () => true,
    hardhat_setBalance: () => true,
  };
}

function withDevelopmentMethods(network, setClock, ethers) {
  const ask = (method, ...params) => network.request({ method, params });
  const parent = ethers.HDNodeWallet.fromPhrase(PHRASE, '', "m/44'/60'/0'/0");
  const wallets = Array.from({ length: ACCOUNTS }, (_, index) => parent.deriveChild(index));
  const miner = new Miner(ask, setClock, parent.deriveChild(ACCOUNTS));
  const methods = methodsOf(ask, miner, wallets);
  let turn;

  // Requests are answered in order, as by Hardhat's network: a call that follows a transaction sees its block.
  function request({ method, params = [] }) {
    turn ??= miner.start();
    const answer = turn.then(() => (methods[method] ? methods[method](...params) : ask(method, ...params)));
    turn = answer.catch(() => {});
    return answer;
  }

  return Object.create(network, { request: { value: request } });
}

module.exports = { GAS_UNSET, withDevelopmentMethods };
