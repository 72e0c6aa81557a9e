//! The commands of `althing` and `kubectl althing`, independent of where the nodes run.
//!
//! Commands reach a namespace only through [`backend::Backend`], which `cli/local` implements for processes on this
//! machine and `cli/kubernetes` for a cluster. Both programs include [`command::Command`] in their command lines.
//!
//! An agency, node or bridge agent is *local* (or *own*) in the namespace that holds its keys, and *external* in
//! namespaces that hold only its public data.
//!
//! Results go to standard output, progress and errors to standard error. The exit code is 0 for success, 1 for failure,
//! and 2 for an invalid command line or console line.
//!
//! # Modules
//!
//! The core:
//!
//! - `command` declares and dispatches the shared commands, and `outcome` turns their results into exit codes.
//! - `backend` defines the input and output operations on a namespace.
//! - `state` makes and loads the snapshots with which a group can begin.
//! - `status` builds the model of a namespace's state that the commands and the web console read.
//! - `ledger` reads blocks, transactions and events from the nodes.
//!
//! The commands:
//!
//! - `doctor` diagnoses problems, and `logs` has the shared parts of printing a node's log.
//! - `founding` creates a consortium and invites agencies, and `bundle` exchanges their public data.
//! - `members` opens the proposals that change who is in a group.
//! - `vote` lists and casts governance votes, and `recover` prepares the recovery of a group that has lost its quorum.
//! - `resume` decides which groups of a restored namespace can be recovered without other agencies, and `restore_groups`
//!   recovers them.
//! - `backup` backs up and restores ledgers, `rehearsal` judges and reports trial restores, and `store` verifies external databases.
//! - `fisco_console` implements the commands of FISCO's console, and `sdk` writes the files that FISCO's SDKs connect
//!   with.
//! - `token` issues and revokes the bearer tokens with which other applications connect, and `app` also permits their accounts.
//! - `lock_out` replaces an agency's keys after a break-in, and `revocation` has the steps that it shares with `token`.
//! - `import` generates manifests and snapshots from FISCO's node folders, and accounts from other nodes' genesis files.
//! - `link` opens links to other groups, and relays their messages.
//! - `proof` writes and verifies proofs of transactions for people who have no node.
//! - `lifecycle` has the shared parts of `restart` and `stop`.
//! - `bridge` operates token bridges, and `privacy` creates keys, ciphertexts and signatures for the privacy contracts.
//!
//! Shared utilities:
//!
//! - `terminal` formats output, and `manual` provides the help, shell completion, man pages and the reference in the book.
//! - `group_arg` resolves a group that is given by its name or its number, and `node_arg` a node. `lifetime` parses `--expires-in`.
//! - `yaml_text` edits YAML while preserving its comments, and `bytecode` finds the constants in a contract's code.
//! - `phrase` computes and parses the fingerprints that agencies compare by telephone.
//! - `peer_probe` finds out which node answers at a peer address, and `wait` paces a polling loop.
//! - `key_file` reads and writes private keys, and `paths` finds the state directory and manifest files.

// The test fixtures are also compiled into the programs, so they refer to this crate by its name.
#[cfg(test)]
extern crate self as althing_cli;

pub mod app;
pub mod backend;
pub mod backup;
pub mod bridge;
pub mod bundle;
mod bytecode;
pub mod command;
pub mod doctor;
pub mod fisco_console;
pub mod founding;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
pub mod group_arg;
pub mod import;
mod key_file;
pub mod ledger;
pub mod lifecycle;
mod lifetime;
pub mod link;
pub mod lock_out;
pub mod logs;
pub mod manual;
pub mod members;
pub mod node_arg;
mod outcome;
pub mod paths;
pub mod peer_probe;
pub mod phrase;
pub mod privacy;
pub mod proof;
pub mod recover;
pub mod rehearsal;
pub mod restore_groups;
pub mod resume;
mod revocation;
pub mod sdk;
pub mod state;
pub mod status;
pub mod store;
pub mod terminal;
#[cfg(test)]
mod testing;
pub mod token;
pub mod vote;
pub mod wait;
pub mod yaml_text;

pub use outcome::{ExitStatus, describe_error, run_to_exit_code};
