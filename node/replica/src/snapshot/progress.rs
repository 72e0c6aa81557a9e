//! How far a node is with joining, for the group's other tasks.

use althing_types::Snapshots;
use parking_lot::Mutex;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// This node executes all blocks.
    Off,
    /// It joins from a snapshot as soon as a peer is high enough to have one.
    Looking,
    /// No peer has proved a snapshot, for this reason. If it yields, sync may fetch blocks, and the first ends the search.
    Failing { why: String, yields: bool },
    /// A snapshot is certified, so there is no way back to executing all blocks. The text is the present step.
    Fetching(String),
    /// The new ledger waits for the group to be opened again.
    Done,
}

#[derive(Debug)]
pub(crate) struct Joining {
    snapshots: Snapshots,
    stage: Mutex<Stage>,
    /// Why the headers below the checkpoint have not come.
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

    /// Whether sync must fetch no blocks, if the highest peer is at this height.
    pub(crate) fn holds_sync(&self, highest: u64) -> bool {
        match *self.stage.lock() {
            Stage::Off | Stage::Failing { yields: true, .. } => false,
            Stage::Looking | Stage::Failing { .. } => self.snapshots.newest(highest).is_some(),
            Stage::Fetching(_) | Stage::Done => true,
        }
    }

    /// Why the group serves no clients, as the rest of a sentence that begins with its name.
    pub(crate) fn unreadiness(&self) -> Option<String> {
        match &*self.stage.lock() {
            Stage::Off | Stage::Looking | Stage::Failing { .. } => None,
            Stage::Fetching(step) => Some(format!("joins from a snapshot: {step} (docs/operations/joining.md)")),
            Stage::Done => Some("has joined from a snapshot, and opens its new ledger".to_owned()),
        }
    }

    /// Why the join does not advance. Any peer can cause this, so it only explains an unreadiness that has another reason.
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
