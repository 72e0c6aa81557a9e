//! Compact consensus messages: a block's transactions travel as short ids, and the receiver rebuilds the sender's exact bytes from its pool
//! (spec/ledger.md 6, ADR 0058). The idea is that of Bitcoin's BIP 152.
//!
//! ```text
//! sender: Offers                              receiver: Rebuilds
//! message ──────────────Compact─────────────▶ looks in the pool, and waits a while for gossip
//!         ◀─────────────Request────────────── the positions that are still missing
//!         ──────────────Answer──────────────▶ message
//! ```
//!
//! Invariant: a rebuilt message is the one that its sender meant, so a fault in it is the sender's. A digest of the full hashes exposes a
//! short id that led to another transaction.

mod named;
mod offers;
mod rebuilds;
#[cfg(test)]
mod tests;
mod wire;

pub use named::Named;
pub use offers::{Enclosed, Offers, SAVING_MIN};
pub use rebuilds::{Rebuilds, Source, Step};
pub use wire::{Answer, Compact, Message, Request, ShortId};
