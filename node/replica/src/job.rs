//! Requests to the executor, and their cancellation.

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
    /// Make a block; answered by [`crate::event::DriverEvent::Built`].
    Build {
        slot: Slot,
        parent: Head,
        may_be_empty: bool,
    },
    /// Execute a candidate; answered by [`crate::event::DriverEvent::Executed`].
    Execute { parent: B256, candidate: Candidate },
    /// Drop a candidate's execution result.
    Discard(B256),
    /// The recovery file has changed.
    Install(RecoveryFile),
    /// Build and accept only blocks that carry this recovery, at its height; answered by [`crate::event::DriverEvent::Recovering`].
    Recover(AdoptedRecovery),
    /// Write a decided block.
    Commit {
        candidate: Candidate,
        certificate: CommitCertificate,
    },
    /// Verify and write blocks a peer sent; answered by [`crate::event::DriverEvent::Imported`].
    Import { peer: NodeId, blocks: Vec<SyncedBlock> },
    /// The consensus task has ended. This is its last job, so every decided block is written first.
    Stop,
}

/// Lets the consensus task cancel the current execution.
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

    /// Has no effect unless this candidate is being executed.
    pub(crate) fn cancel(&self, hash: &B256) {
        if let Some((_, cancel)) = self.0.lock().as_ref().filter(|(running, _)| running == hash) {
            cancel.store(true, Ordering::Relaxed);
        }
    }
}
