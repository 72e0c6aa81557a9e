//! Why a call is refused, with FISCO's code where FISCO has one.

use althing_types::{Address, B256, NodeId};

/// Why a call left everything as it was.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GovernanceRefusal {
    /// The caller has no seat in a group that has a committee.
    #[error("{0} has no seat in the committee of this group")]
    NoSeat(Address),
    /// The number is not the next one of its subject.
    #[error("change {found} of this subject is not the next one: {next} is; an older one is a stale manifest")]
    Number {
        /// The number in the ballot.
        found: u64,
        /// The subject's next number.
        next: u64,
    },
    /// Nothing would change.
    #[error("the subject already has this value")]
    NoChange,
    /// No sealer would remain.
    #[error("the last sealer cannot be removed")]
    LastSealer,
    /// There is no committee that could be changed.
    #[error("this group was made without a committee, and none can be added after genesis")]
    NoCommittee,
    /// No seat would remain.
    #[error("the last seat cannot be removed")]
    LastSeat,
    /// The value is out of its range.
    #[error("{what} is {found}, accepted is {accepted}")]
    Range {
        /// The name of the value.
        what: &'static str,
        found: u64,
        /// A description of the valid values.
        accepted: &'static str,
    },
    /// A system configuration key that does not exist, or a value it does not take.
    #[error("{key} = {value:?} is no system configuration; accepted is {accepted}")]
    Config {
        key: String,
        value: String,
        /// A description of the valid values.
        accepted: &'static str,
    },
    /// There is no such vote, change or lease.
    #[error("there is no such {0}")]
    Unknown(&'static str),
    /// The call names a vote or lease that was replaced since (ADR 0027).
    #[error("the {what} has changed since it was read: the call names block {seen}, the chain has block {found}")]
    VersionMismatch {
        /// The kind of record that changed.
        what: &'static str,
        /// The block that was named.
        seen: u64,
        /// The block that it is of; 0 where there is none.
        found: u64,
    },
    /// It was decided before something that makes it void.
    #[error("the vote is based on block {seen}, but {what} in block {height}; vote again on the newest block")]
    StaleVote {
        /// The newest block that was known when it was decided.
        seen: u64,
        /// The block since.
        height: u64,
        /// The event in that block that voids the vote.
        what: &'static str,
    },
    /// The vote is older than the records that could show it to be stale.
    #[error(
        "the vote is based on block {seen}, more than {accepted} blocks before block {height}; vote again on the newest block"
    )]
    VoteTooOld {
        /// The newest block that was known when it was decided.
        seen: u64,
        /// The block that is made.
        height: u64,
        /// How many before it.
        accepted: u64,
    },
    /// A limit is reached.
    #[error("there are {found} {what}, at most {accepted} are accepted")]
    Full {
        /// The kind of item counted.
        what: &'static str,
        /// How much there is.
        found: usize,
        /// How much there may be.
        accepted: usize,
    },
    /// A proof about a block that is too old, or not there yet.
    #[error("the proof is about block {found}; accepted are the {accepted} blocks before {height}")]
    ProofHeight {
        /// Its block.
        found: u64,
        /// The block that is made.
        height: u64,
        /// How many before it.
        accepted: u64,
    },
    /// A proof or a lease for a free node.
    #[error("node {} is neither sealer nor observer of this group", .0.short())]
    NotAMember(NodeId),
    /// Another node is disturbed, or waits to be.
    #[error("node {} has the lease until {until_ms}", node.short())]
    LeaseHeld {
        node: NodeId,
        /// Until when at most, milliseconds since 1970.
        until_ms: u64,
    },
    /// A lease cannot get longer while others are in line.
    #[error("another account waits for the lease, so it cannot be extended; return it and ask again")]
    LeaseAwaited,
    /// The lease would block an approved change.
    #[error("an approved change of the sealers needs node {} and goes first; a seat resumes a deferred one with advance", .0.short())]
    NodeNeeded(NodeId),
    /// The group stands still without the node, and no pause is announced.
    #[error("the group tolerates no fault: without node {} it stands still, which only an announced pause allows", .0.short())]
    PauseRequired(NodeId),
    /// An account with a seat cannot be an operator.
    #[error("{0} has a seat in the committee and cannot be an operator")]
    SeatCannotBeOperator(Address),
    /// An operator cannot be given a seat.
    #[error("{0} is an operator; revoke that before giving it a seat")]
    OperatorCannotHaveSeat(Address),
    /// An account with a seat cannot be frozen.
    #[error("{0} has a seat in the committee and cannot be frozen; remove its seat first")]
    SeatCannotBeFrozen(Address),
    /// A frozen account cannot be given a seat.
    #[error("{0} is frozen; unfreeze it before giving it a seat")]
    FrozenCannotHaveSeat(Address),
    /// A recovery that does nothing.
    #[error(transparent)]
    Recovery(#[from] RecoveryRefusal),
}

