//! Shares the progress of joining from a snapshot with the group's other tasks and with status reports.

use althing_types::Snapshots;
use parking_lot::Mutex;

/// The stage that a node has reached in joining from a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The node is not joining from a snapshot, and obtains its blocks in the normal way.
    Off,
    /// The node is waiting for a peer whose chain is long enough to have a snapshot.
    Looking,
    /// No peer has offered a verifiable snapshot, for the reason `why`. If `yields` is set, sync may fetch blocks
    /// instead, and the first imported block ends the search.
    Failing { why: String, yields: bool },
    /// A certified snapshot has been found and is being downloaded, so the node no longer falls back on executing all
    /// blocks. The text describes the current step.
    Fetching(String),
    /// The ledger built from the snapshot is complete, and takes effect when the group is reopened.
    Done,
}

/// The progress of joining from a snapshot, which the join task updates and other tasks read.
#[derive(Debug)]
pub(crate) struct Joining {
    snapshots: Snapshots,
    stage: Mutex<Stage>,
    /// The reason why the headers below the trusted checkpoint could not be fetched, if the last attempt failed.
    obstacle: Mutex<Option<String>>,
}

impl Joining {
    pub(crate) fn new(may_join: bool, snapshots: Snapshots) -> Self {
        Self {
            snapshots,
            stage: Mutex::new(if may_join { Stage::Looking } else { Stage::Off }),
            obstacle: Mutex::default(),
        }
    }

    /// Returns whether block sync must wait because the node is going to use a snapshot. `highest` is the greatest
    /// known height of the chain.
    pub(crate) fn holds_sync(&self, highest: u64) -> bool {
        match *self.stage.lock() {
            Stage::Off | Stage::Failing { yields: true, .. } => false,
            Stage::Looking | Stage::Failing { .. } => self.snapshots.newest(highest).is_some(),
            Stage::Fetching(_) | Stage::Done => true,
        }
    }

    /// Describes the snapshot download that keeps the group from serving clients, if there is one. The text completes a
    /// sentence that begins with the group's name.
    pub(crate) fn unreadiness(&self) -> Option<String> {
        match &*self.stage.lock() {
            Stage::Off | Stage::Looking | Stage::Failing { .. } => None,
            Stage::Fetching(step) => Some(format!("joins from a snapshot: {step} (docs/guides/history.md)")),
            Stage::Done => Some("has joined from a snapshot, and opens its new ledger".to_owned()),
        }
    }

    /// Returns why the search for a snapshot or for the trusted checkpoint's headers is failing, if it is. Any peer can
    /// cause such a failure, so it is only an explanation and must not by itself make the node unready.
    pub(crate) fn failure(&self) -> Option<String> {
        match &*self.stage.lock() {
            Stage::Failing { why, .. } => Some(why.clone()),
            _ => self.obstacle.lock().clone(),
        }
    }

    pub(crate) fn is_done(&self) -> bool {
        *self.stage.lock() == Stage::Done
    }

    pub(super) fn may_join(&self) -> bool {
        *self.stage.lock() != Stage::Off
    }

    pub(super) fn set(&self, stage: Stage) {
        *self.stage.lock() = stage;
    }

    pub(super) fn set_obstacle(&self, obstacle: Option<String>) {
        *self.obstacle.lock() = obstacle;
    }
}
