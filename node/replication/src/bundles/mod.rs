//! Spreads each agency's newest bundles to the nodes that may read them (spec/governance.md 3, ADR 0090).
//!
//! A *bundle* is a document that an agency has signed. Its *public bundle* has its certificates and node addresses, and
//! goes to every node. A *group bundle* has what the agency says about one group, and goes only to the nodes of the
//! agencies that it names, its *audience*. Operators write and read bundles; a node only verifies the signature and
//! passes them on.
//!
//! ```text
//! operator ──take──▶ Relay ◀──receive── peers: their lists, and bundles
//!          ◀─held───   └────tick─────▶ peers: our list, and the bundles that theirs lack
//! ```
//!
//! Invariants:
//!
//! - Bundles are stored by agency key and group. Only a bundle signed by that key, with a certificate issued under the
//!   chain certificate, creates, replaces or evicts an entry.
//! - A group bundle affects neither the content nor the timing of the messages to a peer outside its audience, unless it
//!   replaces or evicts a bundle that the peer may read.
//! - A peer's list of bundles decides only what that peer is sent, so a false list hides nothing from others.
//! - The work and the traffic that a peer can cause are charged to its agency.

mod peer;
mod relay;
mod store;
#[cfg(test)]
mod tests;
mod wire;

pub use relay::{Relay, TICK_MS};
pub use store::Certifier;
pub use wire::{
    AGENCIES_MAX, AUDIENCE_MAX, BUNDLE_BYTES_MAX, Bundle, GROUP_BUNDLES_MAX, GROUP_BYTES_MAX, LISTED_MAX, Listed,
    Message, PUBLIC, Refusal,
};
