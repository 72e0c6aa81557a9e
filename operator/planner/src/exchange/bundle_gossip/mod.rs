//! Distributes bundles through the nodes' peer-to-peer network (spec/governance.md 3, ADR 0090).
//!
//! An agency's public bundle holds its certificates and node addresses, and each of its group bundles what it says about
//! one group. The operator signs them for each local agency, stores them in a `Record` and gives them to its nodes, from
//! which it also fetches the bundles of other agencies. This module defines the formats and the exchange. The module
//! `received` decides which of their bundles to store and use.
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

pub(crate) use bundle::{AUDIENCE_MAX, GROUP_BYTES_MAX, GROUPS_MAX};
pub use bundle::{BUNDLE_BYTES_MAX, BundleError, Contents, GroupContents, SignedBundle};
pub use exchange::{Answer, Dialogue, Exchange, Received};
pub use record::{Record, manifests_of};
