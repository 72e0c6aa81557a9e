//! The errors of governance calls, and the FISCO error codes that correspond to them.

use althing_types::extension::ExtensionError;
use althing_types::{Address, B256, NodeId};

use crate::Proposal;

/// The reason why a governance call was refused. A refused call has no effect.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GovernanceRefusal {
    /// The group has a governance committee, and the caller is not on it.
    #[error("{0} has no seat in the committee of this group")]
    NoSeat(Address),
    /// One change of a proposal with several was refused, and with it the whole proposal.
    #[error("change {} of the proposal: {refusal}", index + 1)]
    InChange {
        /// The index of the change in [`Proposal::changes`].
        index: usize,
        refusal: Box<Self>,
    },
    /// A change's sequence number is not that of its subject's next change.
    #[error("the change has the number {found}, but the next change of its subject must have the number {next}")]
    Number {
        /// The sequence number in the proposal.
        found: u64,
        /// The sequence number that the vote subject's next change must have.
        next: u64,
    },
    /// The subject (the node, account or setting voted on) already has the requested value, or a change to it is
    /// already approved.
    #[error("the subject already has this value")]
    NoChange,
    /// The change would remove the group's last sealer.
    #[error("the last sealer cannot be removed")]
    LastSealer,
    /// The change requires a committee, and the group was created without one.
    #[error("this group was made without a committee, and none can be added after genesis")]
    NoCommittee,
    /// The change would remove the committee's last seat.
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
    /// There is no such vote, change or node-restart lease.
    #[error("there is no such {0}")]
    Unknown(&'static str),
    /// The call refers to a vote, or a lease to take a node down, by the height at which it was recorded, but that
    /// record has since been replaced or removed (ADR 0030).
    #[error("the {what} has changed since it was read: the call names block {seen}, the chain has block {found}")]
    VersionMismatch {
        /// The kind of record that changed.
        what: &'static str,
        /// The height at which the caller assumed the vote or node-restart lease was recorded.
        seen: u64,
        /// The height at which the current vote or node-restart lease was recorded; 0 if there is none.
        found: u64,
    },
    /// The vote was signed before a later event that invalidates it, such as the account's withdrawal or a committee
    /// change.
    #[error("the vote is based on block {seen}, but {what} in block {height}; vote again on the newest block")]
    StaleVote {
        /// The newest block height that the voter knew when it signed.
        seen: u64,
        /// The height of the later block that invalidated the vote.
        height: u64,
        /// A description of the event that invalidated the vote.
        what: &'static str,
    },
    /// The vote was signed too many blocks ago for the chain to check that it is not a replay.
    #[error(
        "the vote is based on block {seen}, more than {accepted} blocks before block {height}; vote again on the newest block"
    )]
    VoteTooOld {
        /// The newest block height that the voter knew when it signed.
        seen: u64,
        /// The height of the block being executed.
        height: u64,
        /// The maximum age of a vote when it arrives, in blocks.
        accepted: u64,
    },
    /// The call names a block by a height and a hash that this chain does not have.
    #[error("the call names a block {0} that this chain does not have; sign it again on the newest block")]
    UnknownBlock(u64),
    /// The block with this height, which the call names, stopped being the newest one too long ago.
    #[error("the call is based on block {0}, and has expired; sign it again on the newest block")]
    CallExpired(u64),
    /// The account has voided its earlier calls after this one was signed.
    #[error("the call is based on block {seen}, but this account voided its calls in block {height}; sign it again")]
    Voided {
        /// The newest block height that the signer knew.
        seen: u64,
        /// The height of the block in which the account voided its calls.
        height: u64,
    },
    /// The call would exceed a limit on the size of the governance state.
    #[error("that would make {found} {what}, but the limit is {accepted}")]
    Full {
        /// The kind of item counted.
        what: &'static str,
        /// The number of items that there would be after the call.
        found: usize,
        /// The maximum number of such items.
        accepted: usize,
    },
    /// A liveness attestation names a block that is too old or does not exist yet.
    #[error("the liveness attestation is about block {found}; accepted are the {accepted} blocks before {height}")]
    ProofHeight {
        /// The height of the block that the liveness attestation names.
        found: u64,
        /// The height of the block being executed.
        height: u64,
        /// The maximum age of the attested block, in blocks.
        accepted: u64,
    },
    /// A liveness attestation or a node-restart lease request names a node that is not a member of the group.
    #[error("node {} is neither sealer nor observer of this group", .0.short())]
    NotAMember(NodeId),
    /// The group's only node-restart lease is already requested or granted, for another node or to another account.
    #[error("node {} has the lease until {until_ms}", node.short())]
    LeaseHeld {
        node: NodeId,
        /// When the existing node-restart lease expires, in milliseconds since 1970.
        until_ms: u64,
    },
    /// The node-restart lease cannot be extended while other accounts are queued for it.
    #[error("another account waits for the lease, so it cannot be extended; return it and ask again")]
    LeaseAwaited,
    /// Taking this node down would block an approved role change, so the lease to do so is refused.
    #[error("an approved change of the sealers needs node {} and goes first; a seat resumes a deferred one with advance", .0.short())]
    NodeNeeded(NodeId),
    /// The group would stall without this node, and the node-restart lease request does not accept that by setting
    /// `pause`.
    #[error("the group tolerates no fault: without node {} it is stalled, which only an announced pause allows", .0.short())]
    PauseRequired(NodeId),
    /// A committee member cannot also be an operator account (a permitted contract deployer).
    #[error("{0} has a seat in the committee and cannot be an operator")]
    SeatCannotBeOperator(Address),
    /// An operator account (a permitted contract deployer) cannot join the governance committee.
    #[error("{0} is an operator; revoke that before giving it a seat")]
    OperatorCannotHaveSeat(Address),
    /// An account on the governance committee cannot be frozen.
    #[error("{0} has a seat in the committee and cannot be frozen; remove its seat first")]
    SeatCannotBeFrozen(Address),
    /// A frozen account cannot join the governance committee.
    #[error("{0} is frozen; unfreeze it before giving it a seat")]
    FrozenCannotHaveSeat(Address),
    /// An account with a contract's code cannot join the governance committee, because it cannot send transactions.
    #[error("{0} has a contract's code, so it could never vote; give the seat to an account without code")]
    ContractCannotHaveSeat(Address),
    /// The extension does not fit beside the group's other extensions and contracts.
    #[error(transparent)]
    Extension(#[from] ExtensionError),
    /// The setting of a link is not allowed in this group.
    #[error(transparent)]
    Link(#[from] crate::LinkError),
    /// A liveness attestation does not cover the extensions in force.
    #[error("the liveness attestation is for other extensions than the group has")]
    OtherExtensions,
    /// A quorum-recovery document was refused.
    #[error(transparent)]
    Recovery(#[from] RecoveryRefusal),
}

impl GovernanceRefusal {
    /// Attributes this refusal to the change at `index` of `proposal`. It stays as it is if that is the only change.
    #[must_use]
    pub fn in_change(self, proposal: &Proposal, index: usize) -> Self {
        if proposal.changes().len() == 1 {
            return self;
        }
        let refusal = Box::new(self);
        Self::InChange { index, refusal }
    }

    /// Returns FISCO's error code for this refusal (FISCO BCOS 2.x, `PrecompiledCodes`), or -50000 if FISCO has no
    /// specific one.
    pub fn code(&self) -> i32 {
        match self {
            Self::InChange { refusal, .. } => refusal.code(),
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
            | Self::UnknownBlock(_)
            | Self::CallExpired(_)
            | Self::Voided { .. }
            | Self::ContractCannotHaveSeat(_)
            | Self::Full { .. }
            | Self::ProofHeight { .. }
            | Self::NotAMember(_)
            | Self::LeaseHeld { .. }
            | Self::LeaseAwaited
            | Self::NodeNeeded(_)
            | Self::PauseRequired(_)
            | Self::SeatCannotBeFrozen(_)
            | Self::Extension(_)
            | Self::Link(_)
            | Self::OtherExtensions
            | Self::Recovery(_) => -50_000,
        }
    }
}

/// The reason why a quorum-recovery document is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryRefusal {
    /// `recover` was not called directly by the first transaction of a block.
    #[error("a recovery counts only as the first transaction of a block, called directly")]
    NotFirstCall,
    /// The quorum-recovery document is not valid, for the given reason.
    #[error("{0}")]
    Document(String),
    /// The quorum-recovery document is for a ledger with another genesis hash.
    #[error("it is for the ledger of genesis hash {found}; this one's is {accepted}")]
    Genesis {
        /// The genesis hash that the quorum-recovery document names.
        found: B256,
        /// The genesis hash of this ledger.
        accepted: B256,
    },
    /// The quorum-recovery document restarts the chain from a block other than this ledger's newest.
    #[error("it continues from block {found_height} {found}; here that is block {height} {hash}")]
    Block {
        /// The height of the block that the quorum-recovery document names.
        found_height: u64,
        /// The hash of the block that the quorum-recovery document names.
        found: B256,
        /// The height of this ledger's newest block.
        height: u64,
        hash: B256,
    },
    /// The document's list of earlier recoveries from quorum loss differs from those that the chain has recorded.
    #[error("its section [earlier] differs from the recoveries on this chain; create it again with althing recover")]
    Earlier,
    /// The group has no committee to sign a quorum-recovery document.
    #[error("this group was made without a committee, so no account can sign a recovery; rebuild it from its data")]
    NoCommittee,
    /// The quorum-recovery document appoints a sealer that is not a member of the group.
    #[error("it names node {}, which is neither sealer nor observer of this group", .0.short())]
    NotAMember(NodeId),
    /// The signature at this position in the quorum-recovery document is invalid.
    #[error("signature {0} of the recovery is invalid")]
    Signature(usize),
    /// The accounts that signed the quorum-recovery document have too little weight in the committee.
    #[error("seats of weight {found} signed it, {needed} are needed")]
    Weight {
        /// The total committee weight of the accounts that signed.
        found: u64,
        /// The committee weight that a quorum-recovery document requires.
        needed: u64,
    },
}
