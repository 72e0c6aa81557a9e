//! The options of a run.

use althing_consensus::Protocol;
use althing_consensus::pbft::PbftProtocol;
use althing_types::genesis::ConsensusKind;

use crate::suite::Crypto;

/// A bug injected to check that the simulator detects it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlantedBug {
    /// The quorum is one too small.
    QuorumTooSmall,
    /// Locks never reach the disk; in Raft, acknowledged blocks.
    LockNotPersisted,
    /// Every signature is accepted.
    SignatureUnchecked,
    /// Proposals of abandoned views get a vote.
    StaleView,
    /// Every proposal of the current view gets a vote, also a second one.
    SecondProposal,
    /// A new view needs no justification.
    UnjustifiedView,
    /// The body of a block is not compared with its header.
    BodyUnchecked,
    /// In Raft, every candidate gets a vote.
    SecondVoteInTerm,
}

impl PlantedBug {
    pub const ALL: [Self; 8] = [
        Self::QuorumTooSmall,
        Self::LockNotPersisted,
        Self::SignatureUnchecked,
        Self::StaleView,
        Self::SecondProposal,
        Self::UnjustifiedView,
        Self::BodyUnchecked,
        Self::SecondVoteInTerm,
    ];

    /// Whether it has an effect in this protocol. Most alter PBFT's messages or need a liar, and Raft has neither.
    pub fn fits(self, kind: ConsensusKind) -> bool {
        self == Self::LockNotPersisted || (self == Self::SecondVoteInTerm) == (kind == ConsensusKind::Raft)
    }
}

/// Selects rules that once caused a fork or a stall, which the simulator then uses in place of the node's own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OldRules {
    /// A sealer without its vote log derives the end of its abstention from the heights that a quorum, itself included, reports.
    pub trusts_heights: bool,
    /// A sealer looks for its own signature in imported blocks only.
    pub ignores_relayed_signatures: bool,
    /// A sealer of a new group takes up work before a quorum can vote.
    pub begins_alone: bool,
    /// An answer includes the block that overfills it.
    pub overfills_answers: bool,
    /// A round timer that lost its reason begins anew with the next.
    pub restarts_round_timer: bool,
    /// A sealer votes without comparing its store with the marks of its peers.
    pub trusts_store: bool,
    /// A sealer votes above its ledger, also where its vote log has dropped the votes.
    pub trusts_ledger: bool,
}

#[derive(Clone, Debug)]
pub struct Options {
    /// A protocol of the crash model gets lost disks in place of Byzantine behaviours.
    pub protocol: &'static dyn Protocol,

    /// The suite and the keys.
    pub crypto: Crypto,
    pub planted: Option<PlantedBug>,
    /// Faulty rules that replace the node's own.
    pub old_rules: OldRules,
    /// Whether to keep the trace's lines.
    pub trace: bool,
    /// How far the wall clock of one identity is off, in milliseconds, while no other one has a fault.
    pub clock_off_ms: Option<i64>,
    /// Whether every node has a store, so that each start is a takeover.
    pub has_stores: bool,
}

impl Options {
    /// The fast toy suite, without an injected bug or trace lines.
    pub fn toy() -> Self {
        Self {
            protocol: &PbftProtocol,
            crypto: Crypto::toy(),
            planted: None,
            old_rules: OldRules::default(),
            trace: false,
            clock_off_ms: None,
            has_stores: false,
        }
    }
}
