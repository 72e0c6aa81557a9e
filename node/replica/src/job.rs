//! The requests that the consensus and sync tasks send to the executor task, and the means to cancel a block's
//! execution.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_consensus::{Candidate, Head, Slot};
use althing_types::{B256, CommitCertificate, NodeId};
use parking_lot::Mutex;

use crate::recovery::{AdoptedRecovery, RecoveryFile};
use crate::sync::SyncedBlock;

/// A request to the executor.
#[derive(Debug)]
pub(crate) enum Job {
    /// Builds a new block from the pool. The executor answers with [`crate::event::DriverEvent::Built`].
    Build {
        slot: Slot,
        parent: Head,
        may_be_empty: bool,
    },
    /// Executes a proposed block. The executor answers with [`crate::event::DriverEvent::Executed`].
    Execute { parent: B256, candidate: Candidate },
    /// Checks the block with this hash, which this node has built for a round that has failed, as a voter would. The
    /// transactions that make it fail are dropped from the pool.
    Check(B256),
    /// Drops the cached execution result of the proposed block with this hash.
    Discard(B256),
    /// The quorum-recovery file has changed.
    Install(RecoveryFile),
    /// Makes the executor build and accept, at the height where this quorum-recovery document restarts the group, only
    /// blocks that record it. It answers with [`crate::event::DriverEvent::Recovering`].
    Recover(AdoptedRecovery),
    /// Writes a block that the consensus has decided to the ledger.
    Commit {
        candidate: Candidate,
        certificate: CommitCertificate,
    },
    /// Verifies and writes blocks fetched from a peer. If any is written, the executor sends
    /// [`crate::event::DriverEvent::Imported`].
    Import { peer: NodeId, blocks: Vec<SyncedBlock> },
    /// Ends the executor. The consensus task sends this as its last job, so every decided block is written first.
    Stop,
}

/// The hash and cancellation flag of the proposed block that is being executed, with which the consensus task can
/// cancel the execution.
#[derive(Debug, Default)]
pub(crate) struct RunningExecution(Mutex<Option<(B256, Arc<AtomicBool>)>>);

impl RunningExecution {
    pub(crate) fn begin(&self, hash: B256) -> Arc<AtomicBool> {
        let cancel = Arc::new(AtomicBool::new(false));
        *self.0.lock() = Some((hash, Arc::clone(&cancel)));
        cancel
    }

    pub(crate) fn end(&self) {
        *self.0.lock() = None;
    }

    /// Cancels the execution of the block with this hash. Does nothing unless that block is being executed now.
    pub(crate) fn cancel(&self, hash: &B256) {
        if let Some((_, cancel)) = self.0.lock().as_ref().filter(|(running, _)| running == hash) {
            cancel.store(true, Ordering::Relaxed);
        }
    }
}
