// Takes the picture of the overview page: node picture_overview.mjs ADDRESS FILE.
// It first sends transactions to both groups of the sample four-agencies, until the charts are full.
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { enter } from './lib.mjs';

const { Wallet, hexlify, randomBytes } = createRequire(new URL('../js/', import.meta.url))('ethers');
const SECONDS = 122;
// The console hides empty transactions to the zero address as housekeeping.
const payee = () => hexlify(randomBytes(20));
const [address, file] = process.argv.slice(2);
const { browser, page, faults } = await enter(address, { viewport: { width: 1360, height: 900 } });

async function trade(url, busiest, until) {
  const call = async (method, ...params) => {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const answer = await (await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body })).json();
    if (answer.error) throw new Error(`${method}: ${answer.error.message}`);
    return answer.result;
  };
  const [wallet, chainId] = [Wallet.createRandom(), await call('eth_chainId')];
  for (let nonce = 0; Date.now() < until; await sleep(350 + 400 * Math.random())) {
    const count = Math.ceil(busiest * (0.55 + 0.3 * Math.sin(Date.now() / (1500 * busiest)) + 0.15 * Math.random()));
    const sign = () => wallet.signTransaction({ chainId, nonce: nonce++, to: payee(), gasLimit: 21_000, gasPrice: 0, type: 0 });
    const signed = await Promise.all(Array.from({ length: count }, sign));
    // The first nonce comes last, so that all go into one block.
    for (const raw of signed.reverse()) await call('eth_sendRawTransaction', raw);
  }
}

const urls = [];
for (const group of [1, 2]) {
  await page.goto(`/network/groups/${group}`);
  urls.push(await page.innerText('#facts code'));
}
await page.goto('/');
const until = Date.now() + SECONDS * 1000;
await Promise.all([trade(urls[0], 8, until), trade(urls[1], 4, until)]);
await page.screenshot({ path: file, fullPage: true });
await browser.close();
if (faults.length > 0) throw new Error(faults.join('\n'));
