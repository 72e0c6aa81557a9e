//! A *genesis snapshot* is the state with which a group begins, taken from another chain (spec/ledger.md 11, ADR 0102).
//!
//! The genesis names the snapshot by its hash, and the first blocks load it: each *chunk* of the snapshot is a transaction that
//! proves that it belongs to that hash. No other transaction of a user is valid until all chunks are loaded. Because the state
//! arrives in blocks, sync, backups and external databases need no rule of their own for it.
//!
//! ```text
//! a group's state ── export ──┐
//! another chain's dump ───────┴─▶ Entry ─▶ Writer ─▶ file ─▶ Reader ─▶ chunk with proof ─▶ transaction ─▶ Gate ─▶ apply
//! ```
//!
//! - `entry`: the parts of a state, and which of them a snapshot may have.
//! - `tree`, `file`: the snapshot's hash, the proofs, and the file.
//! - `load`: which transactions are valid during the loading, and what a chunk changes.
//! - `source`: the ids of the source, under which its transactions could be executed again.
//! - `progress`: which chunks are loaded.
//! - `export`: converts a group's state to entries.
//! - `constructor`: runs the constructors of a Parity chain specification.
//!
//! `records` converts tables, names and managers to entries.

mod constructor;
mod entry;
mod export;
mod file;
mod load;
mod progress;
mod records;
mod source;
mod tree;

pub use constructor::{ConstructorError, run_constructor};
pub(crate) use entry::Expected;
pub use entry::{ENTRY_BYTES_MAX, Entry, EntryError, Options};
pub use export::{export_account, export_slot};
pub use file::{FileError, ReadAt, Reader, Writer};
pub use load::Gate;
pub(crate) use load::{Chunk, Treatment};
pub use progress::{LOADER, Progress, missing_chunks};
pub use records::{KeyRows, RecordError, TableSchema, frozen_count, managers, name_version};
pub use source::SourceIds;

pub use crate::system::MANAGERS_MAX;
