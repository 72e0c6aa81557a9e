//! The `console` command, which runs the console commands of FISCO BCOS 2.x against the nodes on this machine or in a
//! Kubernetes namespace.
//!
//! ```text
//! arguments, pipe or prompt ─▶ parse ─▶ Command ─▶ Session ─▶ Reply ─▶ render
//! ```
//!
//! - `run`, `prompt` and `history` read commands from the program's arguments, a pipe or a terminal.
//! - `table` defines each command's name, parameters and action. `parse`, `complete` and `help` are driven by it.
//! - `session` executes commands with the selected group, node and account. `account` loads keys and signs.
//! - `contract` encodes calls of system contracts, `abi` calls of users' contracts, and `sql` statements on tables.
//! - `outcome` and `codes` interpret the results. `render` and `call_tree` format them, and `escape` makes untrusted
//!   text safe to print.

mod abi;
pub(crate) mod account;
mod answer;
mod args;
mod argument;
mod call_tree;
mod codes;
mod complete;
mod contract;
mod error;
mod escape;
mod help;
mod history;
mod outcome;
mod parse;
mod prompt;
mod render;
mod run;
mod session;
mod sql;
mod table;
mod words;

/// The decoders for contract calls, events and error codes that the web console shares with this console.
pub mod decoding {
    pub use super::abi::{
        Decoded, Field, Fit, HASH_PROBE, Interface, Log, ReadFunction, TokenStandard, hashes, revert_reason,
        system_contract, system_contracts,
    };
    pub use althing_crypto::HashFn;

    pub use super::codes::meaning as code_meaning;
    pub use super::escape::plain;
}

pub use args::{ABOUT, ConsoleArgs};
pub use error::is_missing_history;
pub use run::run;
pub(crate) use session::permit_accounts;
