//! Runs the operator's plans on one machine, as folders and background processes. This is the *local edge*, the I/O
//! layer behind `althing up`.
//!
//! ```text
//! NamespacePlan ──apply──▶ <state>/<namespace>/{identities,genesis,nodes,processes}   (layout.rs)
//!                              │                     └─▶ althing-node -c config.ini, detached
//! Observed ◀──observe──────────┘
//! ```
//!
//! [`LocalEdge`] locks the state directory and changes it. [`LocalView`] reads it without a lock.
//!
//! # Invariants
//!
//! - A key is generated once and never overwritten. The only exception is a registrar's key that the user supplies.
//! - A file exists completely or not at all.
//! - Only processes that this edge started are signalled. They are identified by pid, start time and boot id.
//!
//! # Modules
//!
//! - `edge` joins the following modules into the planner's traits.
//! - `layout` defines the paths in the state directory, `lock` guards it, and `durable` writes its files atomically.
//! - `observe` reads the state for planning, and `view` reads it for other commands.
//! - `place` and `ports` assign addresses and ports to nodes.
//! - `apply` executes a plan's steps, using `keys` and `certificates`.
//! - `brought` imports private keys from Secrets, and `user_secrets` writes other Secrets as files.
//! - `nodes` starts and stops nodes, and `agents` and `relayers` do so for bridge agents and the relayers of links. They build on `process` (operating
//!   system calls), `record` (pid files) and `program` (digests of executables).
//! - `supervisor` has the record of the process that reconciles in the background, `requests` what commands ask of it,
//!   and `children` the back-off with which it restarts processes.
//! - `origin` tells the state directory from its copies, and `key_backup` backs up and restores its keys.
//! - `dry_run` plans on a copy of the state directory.
//! - `clock` detects jumps of the wall clock, and `error` has the error type.

mod agents;
mod apply;
mod brought;
mod certificates;
mod children;
mod clock;
mod dry_run;
mod durable;
mod edge;
mod error;
mod key_backup;
mod keys;
mod layout;
mod lock;
mod nodes;
mod observe;
mod origin;
mod place;
mod ports;
mod process;
mod program;
mod record;
mod relayers;
mod requests;
mod signers;
mod stateless;
mod supervisor;
#[cfg(test)]
mod tests;
mod user_secrets;
mod view;

pub use agents::LocalAgent;
pub use dry_run::{DryRun, dry_run};
pub use edge::{LocalEdge, LocalReports, LocalSettings, StopReport, listener_on, other_listener_on, store_applied};
pub use error::LocalError;
pub use key_backup::archive::Archive;
pub use key_backup::restore::{Comparison, Decision};
pub use key_backup::transfer::download_key_backup;
pub use layout::Layout;
pub use lock::Turn;
pub use origin::CONTAINER_VARIABLE;
pub use process::ProcessId;
pub use program::NODE_BINARY;
pub use requests::NodeRequests;
pub use supervisor::{Registration, SupervisorStatus};
pub use view::{LocalNode, LocalView};
