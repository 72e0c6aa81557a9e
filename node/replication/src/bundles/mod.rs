//! Passes the newest bundle of each agency from node to node (spec/governance.md 3, ADR 0090). A node does not read a bundle's body.
//!
//! ```text
//! operator ──take──▶ Relay ◀──receive── peers: their lists, and bundles
//!          ◀─held───   └────tick─────▶ peers: our list, and the bundles that theirs lack
//! ```
//!
//! Invariants:
//! - An agency's place belongs to its key. Only a bundle signed by that key, under a certificate of the chain, takes or changes it.
//! - A peer's list decides only what that peer is sent, so a lie in it hides nothing from others.
//! - The work and the bytes that a peer can cause are charged to its agency.

mod relay;
#[cfg(test)]
mod tests;
mod wire;

pub use relay::{Certifier, PeerAgency, Refusal, Relay, TICK_MS};
pub use wire::{AGENCIES_MAX, BUNDLE_BYTES_MAX, Bundle, Listed, Message};
