// Sends one transaction after another with a library's default settings, and prints the seconds until each receipt as JSON.
//
//   node latency.mjs viem|viem-sync|ethers URL COUNT

import { JsonRpcProvider, Wallet } from 'ethers';
import { createWalletClient, defineChain, http, publicActions } from 'viem';
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts';

const [library, url, count] = process.argv.slice(2);
const to = `0x${'b0'.repeat(20)}`;

async function viemClient() {
  const id = await createWalletClient({ transport: http(url) }).getChainId();
  const chain = defineChain({ id, name: 'group', nativeCurrency: { name: 'Coin', symbol: 'COIN', decimals: 18 }, rpcUrls: { default: { http: [url] } } });
  return createWalletClient({ account: privateKeyToAccount(generatePrivateKey()), chain, transport: http() }).extend(publicActions);
}

// Each returns a function that sends a transaction and waits for its receipt.
const senders = {
  async viem() {
    const client = await viemClient();
    return async () => client.waitForTransactionReceipt({ hash: await client.sendTransaction({ to }) });
  },
  async 'viem-sync'() {
    const client = await viemClient();
    return () => client.sendTransactionSync({ to });
  },
  async ethers() {
    const wallet = Wallet.createRandom(new JsonRpcProvider(url));
    return async () => (await wallet.sendTransaction({ to })).wait();
  },
};

const send = await senders[library]();
const seconds = [];
while (seconds.length < Number(count)) {
  const began = performance.now();
  await send();
  seconds.push((performance.now() - began) / 1000);
}
console.log(JSON.stringify(seconds));
