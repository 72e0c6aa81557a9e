//! Reads a group's ledger from the namespace's nodes, for the web console and for commands that search the history.
//!
//! `chain` sends requests, and `answers` tracks those that another node must answer. `listing` lists transactions, and
//! `logs` searches for events. `reader` refuses every method that changes something.

pub mod answers;
pub mod chain;
pub mod listing;
pub mod logs;
mod reader;

pub use reader::Reader;
