//! The `bundle` commands of `althing` and `kubectl althing`.
//!
//! A bundle is a file of ordinary manifests through which one agency gives another its public facts: certificates,
//! governance accounts, nodeIDs, addresses and genesis hashes. In a bundle, the exporter's own Agencies and Nodes are
//! marked as `external`. No private key is ever read or written.
//!
//! ```text
//! manifests, statuses ─▶ export ─▶ FILE ─▶ read ─┬─▶ inspect
//!   cluster | folder                             └─▶ diff ──▶ import ─▶ cluster | folder
//! ```
//!
//! Own agencies and nodes become `external` ones. No private key is read, let alone written. `local/src/bundle.rs` reads and writes the facts of this
//! machine, `kubernetes/src/bundle` those of a cluster; all else is pure, but for reading the bundle's file.

mod args;
mod diff;
pub mod export;
mod facts;
pub mod import;
pub mod inspect;
mod read;

pub use args::{ExportArgs, ImportArgs, InspectArgs};
pub use diff::FieldChange;
