//! The measurements and findings that a replica reports.

use std::fmt::Debug;

use althing_consensus::{Evidence, Refusal};
use althing_types::{Address, B256, NodeId};

/// Receives a replica's measurements. The node exports them to Prometheus, and the simulator checks some against its invariants.
#[expect(unused_variables, reason = "each method does nothing by default")]
pub trait Metrics: Debug + Send + Sync {
    /// Reports whether the group has halted on this node.
    fn halted(&self, halted: bool) {}

    /// Reports whether the genesis file differs from the genesis stored in block 0.
    fn genesis_differs(&self, differs: bool) {}

    /// Reports whether the node is refusing a quorum-recovery document, either in `group.N.recovery` or in a peer's
    /// next block.
    fn recovery_refused(&self, refused: bool) {}

    /// Reports the height of a detected fork that no administrator has resolved yet, or `None` if there is none.
    fn fork(&self, height: Option<u64>) {}

    /// Reports the ledger's height when the group is opened.
    fn height(&self, height: u64) {}

    /// Records a committed block, with its number of transactions and the seconds that writing it took.
    fn committed(&self, height: u64, transactions: usize, seconds: f64) {}

    /// Records the number of consensus rounds that failed before the latest block was decided.
    fn view(&self, view: u64) {}

    /// Reports the pool's size: `executable` transactions could be included now, and `queued` ones wait for an earlier
    /// nonce.
    fn pool(&self, executable: usize, queued: usize) {}

    /// Counts transactions that have expired in the pool.
    fn pool_expired(&self, count: usize) {}

    /// Counts a transaction that the pool has refused.
    fn pool_refused(&self, reason: &'static str) {}

    /// Records a transaction that has made the execution of a block fail. `cause` is one of a few fixed words.
    fn faulty_transaction(&self, hash: &B256, sender: &Address, cause: &'static str) {}

    /// Counts a peer's message that was refused before it reached the consensus.
    fn message_refused(&self, reason: &'static str) {}

    /// Counts a correctly signed message that the consensus has refused.
    fn consensus_refused(&self, sender: &NodeId, reason: Refusal) {}

    /// Counts the transactions of a compact block that this node already had (`hits`) and that it had to request
    /// (`misses`).
    fn compact(&self, hits: usize, misses: usize) {}

    /// Counts the transactions of a block that were executed speculatively, by whether their result was used.
    fn speculated(&self, kept: usize, discarded: usize) {}

    /// Counts blocks that were built or verified while their parent was still being written.
    fn overlapped(&self, blocks: u64) {}

    /// Records that a sealer has signed two conflicting messages.
    fn evidence(&self, evidence: &Evidence) {}

    /// Records that a peer holds a vote by this node at `height` that is missing from this node's vote log.
    fn votes_lost(&self, height: u64) {}

    /// Reports whether the node is fetching blocks from peers, and the greatest height that it knows of.
    fn sync(&self, syncing: bool, highest: u64) {}

    /// Reports how far the median of the sealers' clocks is ahead of this node's clock.
    fn clock_offset(&self, milliseconds: i64) {}

    /// Records the seconds that one sync of the vote log to durable storage took.
    fn votes_synced(&self, seconds: f64) {}

    /// Records the CPU time that one stage of processing a block took.
    fn stage(&self, stage: &'static str, seconds: f64) {}
}
