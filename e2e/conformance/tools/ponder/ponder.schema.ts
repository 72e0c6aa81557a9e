import { onchainTable } from 'ponder';

// The amount is the key, so Ponder stops with an error if it handles an event or a call twice.
export const events = onchainTable('events', (column) => ({ amount: column.integer().primaryKey(), status: column.text() }));
export const calls = onchainTable('calls', (column) => ({ amount: column.integer().primaryKey() }));
