//! Public facts as ordinary manifests, for the namespaces of other agencies: `althing bundle` and `kubectl althing bundle`.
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
