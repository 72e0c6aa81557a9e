//! The ledger node: the shell around the pure crates.
//!
//! ```text
//! config.ini, conf/ ──files──▶ app ──▶ network (TLS, peers) ◀──frames──▶ group 1 … group N (threads each)
//!                               │                                         consensus, executor, sync, gossip, pool
//!                               └────▶ rpc, admin port ───reads, submits──▶ ledger (RocksDB)
//! ```
//!
//! Invariants: a group's failure affects no other group; nothing is acknowledged before it is durable; the consensus receives the time
//! as input and never reads a clock.

pub mod admin;
pub mod app;
pub mod backend;
mod backup;
mod commands;
pub mod encryption;
pub mod files;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
pub mod group;
pub mod metrics;
pub mod os;
pub mod program;
#[cfg(test)]
mod recorded_frames_tests;
pub mod relay;
pub mod release;
pub mod supervisor;
mod tls;

/// The version of this program.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
