//! The `bundle` commands of `althing` and `kubectl althing`.
//!
//! A bundle is a file of ordinary manifests through which one agency gives another its public data: certificates,
//! governance accounts, nodeIDs, addresses and genesis hashes. In a bundle, the exporter's own Agencies and Nodes are
//! marked as `external`. No private key is ever read or written.
//!
//! ```text
//! manifests, statuses ─▶ export ─▶ FILE ─▶ read ─┬─▶ inspect
//!   cluster | folder                             └─▶ diff ──▶ import ─▶ cluster | folder
//! ```
//!
//! This module builds, validates and compares bundles. Each program supplies the namespace's objects and stores the
//! imported ones: `althing` in a folder of manifests, and `kubectl althing` there or on a cluster.

mod args;
mod diff;
pub mod export;
mod files;
pub mod import;
pub mod inspect;
pub(crate) mod new_key;
mod public_data;
mod read;

pub use args::{ExportArgs, ImportArgs, InspectArgs, NewKey};
pub use diff::FieldChange;
pub use files::import_into;
pub use new_key::Confirmation;
