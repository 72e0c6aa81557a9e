//! Pending transactions, decoded and with recovered senders, ordered by client, arrival and nonce. A transaction without an account nonce
//! (FISCO's format) is executable at once, until a block uses its randomid or its block limit passes.
//!
//! ```text
//! raw bytes ──admission (without the lock)───▶ validated ──Pool::insert──▶ executable ──sealer──▶ block
//!                                                              └─────────▶ queued (an earlier nonce is missing)
//! ```
//!
//! Invariant: of one sender only consecutive nonces from the account's next one on are executable, and they take their turns in the order
//! of their nonces.

mod account;
mod admission;
mod cost;
mod exemption;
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
pub use admission::{Admission, PoolError};
pub use cost::{Cost, costs_of};
pub use limits::PoolLimits;
pub(crate) use limits::SENDER_BYTES;
pub use offer::Offer;
pub use pool::{Pool, PoolSize};
pub use scheduler::Origin;
pub use senders::Senders;
pub use shared::{OnEntered, TxPool};
pub use standstill::{STANDSTILL_MS, Standstill};
pub use taken::taken_by;
