//! Lets a new node join from a snapshot of the state instead of executing every block (spec/ledger.md 10).
//!
//! A later block contains the snapshot's hashes, its *commitment*. Each peer *offers* its newest such block, and proves
//! every change of sealers since the genesis so that the block's certificate can be verified. The node picks the newest
//! valid offer and downloads the snapshot from any peers. `Ancestors` proves blocks below the node's checkpoint.
//!
//! ```text
//! each peer ─ offer, changes of sealers ─▶ SealerHistory ─▶ choose ─▶ a certified commitment
//! Downloads: Ask ─▶ any peers ─▶ Page … ─▶ one item, which the host checks against the commitment
//! ```

mod ancestors;
mod downloads;
mod sealer_history;
#[cfg(test)]
mod tests;
mod uploads;
mod wire;

pub use althing_proof::{Certified, Change};
pub use ancestors::Ancestors;
pub use downloads::Downloads;
pub use sealer_history::{Candidate, Choice, SealerHistory, choose};
pub use uploads::{Answer, Uploads};
pub use wire::{
    Ask, BLOCKS_MAX, CHANGES_MAX, CHUNKS_MAX, HEADERS_MAX, Item, PAGE_BYTES, Page, VALUES_MAX, WholeBlock, list,
};
