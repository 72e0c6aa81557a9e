// Makes blocks the way Hardhat's own network does, by ordinary transactions: one for each block, each block a second after its parent.

const { setTimeout: sleep } = require('node:timers/promises');

const RECEIPT_WITHIN_MS = 30_000;

exports.Miner = class Miner {
  #ask;
  #setClock;
  #idler;
  #chainId;
  #nextTime;
  #held;
  #nonces = new Map();

  constructor(ask, setClock, idler) {
    this.#ask = ask;
    this.#setClock = setClock;
    this.#idler = idler;
  }

  async start() {
    this.#chainId = await this.#ask('eth_chainId');
    const { timestamp } = await this.#ask('eth_getBlockByNumber', 'latest', false);
    await this.setNextTime(Math.max(Number(timestamp) + 1, Math.ceil(Date.now() / 1000)));
  }

  async setNextTime(seconds) {
    this.#nextTime = seconds;
    await this.#setClock(seconds);
  }

  /** From now on transactions wait for `mine`. They wait in the pool, behind a nonce that is left out. */
  hold() {
    this.#held = { hashes: [] };
  }

  release() {
    this.#held = undefined;
  }

  /** Returns the hash when the transaction is in a block, or at once while transactions are held. */
  async send(wallet, transaction) {
    const nonce = await this.#nonce(wallet);
    const held = this.#held;
    if (!held) {
      const hash = await this.#submit(wallet, { ...transaction, nonce });
      this.#nonces.set(wallet, nonce + 1);
      await this.#sealed(hash);
      return hash;
    }
    held.wallet ??= wallet;
    if (held.wallet !== wallet) throw new Error('only transactions of one account can be held for one block');
    held.hashes.push(await this.#submit(wallet, { ...transaction, nonce: nonce + 1 + held.hashes.length }));
    return held.hashes.at(-1);
  }

  /** One block, by an empty transaction. Where transactions are held, it has the nonce that they wait for. */
  async mine() {
    const { wallet = this.#idler, hashes = [] } = this.#held ?? {};
    if (this.#held) this.hold();
    const nonce = await this.#nonce(wallet);
    const hash = await this.#submit(wallet, { to: wallet.address, gasLimit: 21_000, nonce });
    this.#nonces.set(wallet, nonce + 1 + hashes.length);
    await this.#sealed(hashes.at(-1) ?? hash);
  }

  // Counted here, which saves a request for each of tens of thousands of transactions.
  async #nonce(wallet) {
    return this.#nonces.get(wallet) ?? Number(await this.#ask('eth_getTransactionCount', wallet.address, 'latest'));
  }

  async #submit(wallet, transaction) {
    const signed = await wallet.signTransaction({ ...transaction, chainId: this.#chainId, type: 0, gasPrice: 0 });
    return this.#ask('eth_sendRawTransaction', signed);
  }

  async #sealed(hash) {
    const deadline = Date.now() + RECEIPT_WITHIN_MS;
    // For a moment after it has the receipt, anvil still shows the transaction as pending.
    while (!(await this.#ask('eth_getTransactionReceipt', hash)) || !(await this.#ask('eth_getTransactionByHash', hash)).blockNumber) {
      if (Date.now() > deadline) throw new Error(`no receipt of ${hash} within ${RECEIPT_WITHIN_MS} ms`);
      await sleep(1);
    }
    await this.setNextTime(this.#nextTime + 1);
  }
};
