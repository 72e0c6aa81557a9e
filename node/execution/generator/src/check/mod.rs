//! The rules that execution must keep, whatever the transactions are.
//!
//! - `transaction`: what one transaction may change, and what happens when a limit is just below its use.
//! - `balances`: every balance follows from the transfers in the transaction's call trace.
//! - `block`: a leader, a voter, parallel execution and a leader that undoes transactions all agree.
//! - `read_back`: what a system contract has stored can be read and exported.
//! - `read_only`: calls, estimates, access lists and simulations never fail fatally.
//!
//! `context` has what they share, and `limits` lowers the limits.

mod balances;
pub(crate) mod block;
pub(crate) mod context;
pub(crate) mod limits;
pub(crate) mod read_back;
pub(crate) mod read_only;
pub(crate) mod transaction;

pub use context::Counts;
