
// The page of a bridge sends through the browser's wallet (EIP-1193). The server makes all calldata and all sentences: see
// src/bridges/plan.rs. A group's page Connect adds the group to the wallet. This file is served as the second part of console.js.

const byId = (id) => document.getElementById(id);
const wallets = new Map();
const wallet = () => wallets.get(byId('wallets')?.value) ?? [...wallets.values()][0] ?? window.ethereum;
const ask = (method, ...params) => wallet().request({ method, params });
const read = async (call) => BigInt(await ask('eth_call', call, 'latest'));
const isOn = async (chainId) => BigInt(await ask('eth_chainId')) === BigInt(chainId);
const words = () => JSON.parse(byId('progress').dataset.words);

/** An error whose message is a whole sentence in the page's language. */
class Sentence extends Error {}

function say(tone, textContent) {
  byId('progress').replaceChildren(Object.assign(document.createElement('div'), { className: `callout wrap ${tone}`, textContent }));
  byId('progress').scrollIntoView({ block: 'nearest' });
}

function decimal(units, decimals) {
  const one = 10n ** BigInt(decimals);
  const fraction = (units % one).toString().padStart(decimals, '0').replace(/0+$/, '');
  return (units / one).toLocaleString('en') + (fraction && `.${fraction}`);
}

// Asks for nothing that would open the wallet's window.
async function showAccount() {
  const form = byId('transfer');
  if (!form || document.hidden || isOver) return;
  root.toggleAttribute('data-wallet', Boolean(wallet()));
  if (!wallet()) return;
  for (const name of [...wallets.keys()].slice(byId('wallets').length)) byId('wallets').add(new Option(name));
  byId('wallets').parentElement.hidden = wallets.size < 2;
  const [account = ''] = await ask('eth_accounts');
  const field = form.elements.account;
  if (account.toLowerCase() !== field.value.toLowerCase()) {
    field.value = account;
    field.dispatchEvent(new Event('input', { bubbles: true }));
  } else if (form.dataset.balance) {
    const { chainId, call, decimals, symbol, elsewhere } = JSON.parse(form.dataset.balance);
    const text = (await isOn(chainId)) ? `${decimal(await read(call), decimals)} ${symbol}` : elsewhere;
    if (byId('balance').textContent !== text) byId('balance').textContent = text;
  }
}
const glance = () => showAccount().catch(() => byId('balance')?.replaceChildren('?'));

// EIP-6963: several wallets would otherwise fight for window.ethereum.
addEventListener('eip6963:announceProvider', ({ detail: { info, provider } }) => wallets.set(info.name, provider));
dispatchEvent(new Event('eip6963:requestProvider'));
document.addEventListener('DOMContentLoaded', glance);
setInterval(glance, 1500);

async function switchTo({ chainId, added, wrong }) {
  if (await isOn(chainId)) return;
  try {
    await ask('wallet_switchEthereumChain', { chainId });
  } catch (error) {
    if (error.code === 4001) throw error;
    // Wallets differ in their code for a chain that they do not know.
    if (added) await ask('wallet_addEthereumChain', added).then(() => ask('wallet_switchEthereumChain', { chainId }));
  }
  if (!(await isOn(chainId))) throw new Sentence(wrong);
}

async function send(from, chain, call) {
  // The user may have switched during an earlier step, and the same address can be another's contract there.
  if (!(await isOn(chain.chainId))) throw new Sentence(chain.wrong);
  const estimate = await ask('eth_estimateGas', { from, ...call }).catch(refuse);
  // The cost of a delivery moves with the daily limit, which refills by the second.
  const gas = `0x${((BigInt(estimate) * 3n) / 2n).toString(16)}`;
  const hash = await ask('eth_sendTransaction', { from, chainId: chain.chainId, gas, ...call });
  say('info', `${words().waiting} ${hash}`);
  // A transaction that the wallet replaces by a faster one never gets a receipt.
  for (let seconds = 0; seconds < 600; seconds++) {
    const receipt = await ask('eth_getTransactionReceipt', hash).catch(() => null);
    if (receipt && BigInt(receipt.status) === 1n) return hash;
    if (receipt) throw new Sentence(`${words().reverted} ${hash}`);
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  throw new Sentence(`${words().late} ${hash}`);
}

// Wallets wrap a contract's reason in different ways, and some give it only in hexadecimal.
function refuse(error, reasons = []) {
  const told = `${error.message} ${JSON.stringify(error.data)}`;
  const known = reasons.find(([text, hex]) => told.includes(text) || told.includes(hex));
  throw new Sentence(known?.[2] ?? `${words().wouldFail} ${error.message}`);
}

async function follow(from, { refusal, chain, checks, steps, done }) {
  if (refusal) throw new Sentence(refusal);
  await switchTo(chain);
  const holds = async ({ call, least }) => (await read(call)) >= BigInt(least);
  for (const check of checks) {
    // The daily limit refills with time, and the last block of an idle group may be days old.
    if (check.reasons) await ask('eth_call', check.call, 'pending').catch((error) => refuse(error, check.reasons));
    else if (!(await holds(check))) throw new Sentence(check.otherwise);
  }
  let hash;
  for (const { call, prompt, only, unless } of steps) {
    if ((only && !(await holds(only))) || (unless && (await holds(unless)))) continue;
    say('info', prompt);
    hash = await send(from, chain, call);
  }
  say('good', `${done} ${hash}`);
}

// The page may lag behind the last key that was typed, so the plan is made anew from the form as it is.
async function planOf(form, account) {
  const fields = new URLSearchParams(new FormData(form));
  fields.set('account', account);
  const response = await fetch(`${form.getAttribute('action')}?${fields}`);
  const fresh = new DOMParser().parseFromString(await response.text(), 'text/html');
  // Another program on this port must not choose what the wallet signs.
  const plan = fresh.documentElement.dataset.run === root.dataset.run && fresh.getElementById('send')?.dataset.plan;
  if (!plan) throw new Sentence(words().noPlan);
  return JSON.parse(plan);
}

async function withWallet(work) {
  if (root.dataset.sending || isOver) return;
  root.dataset.sending = 'true';
  byId('progress').replaceChildren();
  try {
    const [account] = await ask('eth_requestAccounts');
    await glance();
    await work(account);
  } catch (error) {
    if (error.code === 4001) say('neutral', words().declined);
    else say('bad', error instanceof Sentence ? error.message : `${words().failed} ${error.message}`);
  } finally {
    delete root.dataset.sending;
  }
}

async function addNetwork(network) {
  if (!wallet()) return say('warning', words().noWallet);
  try {
    await ask('wallet_addEthereumChain', network);
    say('good', words().added);
  } catch (error) {
    say(error.code === 4001 ? 'neutral' : 'bad', `${words().failed} ${error.message}`);
  }
}

document.addEventListener('submit', (event) => {
  const form = event.target;
  if (form !== byId('transfer') || !wallet()) return;
  event.preventDefault();
  withWallet(async (account) => {
    await follow(account, await planOf(form, account));
    // A second click must not send the same again.
    form.elements.amount.value = '';
    form.elements.amount.dispatchEvent(new Event('input', { bubbles: true }));
  });
});

document.addEventListener('click', ({ target }) => {
  const network = target.closest('#add-network')?.dataset.network;
  if (network) addNetwork(JSON.parse(network));
  if (target.closest('#connect')) withWallet(() => {});
  const plan = target.closest('.deliver')?.dataset.plan;
  if (plan) withWallet((account) => follow(account, JSON.parse(plan)));
});
