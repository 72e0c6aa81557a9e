//! The commands of `althing` and `kubectl althing`, independent of where the nodes run.
//!
//! Commands reach a namespace only through [`backend::Backend`], which `cli/local` implements for processes on this machine and
//! `cli/kubernetes` for a cluster. Both programs include [`command::Command`] in their command lines. Most other modules are named
//! after the command that they implement.
//!
//! Results go to standard output, progress and errors to standard error. The exit code is 0 for success, 1 for failure, and
//! 2 for an invalid command line or console line.

// The test fixtures are also compiled into the programs, so they refer to this crate by its name.
#[cfg(test)]
extern crate self as althing_cli;

pub mod backend;
pub mod backup;
pub mod bridge;
pub mod bundle;
pub mod command;
pub mod console;
pub mod doctor;
pub mod founding;
pub mod genesis;
pub mod import;
mod key_file;
pub mod logs;
pub mod manual;
pub mod metrics;
mod outcome;
pub mod paths;
pub mod privacy;
pub mod recover;
pub mod sdk;
pub mod status;
pub mod store;
pub mod terminal;
#[cfg(test)]
mod testing;
pub mod vote;
pub mod yaml_text;

pub use outcome::{ExitStatus, describe_error, run_to_exit_code};
