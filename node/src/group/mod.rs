//! Runs one group's [replica](althing_replica) with real threads, sockets and files. `handle` starts and stops it,
//! `threads` polls its tasks, `network` connects it to the peers, and `status` reports its health.
//!
//! # Threads
//!
//! Each group has its own threads, so that a stuck group does not slow down the others. The clients of all groups do
//! share the node's limits on concurrent reads and submissions.
//!
//! - **consensus** feeds the consensus state machine one input at a time, and writes the vote log.
//! - **execute** builds, executes, commits and imports blocks, in the order requested. Only this thread appends blocks
//!   to the ledger. A node-wide pool of threads for parallel execution helps one group at a time.
//! - **sync** announces the node's height, and requests and serves blocks.
//! - **gossip** adds peers' transactions to the pool, and forwards those of clients and of the observers that connect
//!   through this node. It also announces the hashes of transactions that remain pending.
//! - **state-hash** hashes the whole state in the background for each snapshot (by default every 10,000 blocks). This
//!   detects a state that differs from that of the other nodes (ADR 0039).
//! - **snapshot** serves snapshots to members that are joining.
//! - **join** fetches a snapshot, the headers below the checkpoint, and the blocks that precede a snapshot.
//! - **prune** deletes the blocks that are older than the retention limit.
//! - **store** runs only with an external database. It checks that this node still owns the database, and removes old
//!   blocks from the local copy.
//! - **backup** runs only with a backup target, and writes full and incremental backups at intervals.
//!
//! Consensus, sync and gossip each have an inbox for peers' messages. The peer that has used the least processing time
//! is served next.
//!
//! The peer network and the RPC server each have a Tokio runtime, and never wait for a group: a full queue drops or
//! refuses new items. Work whose size a client or peer controls runs outside the threads that produce blocks, or gets a
//! bounded share of their time (ADR 0037).

mod checkpoint;
mod clients;
mod close;
mod environment;
mod handle;
mod names;
mod network;
mod status;
mod store;
mod subscribers;
mod synthetic_views;
#[cfg(test)]
mod testing;
mod threads;

pub(crate) use close::wait_closed;
pub(crate) use environment::environment;
pub use handle::Group;
pub(crate) use names::GroupNames;
pub(crate) use store::StoreConnector;
