//! Holds the state of a group's fork detection, and raises and clears the fork alarm.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use althing_ledger::files::FileSystem;
use althing_replication::throttle::Throttle;
use althing_types::NodeId;
use parking_lot::Mutex;
use tracing::{error, warn};

use super::evidence::EvidenceFolder;
use super::message::Certified;
use super::rules::Decided;
use crate::env::{Inbox, Metrics};

/// The minimum interval, in milliseconds, between two searches for a fork with the same member. If a message is lost,
/// the search starts again after this time.
const COMPARE_PAUSE_MS: u64 = 5_000;

/// The state of a group's fork detection. It has no task of its own: the sync task calls [`tick`](super::tick).
pub(crate) struct Forks {
    pub(super) inbox: Box<dyn Inbox>,
    pub(super) folder: EvidenceFolder,
    pub(super) compared: Mutex<Throttle<NodeId>>,
    /// The lowest height of an unresolved fork, if any.
    alarm: Mutex<Option<u64>>,
    metrics: Arc<dyn Metrics>,
}

impl Forks {
    /// Sets up fork detection, and raises the alarm again if the data folder `path` holds evidence of an unresolved
    /// fork.
    pub(crate) fn open(
        files: Arc<dyn FileSystem>,
        path: PathBuf,
        inbox: Box<dyn Inbox>,
        metrics: Arc<dyn Metrics>,
    ) -> Self {
        let forks = Self {
            inbox,
            folder: EvidenceFolder { files, path },
            compared: Mutex::new(Throttle::new(COMPARE_PAUSE_MS)),
            alarm: Mutex::default(),
            metrics,
        };
        forks.read_folder();
        forks
    }

    /// Returns the height of the group's unresolved fork, if any.
    pub(crate) fn height(&self) -> Option<u64> {
        *self.alarm.lock()
    }

    pub(super) fn read_folder(&self) {
        let unsettled = self.folder.unsettled().unwrap_or_else(|error| {
            warn!(
                "{} cannot be searched for evidence of forks: {error}",
                self.folder.path.display()
            );
            None
        });
        self.set(unsettled);
    }

    fn set(&self, alarm: Option<u64>) {
        *self.alarm.lock() = alarm;
        self.metrics.fork(alarm);
        if let Some(height) = alarm {
            error!(
                alarm = "fork",
                height,
                "the group has forked: two blocks are certified at one height; the evidence is {}; follow docs/guides/quorum-recovery.md",
                self.folder.file(height).display()
            );
        }
    }

    pub(super) fn record(&self, own: &Decided, other: &Certified, peer: &NodeId) -> io::Result<()> {
        let height = own.height();
        let raised = self.height();
        // The alarm moves only downwards, because it must cover every block that may be abandoned.
        if raised.is_some_and(|raised| raised < height) || self.folder.is_settled(height) {
            return Ok(());
        }
        // A full disk must not silence the alarm. The next exchange tries the file again.
        let kept = self.folder.keep(own, other, peer);
        if raised != Some(height) {
            let own = own.block.certificate.block;
            let other = other.certificate.block;
            warn!(peer = %peer.short(), height, %own, %other, "a peer holds a different certified block at the same height");
            self.set(Some(height));
        }
        kept
    }
}
