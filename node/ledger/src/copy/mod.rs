//! A ledger and a vote log that a store holds, with a disposable copy on the local disk (spec/ledger.md 9, ADR 0078).
//!
//! ```text
//! open:    look ─▶ way (pure) ─▶ claim both lanes ─▶ vote log ─▶ catch up, take over, or begin to move in
//! commit ─▶ store (fenced, with the block's Changes) ─▶ local disk        vote ─▶ store (fenced) ─▶ network
//! read   ─▶ local disk ─▶ store, for heights below the floor
//! keeper:  asks for the owner records; moves in or out; drops the rows beyond the horizon
//! ```
//!
//! Invariants: the store has every block that the local disk has, unless it was restored. The local disk has every row of the heights from
//! its *floor* on. A disk that has lost its claim never claims again.

mod audit;
mod changes;
mod check;
mod disk;
mod horizon;
mod keeper;
mod link;
mod local_copy;
mod monitor;
mod move_in;
mod move_out;
mod open;
mod proven;
mod reader;
mod standing;
mod takeover;
mod votes;
mod way;

pub use audit::audit;
pub use changes::{Changes, MetaRow, StateChange};
pub use disk::refuse_copy;
pub use keeper::{Keeper, KeeperThread};
pub use monitor::{Meter, Monitor};
pub use open::{OpenedCopy, Opening, PATIENCE};
pub use reader::StoreReader;
pub(crate) use reader::height_of;
pub use standing::is_whole;
pub(crate) use votes::FoundVotes;
pub use votes::{Votes, is_intact_vote};
