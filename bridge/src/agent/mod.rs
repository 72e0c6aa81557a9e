//! The bridge agent, which each signing agency runs (spec/bridge.md).
//!
//! The agent watches both chains, signs final transfers, publishes its signatures on the group, and takes turns with
//! the other agents to deliver the transfers. It may also sign a pause, and nothing else. It stores nothing on disk, and rebuilds its state from the chains when it
//! starts. Only `edge` performs I/O.
//!
//! - `edge` runs the main loop, queries the endpoints and serves the status and metrics.
//! - `reading` defines the data read from a chain, and `history` accumulates it.
//! - `signature_pool` holds the signatures that the agents have published.
//! - `audit` checks the token totals and the sealers, and looks for evidence of lost blocks (ADR 0086).
//! - `core` decides what to sign and whose turn it is to deliver, and `report` builds the status.
//! - `outbox` assigns nonces and gas prices, and replaces transactions that stay pending. `budget` bounds their cost.
//! - `simulation` tests all of these but `edge` under random faults.

mod audit;
mod budget;
mod core;
mod edge;
mod history;
mod outbox;
mod reading;
mod report;
mod signature_pool;
#[cfg(test)]
mod simulation;
pub mod testing;

pub use edge::run;
