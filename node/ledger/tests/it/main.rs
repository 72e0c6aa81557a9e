//! The ledger on a real disk.
//!
//! `suite` is one set of tests that is compiled once for every edition: the edition is a constant of the module around it.

#![allow(clippy::unwrap_used, reason = "tests")]
#![allow(clippy::duplicate_mod, reason = "the suite, on purpose")]

mod copy;
mod encrypted;
mod engines;
mod ethereum_trie;
mod migrations;
mod pruning;
mod sm;
mod standard;
