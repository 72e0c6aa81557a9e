//! `console`: FISCO's console commands (FISCO BCOS 2.x) about the nodes of this machine, or of a namespace of a cluster.
//!
//! ```text
//! words, pipe or prompt ─▶ parse ─▶ Session ─▶ Reply ─▶ render
//!                            table: the commands as data
//! ```

mod abi;
mod account;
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

/// The console's decoding of contracts, for the web console.
pub mod decoding {
    pub use super::abi::{
        Decoded, Field, Fit, HASH_PROBE, Interface, Log, ReadFunction, hashes, revert_reason, system_contract,
        system_contracts,
    };
    pub use super::codes::meaning as code_meaning;
    pub use super::escape::plain;
}

pub use args::{ABOUT, ConsoleArgs};
pub use error::is_missing_history;
pub use run::run;
