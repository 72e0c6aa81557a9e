//! The records that the governance state holds.

use althing_types::{Address, NodeId};

use crate::{BlockTime, ChangeId, ChangeRequest, Role, Value};

/// The content of a vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ballot {
    /// The subject and its requested value.
    pub request: ChangeRequest,
    /// The number of the change. FISCO's interfaces know none: for them it is the next one.
    pub number: u64,
    /// Whether it is to be carried out without proofs of life, for emergencies.
    pub force: bool,
}

/// A vote that counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vote {
    /// The requested value.
    pub to: Value,
    /// Whether without proofs of life.
    pub force: bool,
    /// When it was given.
    pub at: BlockTime,
}

/// The reason why a step cannot be applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlockedReason {
    /// The node that is to seal has not proved lately that it lives.
    #[error("node {} has no proof of life from the last minute", .0.short())]
    NotLive(NodeId),
    /// Too few sealers of the new set are live.
    #[error("{live} of the sealers of the new set have a proof of life from the last minute, {needed} are needed")]
    Quorum { live: usize, needed: usize },
    /// The sealers change once in a block.
    #[error("the sealers have changed in this block already")]
    SealersAlreadyChanged,
    /// No sealer would remain.
    #[error("no sealer would remain")]
    LastSealer,
}

/// A change of a role that has its votes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ApprovedChange {
    pub(crate) id: ChangeId,
    pub(crate) node: NodeId,
    /// The role that was voted on; the way there may have several steps.
    pub(crate) to: Role,
    pub(crate) force: bool,
    /// The number under which it first passed: lower than its own if it lapsed and was voted on again.
    pub(crate) first_number: u64,
    /// When it passed.
    pub(crate) at: BlockTime,
    /// Since when its present step is tried, milliseconds since 1970.
    pub(crate) waiting_since_ms: Option<u64>,
    /// The reason why it is deferred until `advance`.
    pub(crate) blocked: Option<BlockedReason>,
}

/// A change of a role whose approval became too old before it was carried out, while nothing else was decided about its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LapsedChange {
    pub(crate) to: Role,
    pub(crate) force: bool,
    /// The number under which it first passed.
    pub(crate) first_number: u64,
}

/// The right to disturb a node, or the request for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    pub node: NodeId,
    /// The account that requested the lease and may return it.
    pub holder: Address,
    /// Why, for people.
    pub reason: String,
    /// When it ends by itself, milliseconds since 1970.
    pub until_ms: u64,
    /// Whether the group may stand still meanwhile.
    pub pause: bool,
    /// Whether the node may be disturbed; until then it is a request that waits for proofs of life.
    pub granted: bool,
    /// The block of the request. Its height identifies this version of the lease, since a committed block never changes.
    pub asked: BlockTime,
}

/// An account in line for the lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) account: Address,
    /// Since when the lease is kept for it, milliseconds since 1970.
    pub(crate) turn_since_ms: Option<u64>,
}

/// The newest proof of life of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Proven {
    /// The time of the block that it has shown to hold, milliseconds since 1970.
    pub(crate) unix_ms: u64,
    /// The newest protocol version that its program supported then.
    pub(crate) version: u32,
}

/// A value that was voted on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// As it was voted on.
    pub value: String,
    /// The first block that is held to it.
    pub since: u64,
}
