//! The durable ledger of one group: blocks, receipts, state and indexes in one database, the log of votes beside it.
//!
//! ```text
//!              ┌── prepare(changes) ──▶ state root ─┐ (leader and voters, any number of candidates)
//! execution ───┤                                    ▼
//!              └──────────────────── commit(block, certificate, …) ──▶ one synced batch ──▶ head
//! readers ◀── blocks, receipts, logs, proofs, state at any height (cheap clones, any thread)
//! consensus ◀─▶ vote log (append, sync before a vote leaves)
//! ```
//!
//! Invariants: a block is on disk as a whole or not at all; what `commit` returned for is durable; what cannot be read
//! is an error and never a default; only `commit` changes the head or the state.

mod cipher;
mod error;
pub mod files;
pub mod format;
mod keys;
mod ledger;
mod records;
mod state;
pub mod storage;
pub mod store;
mod trie;
pub mod vote_log;

pub use cipher::Cipher;
pub use error::{LedgerError, OpenError};
pub use ledger::{
    AccountProof, BlockCommit, Head, Ledger, LogEntry, LogFilter, LogPage, LogQuery, OpenOptions, OpenedLedger,
    PageEnd, PreparedState, SlotProof, StateAt, StoredBlock,
};
pub use ledger::{Hold, Sweep, put_oldest, read_oldest};
pub use ledger::{ListedTransaction, Position, TransactionPage, TransactionQuery};
pub use ledger::{OldBlock, ProvenSealers, SnapshotIndex, Staging, has_receipts};
pub use records::{StoredHeader, StoredReceipt};
pub use storage::{Engines, RocksDb};
pub use vote_log::VoteLog;
