// Handles each event exactly once, across restarts of this program and of the node. See docs/guides/events.md.
import type { DatabaseSync } from 'node:sqlite';
import type { Address, Log } from 'viem';
import { type Client, rpcError } from './ledger.ts';

/** Returns a function that handles the next blocks' events. `handle` must have no effects outside `db`. */
export function listener(db: DatabaseSync, name: string, client: Client, address: Address[], handle: (log: Log) => void) {
  db.exec('CREATE TABLE IF NOT EXISTS cursors (name TEXT PRIMARY KEY, next INTEGER)');
  db.prepare('INSERT OR IGNORE INTO cursors VALUES (?, 0)').run(name);

  async function poll(blocks = 1000n): Promise<void> {
    const fromBlock = BigInt(db.prepare('SELECT next FROM cursors WHERE name = ?').get(name)!.next as number);
    const head = await client.getBlockNumber();
    if (head < fromBlock) return;
    const toBlock = head < fromBlock + blocks ? head : fromBlock + blocks - 1n;
    let logs;
    try {
      logs = await client.getLogs({ address, fromBlock, toBlock });
    } catch (error) {
      // The range has more events than fit into one response.
      if (rpcError(error)?.code === -32005 && blocks > 1n) return poll(blocks / 2n);
      throw error;
    }
    // Blocks are final, so the cursor never moves back. It is saved together with the handler's writes, or not at all.
    db.exec('BEGIN');
    try {
      for (const log of logs) handle(log);
      db.prepare('UPDATE cursors SET next = ? WHERE name = ?').run(toBlock + 1n, name);
      db.exec('COMMIT');
    } catch (error) {
      db.exec('ROLLBACK');
      throw error;
    }
  }
  return poll;
}
