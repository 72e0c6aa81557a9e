//! Spreads the newest bundle of each agency to all nodes (spec/governance.md 3, ADR 0090).
//!
//! A *bundle* is a signed document with an agency's public data, such as its certificates and node addresses.
//! Operators write and read bundles; a node only verifies the signature and passes them on.
//!
//! ```text
//! operator ──take──▶ Relay ◀──receive── peers: their lists, and bundles
//!          ◀─held───   └────tick─────▶ peers: our list, and the bundles that theirs lack
//! ```
//!
//! Invariants:
//!
//! - Bundles are stored by agency key. Only a bundle signed by that key, with a certificate issued under the chain
//!   certificate, creates or replaces the entry.
//! - A peer's list of bundles decides only what that peer is sent, so a false list hides nothing from others.
//! - The work and the traffic that a peer can cause are charged to its agency.

mod relay;
#[cfg(test)]
mod tests;
mod wire;

pub use relay::{Certifier, Refusal, Relay, TICK_MS};
pub use wire::{AGENCIES_MAX, BUNDLE_BYTES_MAX, Bundle, Listed, Message};
