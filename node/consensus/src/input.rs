//! The events that the host (the node or the simulator) passes to a consensus state machine.

use alloy_primitives::B256;
use althing_types::{CommitCertificate, NodeId, SealerSet};

use crate::{Candidate, Record, RecoveredHeight, Verified};

/// The current time, which the host reads just before each call of `Consensus::step`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// Milliseconds of a clock that never goes back, from any origin. Timers and intervals are measured by it.
    pub monotonic_ms: u64,
    /// Milliseconds since 1970 by the wall clock. Only a proposal's time is compared with it.
    pub unix_ms: u64,
}

/// The last block of the ledger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Head {
    pub height: u64,
    pub hash: B256,
    /// The block's time in milliseconds since 1970.
    pub unix_ms: u64,
}

/// Identifies a round: one leader's attempt to decide the block of a height.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot {
    /// The height being decided.
    pub height: u64,
    /// The number of the round: PBFT's view, which starts from 0 at each height, or Raft's term.
    pub view: u64,
}

/// Identifies one [`crate::Output::Persist`]. Ids ascend, and restart with each [`Start`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PersistId(pub u64);

/// The timers that the host runs for the state machine. Each has at most one deadline; setting it again replaces that
/// deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The current round lasted too long; in Raft, leader or followers were silent for too long.
    Round,
    /// The leader may build a block: the minimum block interval has passed, or Aura's time slot has begun.
    Seal,
    /// It is time to resend PBFT's messages of a view above 0, or to send the heartbeat of a Raft leader.
    Resend,
    /// Peers appear to be at a higher height: time to fetch the missing blocks.
    Behind,
    /// The node's key has failed to sign: time to try again.
    Sign,
}

/// A reason to build a block or to run the round timer. The node reports with `Input::Work` when each begins or ceases
/// to apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WorkReason {
    /// The pool holds an executable transaction: this node builds a block when it leads. The host must repeat it (`on: true`) for new
    /// transactions, because only that triggers another build after an [`Input::Built`] without a candidate.
    Pool,
    /// The pool has enough transactions to fill a block, and the last block was at least half full. The leader then
    /// skips the minimum block interval.
    Full,
    /// The group has been idle for its heartbeat interval, so a block is due: the leader builds one even without
    /// transactions, and the round timer runs.
    Heartbeat,
    /// The transaction with this hash was forwarded to the current leader and is still pending, so PBFT runs the round
    /// timer to detect a failed leader.
    ///
    /// A transaction that no leader includes must not cause view changes for ever. It therefore stops keeping the timer
    /// running once three heights have timed out on this node and then been decided without it. These counts are reset
    /// when any tracked transaction is reported as no longer pending (`on: false`), because the pool is then making
    /// progress.
    ///
    /// The node reports only the few transactions that a leader would take first; those beyond
    /// [`crate::pbft::WAITING_MAX`] are ignored.
    Waiting(B256),
}

/// The result of executing a candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The execution result matches the block's header.
    Valid {
        /// The sealers of the next height.
        next_sealers: SealerSet,
    },
    /// Execution failed, or its result differs from the header.
    Invalid {
        /// A description of the mismatch, for logs.
        reason: String,
    },
}

/// A block that this node built as leader. Building executes the block, so it needs no separate execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BuiltBlock {
    pub candidate: Candidate,
    /// The sealers of the height after this block.
    pub next_sealers: SealerSet,
}

/// The ledger position and vote log from which a consensus state machine starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    /// The last block of the ledger.
    pub head: Head,
    /// The view (or Raft term) in which the head block was committed; 0 for block 0.
    pub head_view: u64,
    /// The sealers of `head.height + 1`.
    pub sealers: SealerSet,
    /// Every record of the vote log above `head.height`, in the order written. Lower ones may be given and are ignored.
    /// Of the records with the pseudo-height [`Record::LASTING`], a repeated `Start` has only the newest.
    pub log: Vec<Record>,
    /// The last height at which the node must not vote, because it may have lost the records of earlier votes.
    ///
    /// It is set when the vote log is absent, outdated or ahead of the ledger, and block sync determines the value. It
    /// is 0 in a new group, and `u64::MAX` until a second `Start` supplies the height.
    ///
    /// The state machine writes the value to the log, so later starts pass `None`. A log without such a record
    /// (`Record::Abstain`), or whose last one is `u64::MAX`, counts as absent.
    pub abstain_through: Option<u64>,
    /// The last recovery from quorum loss up to the starting height, which determines the signing domain.
    pub recovered: Option<RecoveredHeight>,
}

impl Start {
    /// Returns the signed records of the vote log that must be restored. It leaves out the heights at which the node
    /// must not vote because it may have lost votes. Records there are not needed, and may have been signed for an
    /// abandoned branch of the chain.
    ///
    /// It also leaves out the votes under a recovery that the ledger has not reached. They have that recovery's sealers and
    /// signing domain, which this start does not know. The host makes the node abstain at their heights.
    pub(crate) fn votes(&self) -> Vec<Record> {
        let through = self.abstain_through.or_else(|| Record::abstention(&self.log));
        let through = through.filter(|through| *through != u64::MAX).unwrap_or(0);
        let mut votes = Record::in_force(self.log.clone());
        votes.retain(|record| record.height() > through);
        let mut bases = Record::recovery_bases(&self.log).into_iter();
        if let Some(base) = bases.find(|base| *base > self.head.height) {
            votes.retain(|record| record.height() <= base || record.height() == Record::LASTING);
        }
        votes
    }
}

/// An event that the host passes to a consensus state machine.
#[derive(Clone, Debug)]
pub enum Input {
    /// Initialises the state machine, and must be the first input. Repeating it resets the state, so the host must
    /// report the connected peers again.
    Start(Start),
    /// A peer's message whose signatures have been verified.
    Message(Verified),
    /// The vote log record with this id, and every record before it, is now durable.
    Persisted(PersistId),
    /// The answer to [`crate::Output::Build`]. `built` is `None` if there was nothing to put into a block.
    Built {
        /// The height and view for which the block was requested.
        slot: Slot,
        built: Option<BuiltBlock>,
    },
    /// The answer to [`crate::Output::Execute`].
    Executed {
        /// The candidate's hash.
        hash: B256,
        outcome: Outcome,
    },
    /// Sync wrote a certified block to the ledger. Heights may be skipped when several were written.
    Imported {
        head: Head,
        /// The commit certificate of the imported block, already verified.
        certificate: CommitCertificate,
        /// The sealers the certificate was verified against.
        sealers: SealerSet,
        /// The sealers of the height after the imported block.
        next_sealers: SealerSet,
        /// The last recovery from quorum loss at or below the imported block, which determines the signing domain of
        /// its certificate.
        recovery: Option<RecoveredHeight>,
    },
    /// A reason to produce a block, such as pending transactions, has begun or ceased to apply.
    Work {
        reason: WorkReason,
        /// Whether the reason applies now.
        on: bool,
    },
    /// A peer of this group was connected or lost.
    Peer { id: NodeId, up: bool },
    /// The group has changed its timeout. A running round timer restarts with the new value.
    Timeout { timeout_ms: u64 },
    /// A timer expired. Stale wake-ups are harmless.
    Wake(Timer),
}
