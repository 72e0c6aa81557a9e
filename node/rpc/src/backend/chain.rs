//! The committed blocks, transactions and receipts that the backend returns to RPC handlers.

use std::sync::Arc;

use althing_types::query::TransactionLocation;
use althing_types::{Address, B256, Block, Header, Receipt, RecoveredTransaction, Section};

/// The height and hash of the newest committed block of a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    pub height: u64,
    pub hash: B256,
}

/// A block without its transactions: the Ethereum header, its hash, and Althing's additional fields (`section`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeaderView {
    /// The block hash.
    pub hash: B256,
    pub header: Header,
    pub section: Section,
    /// How many transactions the block has.
    pub transactions: u64,
}

/// A committed block with its hash and the senders of its transactions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockView {
    /// The block hash.
    pub hash: B256,
    pub block: Arc<Block>,
    /// The senders, one per transaction.
    pub senders: Arc<Vec<Address>>,
}

/// A committed transaction with its sender and its position in the chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MinedTransaction {
    /// The transaction and who signed it.
    pub recovered: RecoveredTransaction,
    /// The block that contains the transaction, and its index in that block.
    pub location: TransactionLocation,
}

/// A mined transaction with its receipt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MinedReceipt {
    /// The transaction that this receipt belongs to.
    pub mined: MinedTransaction,
    pub receipt: Receipt,
    /// The number of logs that earlier transactions in the block emitted, which is the index of this transaction's
    /// first log.
    pub first_log_index: u64,
}

/// The position in the chain at which a log filter or subscription resumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogCursor {
    pub height: u64,
    /// The index of the transaction that emitted the next log. It avoids rereading the block's earlier receipts for
    /// each page.
    pub transaction: u64,
    /// The index of the next log among all logs of the block.
    pub log_index: u64,
}

impl LogCursor {
    /// Returns a cursor at the start of the block at `height`.
    pub const fn at(height: u64) -> Self {
        Self {
            height,
            transaction: 0,
            log_index: 0,
        }
    }
}