impl GovernanceRefusal {
    /// FISCO's code for it (FISCO BCOS 2.x, `PrecompiledCodes`); -50000 where it has none.
    pub const fn code(&self) -> i32 {
        match self {
            Self::NoSeat(_) | Self::NoCommittee => -50_000,
            Self::LastSealer => -51_101,
            Self::Config { .. } => -51_300,
            Self::LastSeat => -52_001,
            Self::Range { .. } => -52_003,
            Self::OperatorCannotHaveSeat(_) => -52_004,
            Self::SeatCannotBeOperator(_) => -52_005,
            Self::FrozenCannotHaveSeat(_) => -52_011,
            Self::NoChange => -52_012,
            Self::Number { .. }
            | Self::Unknown(_)
            | Self::VersionMismatch { .. }
            | Self::StaleVote { .. }
            | Self::VoteTooOld { .. }
            | Self::Full { .. }
            | Self::ProofHeight { .. }
            | Self::NotAMember(_)
            | Self::LeaseHeld { .. }
            | Self::LeaseAwaited
            | Self::NodeNeeded(_)
            | Self::PauseRequired(_)
            | Self::SeatCannotBeFrozen(_)
            | Self::Recovery(_) => -50_000,
        }
    }
}

/// Why a recovery does nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryRefusal {
    /// Not the first call of a block.
    #[error("a recovery counts only as the first transaction of a block, called directly")]
    NotFirstCall,
    /// Not the document it should be.
    #[error("{0}")]
    Document(String),
    /// Of another ledger.
    #[error("it is for the ledger of genesis hash {found}; this one's is {accepted}")]
    Genesis {
        /// The hash in the recovery.
        found: B256,
        /// The hash in this ledger.
        accepted: B256,
    },
    /// For another place in the chain.
    #[error("it goes on from block {found_height} {found}; here that is block {height} {hash}")]
    Block {
        /// The height it names.
        found_height: u64,
        /// The hash it names.
        found: B256,
        /// The newest block.
        height: u64,
        hash: B256,
    },
    /// Its list of earlier recoveries is not the chain's.
    #[error("its section [earlier] differs from the recoveries on this chain; create it again with althing recover")]
    Earlier,
    /// The group has no committee to sign a recovery.
    #[error("this group was made without a committee, so no account can sign a recovery; rebuild it from its data")]
    NoCommittee,
    /// A new sealer that does not follow the group.
    #[error("it names node {}, which is neither sealer nor observer of this group", .0.short())]
    NotAMember(NodeId),
    /// A signature that no account can have made.
    #[error("signature {0} of the recovery is invalid")]
    Signature(usize),
    /// Too few signed.
    #[error("seats of weight {found} signed it, {needed} are needed")]
    Weight {
        /// The weight of those who did.
        found: u64,
        /// The weight it takes.
        needed: u64,
    },
}
