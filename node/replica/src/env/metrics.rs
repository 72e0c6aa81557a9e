//! The measurements and findings that a replica reports.

use std::fmt::Debug;

use althing_consensus::{Evidence, Refusal};
use althing_types::NodeId;

/// Receives a replica's measurements. The node exports them to Prometheus, and the simulator checks some against its invariants.
#[expect(unused_variables, reason = "each method does nothing by default")]
pub trait Metrics: Debug + Send + Sync {
    /// Whether the group has halted on this node.
    fn halted(&self, halted: bool) {}

    /// Whether the genesis file differs from block 0.
    fn genesis_differs(&self, differs: bool) {}

    /// Whether `group.N.recovery`, or the recovery in a peer's next block, is refused.
    fn recovery_refused(&self, refused: bool) {}

    /// The height of a fork that is not settled.
    fn fork(&self, height: Option<u64>) {}

    /// The height at which the group starts.
    fn height(&self, height: u64) {}

    /// A block was written, which took this long.
    fn committed(&self, height: u64, transactions: usize, seconds: f64) {}

    /// A height was decided after this many failed rounds.
    fn view(&self, view: u64) {}

    /// The transactions that could be included now, and those that wait for an earlier nonce.
    fn pool(&self, executable: usize, queued: usize) {}

    /// Transactions have expired in the pool.
    fn pool_expired(&self, count: usize) {}

    /// The pool has refused a transaction.
    fn pool_refused(&self, reason: &'static str) {}

    /// A peer's message was refused before it reached the consensus.
    fn message_refused(&self, reason: &'static str) {}

    /// The consensus has refused a correctly signed message.
    fn consensus_refused(&self, sender: &NodeId, reason: Refusal) {}

    /// A compact message named transactions that this node had, and others that it had to request.
    fn compact(&self, hits: usize, misses: usize) {}

    /// A sealer has signed two conflicting messages.
    fn evidence(&self, evidence: &Evidence) {}

    /// A peer holds a vote of this node, for this height, that the vote log lacks.
    fn votes_lost(&self, height: u64) {}

    /// Whether blocks are being fetched, and the greatest known height.
    fn sync(&self, syncing: bool, highest: u64) {}

    /// How far the sealers' median clock is ahead of this node's.
    fn clock_offset(&self, milliseconds: i64) {}

    /// The vote log was made durable, which took this long.
    fn votes_synced(&self, seconds: f64) {}

    /// The processor time that a stage of a block's processing has taken.
    fn stage(&self, stage: &'static str, seconds: f64) {}
}
