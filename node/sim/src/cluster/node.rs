//! A simulated machine, and the process that runs on it.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use althing_consensus::Slot;
use althing_ledger::Engines;
use althing_ledger::store::Maintenance;
use althing_replica::task::{Task, TaskKind};
use althing_replica::{RecoveryFile, Replica};
use althing_types::B256;
use althing_types::CheckpointFile;

use crate::byzantine::Misconduct;
use crate::byzantine::falsifier::Falsifier;
use crate::env::database::Database;
use crate::env::disk::Disk;
use crate::env::host::SimulatedHost;
use crate::env::hsm::Hsm;
use crate::invariants::history::Decided;

/// A machine with one node key. Its number is that of its identity, except for the second of two twins.
pub(crate) struct Node {
    pub(crate) identity: usize,
    pub(crate) disk: Disk,
    /// The node's key.
    pub(crate) hsm: Arc<Hsm>,
    /// `None` while the node is down.
    pub(crate) process: Option<Process>,
    pub(crate) starts: u32,
    /// How far its wall clock is ahead, apart from a jump of all clocks.
    pub(crate) clock_offset_ms: i64,
    /// Whether it has the program that supports the next protocol version.
    pub(crate) is_upgraded: bool,
    pub(crate) recovery_file: RecoveryFile,
    pub(crate) checkpoint_file: Option<CheckpointFile>,
    /// It is used only if the node's settings have a connection.
    pub(crate) database: Arc<Database>,
    /// A second machine that has claimed the database. Its process has not taken a step yet.
    pub(crate) successor: Option<(Disk, Process)>,
    /// The copy to which a fault will return it.
    pub(crate) old_copy: Option<OldCopy>,
    /// The backup that its settings name, if any: the node that wrote it, and a copy of that node's disk.
    pub(crate) backup: Option<(usize, Disk)>,
    /// The behaviour of a Byzantine node.
    pub(crate) misconduct: Option<Misconduct>,
    /// Its way of sending false data. It may be honest otherwise.
    pub(crate) falsifier: Option<Falsifier>,
    pub(crate) record: NodeRecord,
}

/// What the simulator has observed of a node, or done to it. The node itself knows nothing of this.
#[derive(Clone, Default)]
pub(crate) struct NodeRecord {
    /// The newest block on its disk; `None` without a ledger.
    pub(crate) head: Option<Rc<Decided>>,
    /// The oldest block on its disk.
    pub(crate) oldest: u64,
    /// The greatest height that it has ever had.
    pub(crate) highest: u64,
    /// The height of the last block that it has acknowledged in Raft while its clock was far ahead.
    pub(crate) future_block: Option<u64>,
    /// An upper bound on the heights of the votes that it has lost; 0 if it has lost none.
    pub(crate) lost_votes_through: u64,
    /// The latest round in which it has sent a vote with its present vote log.
    pub(crate) last_vote: Option<Slot>,
    /// When it last lost its ledger.
    pub(crate) lost_ledger_ms: Option<u64>,
    /// The height of the longest ledger that the node has lost.
    pub(crate) lost_height: u64,
    /// Whether a loss since the last healing gives it a reason to abstain.
    pub(crate) is_recovering: bool,
    /// Whether it has been able to vote at the end of a healing.
    pub(crate) was_ready: bool,
    pub(crate) has_corrupt_vote_log: bool,
    /// Whether its ledger is of a false chain: its own, or one from a backup that ends below its checkpoint.
    pub(crate) has_false_chain: bool,
    /// Whether it has refused its own ledger or database at its last start or since.
    pub(crate) is_refused: bool,
    /// The digests of the recoveries that its administrator has ever vouched for.
    pub(crate) vouched: BTreeSet<B256>,
    /// The heights of the recoveries under which it has voted with its present vote log.
    pub(crate) adopted: BTreeSet<u64>,
}

/// The data of a node at an earlier time.
#[derive(Debug)]
pub struct OldCopy {
    pub(crate) disk: Disk,
    pub(crate) database: Database,
    pub(crate) height: u64,
    /// The highest block that the node had ever had. It is above `height` while the node replaces a lost ledger.
    pub(crate) reached_height: u64,
}

pub(crate) struct Process {
    pub(crate) maintenance: Option<Maintenance>,
    pub(crate) replica: Replica,
    pub(crate) host: Arc<SimulatedHost>,
    pub(crate) engines: Engines,
    pub(crate) tasks: [TaskSlot; TaskKind::ALL.len()],
    pub(crate) is_halted: bool,
}

#[derive(Default)]
pub(crate) struct TaskSlot {
    pub(crate) task: Option<Box<dyn Task>>,
    /// The time of its next poll.
    pub(crate) due_ms: Option<u64>,
    /// The time before which it is not scheduled.
    pub(crate) stalled_until_ms: u64,
}

impl Node {
    pub(crate) fn new(identity: usize, disk: Disk, hsm: Arc<Hsm>) -> Self {
        Self {
            identity,
            disk,
            hsm,
            process: None,
            starts: 0,
            clock_offset_ms: 0,
            is_upgraded: false,
            recovery_file: RecoveryFile::None,
            checkpoint_file: None,
            database: Arc::default(),
            successor: None,
            old_copy: None,
            backup: None,
            misconduct: None,
            falsifier: None,
            record: NodeRecord::default(),
        }
    }

    pub(crate) fn copy(&self) -> OldCopy {
        OldCopy {
            disk: self.disk.copy(),
            database: self.database.copy(),
            height: self.height(),
            reached_height: self.height().max(self.record.lost_height),
        }
    }

    pub(crate) fn replica(&self) -> Option<&Replica> {
        self.process.as_ref().map(|process| &process.replica)
    }

    pub(crate) const fn is_honest(&self) -> bool {
        self.misconduct.is_none()
    }

    pub(crate) const fn is_fuzzer(&self) -> bool {
        matches!(self.misconduct, Some(Misconduct::Random(_)))
    }

    pub(crate) fn height(&self) -> u64 {
        self.record.head.as_ref().map_or(0, |head| head.height())
    }

    /// Whether its ledger has a block above the genesis block.
    pub(crate) fn has_blocks(&self) -> bool {
        let head = self.record.head.as_ref();
        head.is_some_and(|head| head.block.section.genesis.is_none())
    }

    /// Whether it runs and may not vote on the block of this height.
    pub(crate) fn abstains_at(&self, height: u64) -> bool {
        self.replica()
            .is_some_and(|replica| replica.consensus().abstaining_through >= Some(height))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // A task that was never started refers to the host that holds it. It is dropped outside the lock, because that emits effects.
        let effects = std::mem::take(&mut self.host.state.lock().effects);
        drop(effects);
    }
}
