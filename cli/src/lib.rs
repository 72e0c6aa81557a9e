//! The commands of `althing`, which runs consortium ledgers on this machine.
//!
//! ```text
//! up      manifests ─▶ plan ─▶ keys, genesis, files, processes ─▶ first blocks ─▶ table
//! vote    a person's vote     approvals  what is voted on     recover  go on after the quorum was lost for ever
//! console ask, vote and administer by FISCO's console commands      bundle  public facts, between agencies
//! status  what nodes say      doctor  what is wrong, why, what to do      down  stop them
//! ```
//!
//! Results go to standard output, progress and errors to standard error. Exit codes: 0 all is well, 1 something is wrong,
//! 2 the command line is, or a line of the console.
//!
//! The public modules are those that `kubectl-althing` builds on, which asks a cluster: it implements the traits [`vote::VoteBackend`], [`recover::RecoveryBackend`] and
//! [`console::ConsoleBackend`], and hands [`bundle`] the manifests of a namespace.

mod args;
mod binary;
pub mod bundle;
mod chain;
pub mod console;
pub mod doctor;
mod down;
mod first_block;
pub mod metrics;
mod outcome;
pub mod output;
pub mod paint;
mod program;
mod progress;
pub mod recover;
mod report;
mod rpc;
mod state;
mod status;
mod table;
#[cfg(test)]
mod testing;
mod up;
pub mod vote;
pub mod wrap;

pub use outcome::{ExitStatus, describe_error, run_to_exit_code};
pub use program::main;
