//! The transaction pool, which holds validated transactions until a block includes them.
//!
//! A transaction is *executable* if the next block could include it, and *queued* while an earlier nonce of its sender
//! is missing. A FISCO transaction has a random number (its *randomid*) in place of a nonce. It is executable at once,
//! and stays so until a block uses that number or its block limit passes. Executable transactions are scheduled fairly
//! among clients, and then by arrival.
//!
//! ```text
//! raw bytes ──admission (without the lock)───▶ validated ──Pool::insert──▶ executable ──sealer──▶ block
//!                                                              └─────────▶ queued (an earlier nonce is missing)
//! ```
//!
//! Invariant: a sender's executable Ethereum transactions have consecutive nonces that start at the account's next
//! nonce, and are scheduled in that order.

mod account;
mod admission;
mod cost;
mod exemption;
mod forwarded;
mod limits;
mod offer;
mod pool;
#[cfg(test)]
mod pool_tests;
mod quotas;
mod saved;
mod scheduler;
mod senders;
mod shared;
mod standstill;
mod taken;

pub use account::Slot;
pub use admission::{Admission, Admitted, PoolError};
pub use cost::{Cost, costs_of};
pub(crate) use forwarded::{Forwarded, Verdict, Verifier};
pub use limits::PoolLimits;
pub(crate) use limits::SENDER_BYTES;
pub use offer::Offer;
pub use pool::{Pool, PoolSize};
pub use scheduler::Origin;
pub use senders::Senders;
pub use shared::{OnEntered, TxPool};
pub use standstill::{STANDSTILL_MS, Standstill};
pub use taken::{Taken, taken_by};
