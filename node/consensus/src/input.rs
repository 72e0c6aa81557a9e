//! Inputs from the shell to a consensus.

use alloy_primitives::B256;
use althing_types::{CommitCertificate, NodeId, SealerSet};

use crate::{Candidate, Record, RecoveredHeight, Verified};

/// The time of a step, read by the shell just before it.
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

/// A round: one leader's turn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot {
    /// The height being decided.
    pub height: u64,
    /// The number of the turn: PBFT's view inside the height, from 0, or Raft's term.
    pub view: u64,
}

/// Identifies one [`crate::Output::Persist`]. Ids ascend, and restart with each [`Start`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PersistId(pub u64);

/// Each timer has at most one deadline; setting it again replaces that deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The current round lasted too long; in Raft, leader or followers were silent for too long.
    Round,
    /// The pause after the parent's proposal is over, a block may be built.
    Seal,
    /// Time to repeat messages: those of a later view, or a leader's sign of life.
    Resend,
    /// Peers appear to be at a higher height: time to fetch the missing blocks.
    Behind,
}

/// A reason to build a block or to run the round timer. The shell turns reasons on and off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WorkReason {
    /// The pool holds an executable transaction: this node builds a block when it leads. The shell must repeat it (`on: true`) for new
    /// transactions, because only that triggers another build after an [`Input::Built`] without a candidate.
    Pool,
    /// The pool can fill a block by count, and the last block was at least half full: the pause after the parent's proposal is skipped.
    Full,
    /// The group's heartbeat is due: the leader builds a block even without transactions, and the round timer runs.
    Heartbeat,
    /// This transaction was forwarded to the current leader and is still pending, which runs the round timer. It stops counting after three
    /// heights that had a local round timeout and were decided without it, until any waiting transaction is turned off. The shell reports
    /// the few transactions that a leader would take first; those beyond [`crate::pbft::WAITING_MAX`] are ignored.
    Waiting(B256),
}

/// The result of executing a candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The result matches the header.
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

/// A block this node built, and so has executed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BuiltBlock {
    pub candidate: Candidate,
    /// The sealers of the height after it.
    pub next_sealers: SealerSet,
}

/// The initial state of a consensus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    /// The last block of the ledger.
    pub head: Head,
    /// The view of its certificate; 0 for block 0.
    pub head_view: u64,
    /// The sealers of `head.height + 1`.
    pub sealers: SealerSet,
    /// Every record of the vote log above `head.height`, in the order written. Lower ones may be given and are ignored.
    /// A second `Start` has only the newest record of the height [`Record::LASTING`].
    pub log: Vec<Record>,
    /// Set when the vote log is absent, outdated or ahead of the ledger: no vote is sent up to this height. Block sync
    /// determines it. It is 0 if the group has not begun, and `u64::MAX` until a second `Start` supplies the height.
    ///
    /// The consensus writes the value to the log, so later starts pass `None`. A log without an abstention record, or whose last one is
    /// `u64::MAX`, counts as absent.
    pub abstain_through: Option<u64>,
    /// The last recovery up to the starting height, which determines the signing domain.
    pub recovered: Option<RecoveredHeight>,
}

impl Start {
    /// The signed records to restore. An abstention stands for those of its heights, which may be of another signing domain.
    pub(crate) fn votes(&self) -> Vec<Record> {
        let through = self.abstain_through.or_else(|| Record::abstention(&self.log));
        let through = through.filter(|through| *through != u64::MAX).unwrap_or(0);
        let mut votes = Record::in_force(self.log.clone());
        votes.retain(|record| record.height() > through);
        votes
    }
}

/// An event that the shell passes to a consensus.
#[derive(Clone, Debug)]
pub enum Input {
    /// The first input. Repeating it resets the state, so the shell must report the connected peers again.
    Start(Start),
    /// A message with valid signatures.
    Message(Verified),
    /// The record of this id, and every record before it, is on the disk.
    Persisted(PersistId),
    /// The answer to [`crate::Output::Build`]. Without a candidate there was nothing to do.
    Built {
        /// The slot of the request.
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
        /// The certificate it was accepted by, already verified.
        certificate: CommitCertificate,
        /// The sealers the certificate was verified against.
        sealers: SealerSet,
        /// The sealers of the height after it.
        next_sealers: SealerSet,
        /// The last recovery up to the block, which was certified under it.
        recovery: Option<RecoveredHeight>,
    },
    /// A work reason was turned on or off.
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
