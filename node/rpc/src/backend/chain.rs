//! Committed blocks and what is in them.

use std::sync::Arc;

use althing_types::query::TransactionLocation;
use althing_types::{Address, B256, Block, Header, Receipt, RecoveredTransaction, Section};

/// A committed block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    pub height: u64,
    pub hash: B256,
}

/// A header with its hash and its section.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeaderView {
    /// The block hash.
    pub hash: B256,
    pub header: Header,
    pub section: Section,
    /// How many transactions the block has.
    pub transactions: u64,
}

/// A block with what its readers need beside it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockView {
    /// The block hash.
    pub hash: B256,
    pub block: Arc<Block>,
    /// The senders, one per transaction.
    pub senders: Arc<Vec<Address>>,
}

/// A transaction with its sender and its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MinedTransaction {
    /// The transaction and who signed it.
    pub recovered: RecoveredTransaction,
    /// Its block and its index there.
    pub location: TransactionLocation,
}

/// A mined transaction with its receipt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MinedReceipt {
    /// The transaction.
    pub mined: MinedTransaction,
    pub receipt: Receipt,
    /// How many events the block has before this transaction's.
    pub first_log_index: u64,
}

/// The place from which a filter or a subscription goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogCursor {
    pub height: u64,
    /// The index of the transaction that has the event. It saves reading the receipts before it for each page.
    pub transaction: u64,
    /// The position among the block's events.
    pub log_index: u64,
}

impl LogCursor {
    /// The beginning of a block.
    pub const fn at(height: u64) -> Self {
        Self {
            height,
            transaction: 0,
            log_index: 0,
        }
    }
}
