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
mod amop;
pub mod app;
pub mod backend;
mod backup;
pub mod bundles;
mod channel_tls;
mod client_threads;
pub mod clock;
mod cpu;
mod descriptors;
mod durable;
pub mod encryption;
pub mod files;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
pub mod group;
pub mod groups;
mod https;
mod lifecycle;
mod log_limit;
pub mod metrics;
mod one_line;
mod openings;
mod pause;
pub mod program;
#[cfg(test)]
mod recorded_frames_tests;
pub mod release;
pub mod reload;
mod rpc_tls;
pub mod sampler;
mod scratch;
mod secp256k1_tls;
mod starter;
mod store_metrics;
mod stores;
pub mod telemetry;
mod token_file;
mod verify;

/// The version of this program.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
