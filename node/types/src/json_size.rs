//! Upper bounds on the size of transactions, receipts and events in JSON-RPC answers (spec/ledger.md 2).
//!
//! A client cannot ask for less than one block, so a block that does not fit into an answer would stop an indexer for
//! good. Blocks are therefore filled by these sizes. They are part of the protocol: each covers the longest form in
//! which Ethereum's or FISCO's methods show the item, and the tests of `althing-rpc` check that it does.

use alloy_consensus::Transaction as _;

use crate::{Log, Receipt, Transaction};

/// The maximum total size of a block's transactions and receipts in JSON, in bytes. The default size limit of a
/// response is one MiB more, which leaves room for the header, the certificate and the JSON-RPC envelope.
pub const BLOCK_BYTES_MAX: usize = 31 << 20;
// An encoded receipt has less than half its size in JSON.
const _: () = assert!(BLOCK_BYTES_MAX / 2 <= crate::codec::RECEIPTS_BYTES_MAX);
/// The maximum total size of one transaction's events in JSON, in bytes. A transaction that emits more fails.
pub const EVENTS_BYTES_MAX: usize = 8 << 20;

/// The size of an event without topics and data, with its position in the chain.
const EVENT_BYTES: usize = 400;
/// The size of a 32-byte word as an item of a list.
const WORD_BYTES: usize = 69;
/// The size of a receipt without events and output. Half of it is the Bloom filter.
const RECEIPT_BYTES: usize = 1_280;
/// The size of a transaction without its variable parts.
const TRANSACTION_BYTES: usize = 1_280;
/// The size of an account in an access list, without its slots.
const LISTED_ACCOUNT_BYTES: usize = 80;
/// The size of an EIP-7702 authorisation.
const AUTHORIZATION_BYTES: usize = 352;

/// Returns an upper bound on the size of an event in JSON, in bytes.
pub fn event(event: &Log) -> usize {
    EVENT_BYTES + event.topics().len() * WORD_BYTES + hex(&event.data.data)
}

/// Returns an upper bound on the size of a receipt in JSON, with its events and output, in bytes. FISCO's form also
/// repeats the input, which [`transaction`] counts.
pub fn receipt(receipt: &Receipt) -> usize {
    RECEIPT_BYTES + receipt.logs.iter().map(event).sum::<usize>() + hex(&receipt.output)
}

/// Returns an upper bound on the size of a transaction in JSON, in bytes.
pub fn transaction(transaction: &Transaction) -> usize {
    let access_list = transaction.ethereum().and_then(|envelope| envelope.access_list());
    let listed_accounts = access_list.map_or(0, |list| list.len());
    // A slot takes 33 bytes of the encoded transaction, whose hex digits are counted anyway.
    let listed_slots: usize = access_list.map_or(0, |list| list.iter().map(|item| item.storage_keys.len()).sum());
    TRANSACTION_BYTES
        + hex(transaction.raw())
        + listed_accounts * LISTED_ACCOUNT_BYTES
        + listed_slots * (WORD_BYTES - 2 * 33)
        + transaction.authorizations().len() * AUTHORIZATION_BYTES
}

const fn hex(bytes: &[u8]) -> usize {
    2 * bytes.len()
}
