// Sends each transaction exactly once, across restarts of this program and of the node. See docs/guides/events.md.
import type { DatabaseSync } from 'node:sqlite';
import { type Address, type Hex, keccak256, size, TransactionNotFoundError } from 'viem';
import { type Client, explain, rpcError } from './ledger.ts';

type Entry = { id: string; recipient: Address; data: Hex; nonce: number; signed: Hex | null };

/** The error codes for a call that reverts, fails otherwise, or is too large. */
const REFUSALS: unknown[] = [3, -32000, -32007];
const TRANSACTION_BYTES_MAX = 512 * 1024;

/** Returns the queue of one account in one group. No other program may send from that account. */
export function outbox(db: DatabaseSync, name: string, client: Client) {
  db.exec(`CREATE TABLE IF NOT EXISTS outbox (
    id TEXT PRIMARY KEY, name TEXT, recipient TEXT, data TEXT, nonce INTEGER, signed TEXT, outcome TEXT)`);
  const { address } = client.account;

  function finish(id: string, outcome: string) {
    if (outcome !== 'success') console.warn(`call ${id} in ${name}: ${outcome}`);
    db.prepare('UPDATE outbox SET outcome = ? WHERE id = ?').run(outcome, id);
  }

  /** Queues a call, unless one with this id has been queued before. */
  function add(id: string, recipient: Address, data: Hex) {
    db.prepare('INSERT OR IGNORE INTO outbox (id, name, recipient, data) VALUES (?, ?, ?, ?)').run(id, name, recipient, data);
  }

  /** Gives the call a nonce, and saves the signed transaction before anybody else sees it. */
  async function sign({ id, recipient: to, data }: Entry) {
    // If even an empty transaction is refused, the fault is not the call's, so it throws and the call waits.
    const checkAccount = () => client.estimateGas({ account: address, to: address });
    await checkAccount();
    let gas;
    try {
      // The state can change before the transaction runs, and gas is free, so the limit is generous.
      gas = 2n * (await client.estimateGas({ account: address, to, data }));
    } catch (error) {
      if (!REFUSALS.includes(rpcError(error)?.code)) throw error;
      await checkAccount();
      return finish(id, explain(error));
    }
    const { gasLimit } = await client.getBlock();
    if (gas > gasLimit) gas = gasLimit;
    const nonce = await client.getTransactionCount({ address });
    const chainId = await client.getChainId();
    const signed = await client.account.signTransaction({ chainId, nonce, to, data, gas, gasPrice: 0n });
    // A node would never accept these bytes, and all later calls would wait behind them.
    if (size(signed) > TRANSACTION_BYTES_MAX) return finish(id, 'the transaction is too large');
    db.prepare('UPDATE outbox SET nonce = ?, signed = ? WHERE id = ?').run(nonce, signed, id);
  }

  /** Asks what has become of the nonce. A missing receipt would prove nothing, because nodes prune old ones. */
  async function settle(id: string, nonce: number, signed: Hex) {
    try {
      const found = await client.getTransaction({ sender: address, nonce });
      if (found.blockNumber === null) return;
      if (found.hash === keccak256(signed)) finish(id, (await client.getTransactionReceipt(found)).status);
      // Another transaction has used the nonce, so ours can never run, and signing it again is safe.
      else db.prepare('UPDATE outbox SET nonce = NULL, signed = NULL WHERE id = ?').run(id);
    } catch (error) {
      if (error instanceof TransactionNotFoundError) await client.sendRawTransaction({ serializedTransaction: signed });
      else if (rpcError(error)?.data === 'NonceUsed') finish(id, 'unknown: the node no longer has what used the nonce');
      else throw error;
    }
  }

  /** Takes the oldest unfinished call one step further. */
  async function poll() {
    const oldest = db.prepare('SELECT * FROM outbox WHERE name = ? AND outcome IS NULL ORDER BY rowid');
    const entry = oldest.get(name) as Entry | undefined;
    if (entry) await (entry.signed ? settle(entry.id, entry.nonce, entry.signed) : sign(entry));
  }
  return { add, poll };
}
