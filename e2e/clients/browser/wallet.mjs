// A wallet for the page of a bridge: EIP-1193 in the page, announced by EIP-6963. Its key and its chains stay outside the browser.
import { createRequire } from 'node:module';

const { JsonRpcProvider, Wallet, toQuantity } = createRequire(new URL('../js/package.json', import.meta.url))('ethers');

function inject() {
  const request = async (call) => {
    const { result, error } = await window.askWallet(call);
    if (error) throw Object.assign(new Error(error.message), error);
    return result;
  };
  const detail = Object.freeze({ info: { name: 'Test wallet' }, provider: { request } });
  addEventListener('eip6963:requestProvider', () => dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail })));
}

/**
 * Gives the later pages of a context a wallet that knows only the chain at `url`. In the result, `sent` lists its transactions and
 * `added` the chains that it was told of; `declines` makes its user say no to a method.
 */
export async function install(context, key, url) {
  const open = (url) => new JsonRpcProvider(url, undefined, { cacheTimeout: -1, batchMaxCount: 1 });
  let chain = open(url);
  const chains = new Map([[await chain.send('eth_chainId', []), chain]]);
  const { address } = new Wallet(key);
  const state = { sent: [], added: [], declines: null, isConnected: false };
  const fail = (code, message) => Promise.reject({ error: { code, message } });
  const methods = {
    eth_accounts: () => (state.isConnected ? [address] : []),
    eth_requestAccounts() {
      state.isConnected = true;
      return [address];
    },
    wallet_switchEthereumChain({ chainId }) {
      if (!chains.has(chainId)) return fail(4902, 'Unrecognized chain');
      chain = chains.get(chainId);
      return null;
    },
    async wallet_addEthereumChain({ chainId, rpcUrls }) {
      const added = open(rpcUrls[0]);
      if ((await added.send('eth_chainId', [])) !== chainId) return fail(-32602, 'The endpoint serves another chain');
      chains.set(chainId, added);
      state.added.push(chainId);
      return null;
    },
    async eth_sendTransaction({ to, data, gas, chainId }) {
      if (toQuantity((await chain.getNetwork()).chainId) !== chainId) return fail(-32602, 'Another chain is selected');
      state.sent.push({ to, data });
      return (await new Wallet(key, chain).sendTransaction({ to, data, gasLimit: gas })).hash;
    },
  };
  await context.exposeFunction('askWallet', async ({ method, params = [] }) => {
    try {
      if (state.declines === method) await fail(4001, 'User rejected the request');
      return { result: await (methods[method] ? methods[method](...params) : chain.send(method, params)) };
    } catch ({ error, shortMessage, message }) {
      return { error: { code: error?.code ?? -32603, message: error?.message ?? shortMessage ?? message } };
    }
  });
  await context.addInitScript(inject);
  return state;
}
