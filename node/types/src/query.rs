//! Queries of committed blocks and their results: logs, lists of transactions and Merkle proofs.
//!
//! The RPC layer makes these queries, and the ledger answers them.

use alloy_consensus::TrieAccount;

use crate::{Address, B256, Bytes, Log, RecoveredTransaction, U256};

/// Selects logs by emitting contract and topics. The default matches every log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogFilter {
    /// The contracts whose logs match. An empty list matches any contract.
    pub addresses: Vec<Address>,
    /// The accepted values for each topic position, where an empty list accepts any value. A log with fewer topics than
    /// there are positions never matches.
    pub topics: Vec<Vec<B256>>,
}

impl LogFilter {
    /// Returns how much this filter counts towards a client's limit of filters or subscriptions: one, plus one per 100
    /// addresses and topics.
    pub fn weight(&self) -> usize {
        1 + (self.addresses.len() + self.topics.iter().map(Vec::len).sum::<usize>()) / 100
    }

    /// Returns whether `log` matches this filter's addresses and topics.
    pub fn matches(&self, log: &Log) -> bool {
        let topics = log.topics();
        (self.addresses.is_empty() || self.addresses.contains(&log.address))
            && self.topics.len() <= topics.len()
            && self
                .topics
                .iter()
                .zip(topics)
                .all(|(wanted, topic)| wanted.is_empty() || wanted.contains(topic))
    }
}

/// A search for logs in the blocks `from..=to`. Heights above the head are ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogQuery {
    /// The height of the first block to search.
    pub from: u64,
    /// The height of the last block to search.
    pub to: u64,
    /// The addresses and topics that a log must match.
    pub filter: LogFilter,
    /// The maximum total size of the returned logs in JSON, as [`crate::json_size::event`] counts it.
    pub bytes_max: usize,
    /// The read budget, after which the search starts no further block. Each database read costs one unit, plus one per
    /// KiB.
    pub work: u64,
}

/// The result of a `LogQuery`: matching logs in chain order. A block's logs are never split across pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogPage {
    pub entries: Vec<LogEntry>,
    pub end: PageEnd,
}

/// The reason why a page of logs ends. A variant's height is the first block that the page does not cover; the results
/// for all earlier blocks are complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageEnd {
    Complete,
    /// Adding the logs of the block at this height would exceed [`LogQuery::bytes_max`]. This can be the query's first
    /// block.
    Full(u64),
    /// The search stopped before this height, because the budget [`LogQuery::work`] was used up or it was cancelled.
    Work(u64),
}

/// A log, with the block and transaction that emitted it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    pub log: Log,
    /// The hash of the transaction.
    pub transaction: B256,
    /// The transaction's block and its index there.
    pub location: TransactionLocation,
    /// The log's index in the block.
    pub log_index: u64,
}

/// Where a transaction was mined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionLocation {
    /// The block's height.
    pub height: u64,
    /// The block's hash.
    pub block_hash: B256,
    /// The block's time, seconds since 1970.
    pub timestamp: u64,
    /// The transaction's index in the block.
    pub index: u64,
}

/// The position of a transaction in the chain: its block's height and its index in that block.
pub type Position = (u64, u32);

/// A request for one page of transactions, newest first, that precede the position `before`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionQuery {
    /// If set, selects only transactions that this account sent or received, or that created it.
    pub account: Option<Address>,
    pub before: Position,
    /// The maximum number of transactions in the page. Must be at least 1.
    pub limit: usize,
    /// The read budget for the page, in the units of [`LogQuery::work`]. When it is used up, the page ends,
    /// possibly within a block.
    pub work: u64,
}

/// A transaction in a `TransactionPage`, with its position and outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedTransaction {
    pub position: Position,
    /// The block's time, milliseconds since 1970.
    pub unix_ms: u64,
    pub recovered: RecoveredTransaction,
    /// The receipt's FISCO status code, where 0 means success.
    pub status: u32,
    pub gas_used: u64,
    pub created: Option<Address>,
}

/// The result of a `TransactionQuery`: every matching transaction between `next` and the query's `before`, newest
/// first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionPage {
    pub entries: Vec<ListedTransaction>,
    /// The value of `before` that requests the next page, or `None` if there are no older matches.
    pub next: Option<Position>,
    /// The height from which the account index covers every block, or `None` if the index is disabled.
    pub indexed_from: Option<u64>,
}

/// The result of `eth_getProof`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountProof {
    /// The address of the proven account.
    pub address: Address,
    /// The account's leaf in the state trie, or an empty account if it does not exist.
    pub account: TrieAccount,
    /// The encoded trie nodes on the path from the state root to the account. They prove its value or its absence.
    pub account_proof: Vec<Bytes>,
    /// The proofs of the requested storage slots, in request order.
    pub storage_proof: Vec<SlotProof>,
}

/// The Merkle proof of one storage slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotProof {
    pub slot: U256,
    /// The slot's value, which is zero if it was never set.
    pub value: U256,
    /// Encoded nodes from the account's storage root towards the slot; empty when the account has no storage.
    pub proof: Vec<Bytes>,
}
