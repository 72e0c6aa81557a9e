//! A *replica* is everything that one node does for one group (one chain of blocks): it keeps the ledger, pools
//! transactions and takes part in the consensus. This crate implements it without any I/O of its own.
//!
//! A replica consists of [tasks](task::Task). Each handles a few events when it is polled, and then returns the time at
//! which it must be polled again. Time, randomness, the network and the disk come through the traits in
//! [`env`](mod@env). The node runs each task on a thread, with sockets and files. The simulator runs the same tasks on
//! one thread, in an order that a seed determines (ADR 0098).
//!
//! ```text
//! consensus (driver) ◀─── jobs, results ───▶ executor ── decided blocks ──▶ writer
//!     ▲     └─ vote log                          ▲ blocks to import
//!  network                                     sync ◀── statuses, requests, fork search ── network
//!                                              gossip ◀── transactions ── network, txpool
//!                                              snapshot, join, pruning
//! ```
//!
//! To run a replica, call [`OpenReplica::open`] and then [`OpenReplica::start`], which returns a [`Replica`].
//!
//! # Modules
//!
//! The interface and start-up:
//!
//! - `env`, `task` and `replica` define the traits of the environment, the `Task` trait and the handle to a running
//!   replica.
//! - `bootstrap` opens the ledger and the *vote log* (the record of this node's own votes), installs a downloaded or
//!   restored ledger, and starts the tasks. `conflicts` compares the local settings with the chain's.
//! - `context` holds the state that the tasks share. They communicate through `queue`, `event`, `job` and `latest`.
//!
//! Producing blocks:
//!
//! - `txpool` holds pending transactions and schedules them fairly among clients.
//! - `driver` is the consensus task. It verifies messages, writes the vote log and adopts recoveries.
//! - `executor` is the task that builds, verifies and commits blocks, using the functions in `block`. While the group is
//!   busy, it leaves the write to a second task and goes on with the next block.
//! - `liveness` submits this node's liveness attestations from the account in `own_account`.
//!
//! Exchanging data with peers:
//!
//! - `gossip` and `sync` are the tasks that exchange transactions and blocks. They connect the state machines of
//!   `althing-replication` to the pool, the ledger and the network.
//! - `group_sender` and `members` restrict a group's messages to its members.
//! - `join` builds a ledger from peers, a backup or an external database, and `checkpoint` verifies it against the
//!   trusted checkpoint (ADR 0099).
//! - `snapshot` fetches and serves snapshots, and `pruning` deletes old blocks (ADR 0093).
//! - `block_proof` proves a block to somebody who has only the genesis.
//!
//! Handling faults:
//!
//! - `fork` compares the ledger with those of peers, and stores the evidence of two certified blocks at one height.
//! - `recovery` evaluates the document that restarts a group after a permanent loss of quorum. `incarnation` stores the vote
//!   log's incarnation, to which that document can refer.
//! - `block::containment` keeps a transaction that makes execution fail from halting the group (ADR 0120).
//! - `halt` and `halt_reason` stop the group on this node after a fatal fault.

mod block;
mod block_proof;
mod bootstrap;
mod checkpoint;
mod conflicts;
mod context;
mod driver;
pub mod env;
mod event;
mod executor;
mod fork;
#[cfg(test)]
mod forwarded_tests;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod genesis_snapshot;
mod gossip;
mod group_sender;
mod halt;
mod halt_reason;
mod incarnation;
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
mod stopped_log;
#[cfg(test)]
mod submit_tests;
mod sync;
pub mod task;
#[cfg(test)]
mod testing;
pub mod txpool;

pub use block::active_config::ActiveConfig;
pub use block::assemble::Assembler;
pub use block::used_ids::UsedIds;
pub use block_proof::{NoProof, block_proof};
pub use bootstrap::open::{OpenGroupError, OpenReplica, report_genesis_edits};
pub use bootstrap::spec::{Connector, GroupSpec, StoreSpec, engine_name};
pub use bootstrap::{folder, restore};
pub use checkpoint::is_unconfirmed;
pub use fork::ForkMessage;
pub use halt_reason::HaltReason;
pub use recovery::RecoveryFile;
pub use replica::Replica;
