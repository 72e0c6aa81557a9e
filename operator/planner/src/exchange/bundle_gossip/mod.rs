//! Distributes bundles through the nodes' peer-to-peer network (spec/governance.md 3, ADR 0090).
//!
//! A bundle holds an agency's public data, such as certificates and node addresses. The operator signs one for each
//! local agency, stores it in a `Record` and gives it to its nodes, from which it also fetches the bundles of other
//! agencies. This module defines the formats and the exchange. The module `received` decides which of their bundles
//! to store and use.
//!
//! ```text
//! own data ──▶ SignedBundle ─▶ Record ──Exchange──▶ own nodes ◀─▶ other agencies' nodes
//!                                ▲ ▼                    │
//!                  admit ◀───────│──────── Received ◀──────┘
//!                                └─▶ overlay: the newer of manifest and record is in force
//! ```

mod bundle;
mod exchange;
pub(crate) mod received;
mod record;

pub use bundle::{BUNDLE_BYTES_MAX, BundleError, Contents, SignedBundle};
pub use exchange::{Answer, Exchange, Received};
pub use record::{Record, manifests_of};

/// The maximum number of groups for which a bundle of public agency data carries genesis hashes or change requests, as
/// limited by the CRD schema.
pub(crate) const GROUPS_MAX: usize = 64;
