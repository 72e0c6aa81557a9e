//! Bundles as they travel between nodes, and as an edge stores them (spec/governance.md 3, ADR 0090). `pipeline/travel` decides about them.
//!
//! ```text
//! own facts ─▶ SignedBundle ─▶ Record ──Exchange──▶ own nodes ◀─▶ other agencies' nodes
//!                                ▲ ▼                    │
//!                  admit ◀───────│──────── Received ◀──────┘
//!                                └─▶ overlay: the newer of manifest and record is in force
//! ```

mod bundle;
mod exchange;
mod record;

pub use bundle::{BUNDLE_BYTES_MAX, Contents, SignedBundle};
pub use exchange::{Answer, Exchange, Received};
pub use record::{Record, manifests_of};

/// The bound of the schema on genesis hashes and on wishes.
pub(crate) const GROUPS_MAX: usize = 64;
