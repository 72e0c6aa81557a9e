//! One node's part in one group: its ledger, transaction pool and consensus, without I/O of its own.
//!
//! A replica consists of [tasks](task::Task). Each handles a few events when it is polled, and then returns when it must be polled
//! again. Time, randomness, the network and the disk come through the traits in [`env`](mod@env). The node runs each task on a thread,
//! with sockets and files. The simulator runs the same tasks on one thread, in an order that a seed determines.
//!
//! ```text
//! consensus (driver) ◀─── jobs, results ───▶ executor (the only writer of blocks)
//!     ▲     └─ vote log                          ▲ blocks to import
//!  network                                     sync ◀── statuses, requests, fork search ── network
//!                                              gossip ◀── transactions ── network, pool
//!                                              snapshot service, join, pruning
//! ```
//!
//! To run a replica, call [`OpenReplica::open`] and then [`OpenReplica::start`], which returns a [`Replica`].

mod block;
mod bootstrap;
mod checkpoint;
mod conflicts;
mod context;
mod driver;
pub mod env;
mod event;
mod executor;
mod fork;
mod gossip;
mod group_sender;
mod halt;
mod halt_reason;
mod job;
pub mod join;
mod latest;
mod liveness;
mod members;
mod own_account;
mod pruning;
mod queue;
mod recovery;
mod replica;
mod snapshot;
#[cfg(test)]
mod submit_tests;
mod sync;
pub mod task;
#[cfg(test)]
mod testing;
mod ticket;
pub mod txpool;

pub use block::active_config::ActiveConfig;
pub use block::assemble::{Assembler, Parent};
pub use block::used_ids::UsedIds;
pub use bootstrap::open::{OpenGroupError, OpenReplica, report_genesis_edits};
pub use bootstrap::spec::{Connector, GroupSpec, StoreSpec, engine_name};
pub use bootstrap::{folder, restore};
pub use checkpoint::is_unconfirmed;
pub use fork::ForkMessage;
pub use halt_reason::HaltReason;
pub use recovery::RecoveryFile;
pub use replica::Replica;
