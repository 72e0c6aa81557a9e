//! Requests to the executor, and their cancellation.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_consensus::{Candidate, Head, Slot};
use althing_types::{B256, CommitCertificate, NodeId};
use parking_lot::Mutex;

use super::recovery::{AdoptedRecovery, RecoveryFile};
use crate::group::sync::SyncedBlock;

/// A request to the executor.
#[derive(Debug)]
pub(crate) enum Job {
    /// Make a block; answered by [`super::DriverEvent::Built`].
    Build {
        slot: Slot,
        parent: Head,
        may_be_empty: bool,
    },
    /// Execute a candidate; answered by [`super::DriverEvent::Executed`].
    Execute { parent: B256, candidate: Candidate },
    /// Drop a candidate's execution result.
    Discard(B256),
    /// The recovery file has changed.
    Install(RecoveryFile),
    /// Build and accept only blocks that carry this recovery, at its height; answered by [`super::DriverEvent::Recovering`].
    Recover(AdoptedRecovery),
    /// Write a decided block.
    Commit {
        candidate: Candidate,
        certificate: CommitCertificate,
    },
    /// Verify and write blocks a peer sent; answered by [`super::DriverEvent::Imported`].
    Import { peer: NodeId, blocks: Vec<SyncedBlock> },
    /// The node stops. Sent after the threads that send jobs have ended, so that every decided block is written.
    Stop,
}

/// Lets the consensus thread cancel the current execution.
#[derive(Debug, Default)]
pub(super) struct RunningExecution(Mutex<Option<(B256, Arc<AtomicBool>)>>);

impl RunningExecution {
    pub(super) fn begin(&self, hash: B256) -> Arc<AtomicBool> {
        let cancel = Arc::new(AtomicBool::new(false));
        *self.0.lock() = Some((hash, Arc::clone(&cancel)));
        cancel
    }

    pub(super) fn end(&self) {
        *self.0.lock() = None;
    }

    /// Has no effect unless this candidate is being executed.
    pub(super) fn cancel(&self, hash: &B256) {
        if let Some((_, cancel)) = self.0.lock().as_ref().filter(|(running, _)| running == hash) {
            cancel.store(true, Ordering::Relaxed);
        }
    }
}
