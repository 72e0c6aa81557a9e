//! Generates EVM programs, transactions and groups, and checks that execution keeps its rules on them.
//!
//! A *case* is a genesis and a few blocks of one to five transactions, all drawn from a string of bytes. The same code
//! therefore serves three users:
//!
//! - The tests and the program `althing-program-generator` expand seeds to bytes, and call [`run`].
//! - The fuzzer calls [`run`] with its own input, and [`check_calls`] with raw inputs for system contracts.
//! - The simulator draws single transactions with [`Action::draw`].
//!
//! # Modules
//!
//! - `choices`: turns bytes into decisions.
//! - `draw`: draws programs, calls of system contracts, transactions and the genesis.
//! - `group`: a group with one node, whose ledger is in memory.
//! - `check`: the rules that every transaction and block must keep.
//! - `case`: draws a case block by block, and applies the checks.
//! - `extension`: the extension that some of the groups have.
//! - `given_calls`: applies the checks to calls that are not drawn.
//! - `failure`, `shrink`: report a broken rule, and simplify the case that broke it.
//! - `specification`: records transactions for the comparison with Ethereum's executable specification.
//!
//! This crate uses only the public interface of `althing-execution`, and knows of no particular bug.

mod case;
mod check;
mod choices;
mod draw;
pub mod extension;
mod failure;
mod given_calls;
mod group;
mod shrink;
mod specification;

pub use case::{Options, Report, run};
pub use check::Counts;
pub use choices::{Choices, bytes_of_seed};
pub use draw::scope::Scope;
pub use draw::transaction::Action;
pub use failure::Failure;
pub use given_calls::check_calls;
pub use shrink::shrink;
