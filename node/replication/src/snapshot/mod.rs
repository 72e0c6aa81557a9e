//! The rules of a node that joins from a snapshot (spec/ledger.md 10).
//!
//! ```text
//! each peer ─ offer, changes of sealers ─▶ SealerHistory ─▶ choose ─▶ a certified mark
//! Downloads: Ask ─▶ any peers ─▶ Page … ─▶ one item, which the host checks against the mark
//! ```

mod ancestors;
mod downloads;
mod sealer_history;
#[cfg(test)]
mod tests;
mod wire;

pub use ancestors::Ancestors;
pub use downloads::Downloads;
pub use sealer_history::{Candidate, Choice, SealerHistory, choose};
pub use wire::{
    Ask, BLOCKS_MAX, CHANGES_MAX, CHUNKS_MAX, Certified, Change, HEADERS_MAX, Item, PAGE_BYTES, Page, VALUES_MAX,
    WholeBlock, list,
};
