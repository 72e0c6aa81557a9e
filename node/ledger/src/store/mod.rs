//! Keeps a ledger and its vote log in an external database (the *store*), with a disposable copy on the local disk
//! (spec/ledger.md 9, ADR 0078).
//!
//! A process must *claim* the store before writing, which *fences* the previous owner. Blocks and votes are written in
//! separate *lanes*, each with its own owner record. The local copy keeps only the recent blocks within its *horizon*.
//!
//! ```text
//! open:    decide (pure) ─▶ claim both lanes ─▶ vote log ─▶ give the store what only the disk has ─▶ the caller joins from the store
//! commit ─▶ store (fenced, with the block's Changes) ─▶ local disk        vote ─▶ store (fenced) ─▶ network
//! read   ─▶ local disk ─▶ store, for heights below the floor
//! background: check the owner records, and drop local rows beyond the horizon
//! ```
//!
//! # Invariants
//!
//! - The store has every block that the local disk has, unless the store was restored from a backup.
//! - The local disk has every row from a recorded height on, called its *floor*.
//! - A disk that has lost its claim never claims again.
//! - This module never copies a block or a state from the store to the disk. The caller verifies and imports them.

mod changes;
mod claimed;
mod compare;
mod disk;
mod horizon;
mod link;
mod local_copy;
mod maintenance;
mod monitor;
mod move_state;
mod open;
mod open_mode;
mod proven;
mod reader;
mod tally;
mod upload;
mod votes;

pub(crate) use changes::copy_history;
pub use changes::{Changes, MetaRow, StateChange};
pub use claimed::{Claimed, OpenedCopy};
pub use compare::{Comparison, Finding, Verdict};
pub use disk::{inherit_claim, refuse_copy};
pub use maintenance::{Maintenance, MaintenanceThread, PendingMaintenance};
pub use monitor::{Meter, Monitor};
pub use move_state::{is_occupied, is_whole};
pub use open::{Opening, PATIENCE};
pub use reader::StoreReader;
pub(crate) use reader::height_of;
pub use votes::{Votes, is_intact_vote};
