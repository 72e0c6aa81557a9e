//! The handle to a running replica.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use althing_consensus::ConsensusStatus;
use althing_ledger::Ledger;
use althing_replication::gossip::GossipEvent;
use althing_types::Checkpoint;
use althing_types::available_range::HistoryStatus;
use althing_types::available_range::PastStatus;
use althing_types::{B256, HashFn, NodeId, Part};

use crate::block::assemble::Assembler;
use crate::bootstrap::folder::{Folders, POOL_FILE};
use crate::context::Context;
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::recovery::RecoveryFile;
use crate::sync::{SyncEvent, SyncView};
use crate::task::TaskKind;
use crate::txpool::TxPool;

/// A running replica. Its host uses it to pass events in and to read its state, from any thread.
///
/// Dropping it does not end the tasks; [`Replica::request_stop`] does.
pub struct Replica {
    pub(crate) context: Arc<Context>,
    pub(crate) folders: Folders,
}

impl Replica {
    /// Reports that a peer of this group has connected or disconnected.
    pub fn peer(&self, id: NodeId, up: bool) {
        self.context.driver.send(DriverEvent::Peer { id, up });
        self.context.sync.send(SyncEvent::Peer { id, up });
        if up {
            self.context.gossip.send(GossipEvent::Connected(id));
        }
    }

    /// Reports the current contents of `group.N.checkpoint` and `group.N.recovery`. The group halts if its ledger contradicts the checkpoint.
    pub fn install(&self, checkpoint: Option<Checkpoint>, installed: RecoveryFile) {
        if self.context.trusted.lock().installed != installed {
            self.context.driver.send(DriverEvent::Install(installed.clone()));
        }
        if let Err(reason) = self.context.set_trusted(checkpoint, installed) {
            self.halt(reason);
        }
        self.context.host.wake(TaskKind::Join);
    }

    /// The height of the checkpoint, while the ledger ends below it. The node then takes no part in the consensus.
    pub fn awaited_checkpoint(&self) -> Option<u64> {
        self.context.awaited_checkpoint()
    }

    /// A height above the head that this node has had before, as after a restore or with an old copy of its disk.
    pub fn lost_height(&self) -> Option<u64> {
        self.context.lost_height()
    }

    /// Whether the ledger contradicts the checkpoint, or is [unconfirmed](HistoryStatus::unconfirmed). Such a ledger must reach neither
    /// clients nor backups.
    pub fn may_be_forged(&self) -> bool {
        self.context.is_unconfirmed()
            || self
                .halted()
                .is_some_and(|why| why.cause == althing_types::HaltCause::Checkpoint)
    }

    /// The newest block that can serve as a checkpoint; see [`HistoryStatus::latest_checkpoint`].
    pub fn latest_checkpoint(&self) -> Option<Checkpoint> {
        self.context.latest_checkpoint()
    }

    /// This node's checkpoints, and the members that have all old states.
    pub fn history(&self) -> HistoryStatus {
        self.context.history()
    }

    /// Whether this node lacks old blocks that it is to keep, and a connected member has the next of them.
    pub fn fetches_old_blocks(&self) -> bool {
        let missing = self.ledger().oldest().receipt.saturating_sub(1);
        missing > 0 && !self.context.pruning.is_on() && !self.holders(Part::Receipt, missing).is_empty()
    }

    /// Halts the group on this node, for a fault that the host has found.
    pub fn halt(&self, reason: HaltReason) {
        self.context.halt.halt(reason);
        self.context.driver.try_send(DriverEvent::Halted);
    }

    /// Asks all tasks to end. The executor first writes every block that the consensus has decided.
    pub fn request_stop(&self) {
        self.context.stopping.store(true, Ordering::Relaxed);
        self.context.driver.send(DriverEvent::Stop);
        for kind in TaskKind::ALL {
            self.context.host.wake(kind);
        }
    }

    /// Saves the pending transactions for the next start. Call it after the tasks have ended. A failure is only logged.
    pub fn save_pool(&self) {
        self.context
            .pool
            .save(&self.folders.group.join(POOL_FILE), &self.folders.engines);
    }

    /// This node's ID.
    pub fn own(&self) -> NodeId {
        self.context.own
    }

    /// Whether this node gets the group's blocks, as a member or because free nodes are allowed.
    pub fn is_member(&self) -> bool {
        self.context.group_sender.audience().includes_own()
    }

    /// Whether its ledger lists this node as a sealer or an observer.
    pub fn is_listed(&self) -> bool {
        self.context.group_sender.audience().members().contains(&self.own())
    }

    /// Whether a ledger from a snapshot is complete. The host must then stop the replica and open it again.
    pub fn has_joined(&self) -> bool {
        self.context.joining.is_done()
    }

    /// Describes a running download of a snapshot, or the way to the checkpoint, as the rest of a sentence
    /// that begins with the group's name.
    pub fn join_progress(&self) -> Option<String> {
        self.context.joining.unreadiness().or_else(|| {
            let checkpoint = self.awaited_checkpoint()?;
            let height = self.ledger().head().height;
            let failure = self.join_failure().map(|why| format!("; {why}")).unwrap_or_default();
            Some(format!(
                "catches up: it is at block {height}, below its checkpoint at block {checkpoint}{failure}"
            ))
        })
    }

    /// Why the last search for a snapshot, or for the headers below the checkpoint, has failed. Any peer can cause such a failure.
    pub fn join_failure(&self) -> Option<String> {
        self.context.joining.failure()
    }

    /// The height at which two blocks are certified, until that fork is settled.
    pub fn forked_at(&self) -> Option<u64> {
        self.context.forks.height()
    }

    /// Which old blocks this node lacks, and who has them. Returns `None` for a whole ledger without a retention.
    pub fn past(&self) -> Option<PastStatus> {
        self.context.past()
    }

    /// The connected members that say that they have this part of a block.
    pub fn holders(&self, part: Part, height: u64) -> Vec<NodeId> {
        self.context.holders(part, height)
    }

    /// The random number that a recovery must list to end this node's abstention (ADR 0095).
    pub fn ticket(&self) -> B256 {
        self.context.ticket.get()
    }

    /// The edition's hash function.
    pub fn hash_fn(&self) -> HashFn {
        self.context.suite.hash_fn()
    }

    /// The group's blocks and state, for reading.
    pub fn ledger(&self) -> &Ledger {
        &self.context.ledger
    }

    /// The transactions that wait for a block.
    pub fn pool(&self) -> &Arc<TxPool> {
        &self.context.pool
    }

    /// The rules and limits in force.
    pub fn assembler(&self) -> &Arc<Assembler> {
        &self.context.assembler
    }

    /// The state of the consensus after its last step.
    pub fn consensus(&self) -> Arc<ConsensusStatus> {
        self.context.consensus.load()
    }

    /// The heights that peers have announced, and whether blocks are being fetched.
    pub fn sync(&self) -> Arc<SyncView> {
        self.context.view.load()
    }

    /// Why the group has halted on this node; `None` while it runs.
    pub fn halted(&self) -> Option<&HaltReason> {
        self.context.halt.reason()
    }
}
