//! The durable ledger of one group: its blocks, receipts, state and indexes, and the log of the node's own consensus
//! votes.
//!
//! ```text
//!              ┌── prepare(changes) ──▶ state root ─┐ (leader and voters, any number of candidates)
//! execution ───┤                                    ▼
//!              └──────────────────── commit(block, certificate, …) ──▶ one synced batch ──▶ head
//! readers ◀── blocks, receipts, logs, proofs, state at any height (cheap clones, any thread)
//! consensus ◀─▶ vote log (append, sync before a vote leaves)
//! ```
//!
//! # Modules
//!
//! - `ledger`: the `Ledger` type, with commits, reads, searches, pruning and snapshots. Start here.
//! - `state`, `trie`: state changes, the state cache and the two forms of the state root.
//! - `storage`: the key-value interface, RocksDB, and the trait for external databases.
//! - `store`: keeps a ledger in an external database (a *store*), with a copy on the local disk.
//! - `vote_log`: the file in which votes are recorded before they are sent.
//! - `keys`, `records`, `format`: the encoding of rows, its version and its migrations.
//! - `cipher`, `files`, `error`: encryption at rest, file access and error types.
//!
//! # Invariants
//!
//! - A block is stored completely or not at all, and is durable once `commit` returns.
//! - Data that cannot be read causes an error and is never replaced by a default.
//! - Only `commit` changes the head or the state.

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
pub use ledger::{BlockCommit, Head, Ledger, OpenOptions, OpenedLedger, PreparedState, StateAt, StoredBlock, Tip};
pub use ledger::{OldBlock, ProvenSealers, SnapshotIndex, Staging, has_receipts};
pub use ledger::{PruningGuard, StateItem, StatePage, Sweep, put_oldest, read_oldest};
pub use records::{StoredHeader, StoredReceipt};
pub use storage::{Engines, RocksDb};
pub use vote_log::VoteLog;
