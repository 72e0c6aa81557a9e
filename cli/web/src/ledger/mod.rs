//! Reads a group's ledger from the namespace's nodes, for the explorer and the history of votes.
//!
//! `chain` sends requests, and `answers` tracks those that another node must answer. `listing` lists transactions, and
//! `logs` searches for events.

pub(crate) mod answers;
pub(crate) mod chain;
pub(crate) mod listing;
pub(crate) mod logs;
