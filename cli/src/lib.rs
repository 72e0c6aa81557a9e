//! The commands of `althing`, which runs consortium ledgers on this machine.
//!
//! ```text
//! up      manifests ─▶ plan ─▶ keys, genesis, files, processes ─▶ first blocks ─▶ table
//! vote    cast a manual vote      approvals  list open changes      recover  continue after a permanent loss of quorum
//! console FISCO's console         bundle     exchange public facts between agencies
//! status  show nodes and groups   doctor     diagnose problems      down     stop the nodes
//! init, invite, join, admit, accept, approve   found a consortium, and add agencies to it
//! logs    a node's log
//! bridge  deploy a token bridge, and carry tokens over it
//! privacy keys, ciphertexts and signatures for the privacy contracts
//! sdk     the folder that FISCO's SDKs connect with
//! store   check a node's database server against the chain
//! backup  back ledgers up, list and verify their backups      restore  put one in place
//! genesis convert the accounts of another node's genesis file
//! import  write manifests from the folders of FISCO's nodes
//! ```
//!
//! Results go to standard output, progress and errors to standard error. Exit codes: 0 success, 1 failure,
//! 2 an invalid command line or console line.
//!
//! The public modules are those that `kubectl-althing` builds on, which asks a cluster: it implements the traits [`status::Backend`], [`founding::Site`], [`recover::RecoveryBackend`] and
//! [`console::ConsoleBackend`], and hands [`bundle`] the manifests of a namespace.

mod args;
pub mod backup;
mod binary;
pub mod bridge;
pub mod bundle;
mod chain;
pub mod console;
pub mod doctor;
mod down;
mod first_block;
pub mod founding;
mod genesis;
mod import;
mod key_file;
pub mod logs;
pub mod manual;
pub mod metrics;
mod outcome;
mod privacy;
mod program;
pub mod recover;
mod rpc;
pub mod sdk;
mod state;
pub mod status;
pub mod store;
pub mod terminal;
#[cfg(test)]
mod testing;
mod up;
pub mod vote;
pub mod yaml_text;

pub use args::{GLOBAL_OPTIONS, GlobalArgs};
pub use outcome::{ExitStatus, describe_error, run_to_exit_code};
pub use program::Command;
pub use up::files as manifest_files;
