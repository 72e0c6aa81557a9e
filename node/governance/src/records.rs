//! The records that the governance state holds.

use althing_types::{Address, NodeId};

use crate::{BlockTime, ProposalId, Role};

/// The reason why the next step of an approved role change cannot be applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlockedReason {
    /// The node that is to become a sealer has no recent liveness attestation.
    #[error("node {} has no liveness attestation from the last minute", .0.short())]
    NotLive(NodeId),
    /// Too few sealers of the new set are live.
    #[error(
        "{live} of the sealers of the new set have a liveness attestation from the last minute, {needed} are needed"
    )]
    Quorum { live: usize, needed: usize },
    /// The sealers have already changed in this block, and may change only once per block.
    #[error("the sealers have changed in this block already")]
    SealersAlreadyChanged,
    /// No sealer would remain.
    #[error("no sealer would remain")]
    LastSealer,
}

/// A change of a node's role that has passed its vote and waits to be applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ApprovedChange {
    /// The proposal to which the change belongs.
    pub(crate) id: ProposalId,
    pub(crate) node: NodeId,
    /// The final role that was voted for. Reaching it may take several steps.
    pub(crate) to: Role,
    pub(crate) force: bool,
    /// The sequence number under which this change first passed. It is lower than the current one if the approval
    /// expired and was voted on again.
    pub(crate) first_number: u64,
    /// The block in which the change passed.
    pub(crate) at: BlockTime,
    /// The time since which the next step of the approved role change has been blocked, in milliseconds since 1970.
    pub(crate) waiting_since_ms: Option<u64>,
    /// The reason why the change is deferred, so that it blocks no later one; `None` if it is not deferred.
    pub(crate) blocked: Option<BlockedReason>,
}

/// A role change whose approval expired before it was applied. It is kept until the next decision about its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LapsedChange {
    pub(crate) to: Role,
    pub(crate) force: bool,
    /// The sequence number under which the expired change first passed.
    pub(crate) first_number: u64,
}

/// A disruption lease: the permission to take one node of the group down for a limited time, either requested or
/// granted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    pub node: NodeId,
    /// The account that requested the node-restart lease and may return it.
    pub holder: Address,
    /// A human-readable reason for taking the node down.
    pub reason: String,
    /// When the node-restart lease expires, in milliseconds since 1970.
    pub until_ms: u64,
    /// Whether the group may stall while the node is down.
    pub pause: bool,
    /// Whether the node may be taken down. Until then, the lease is a request that waits for liveness attestations.
    pub granted: bool,
    /// The block of the request. Its height identifies this version of the node-restart lease, since a committed block
    /// never changes.
    pub asked: BlockTime,
}

/// An entry in the queue of accounts that wait for the node-restart lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LeaseWaiter {
    pub(crate) account: Address,
    /// The time since which the free node-restart lease has been reserved for this account, in milliseconds since 1970;
    /// `None` while it still waits.
    pub(crate) turn_since_ms: Option<u64>,
}

/// The stored part of a member's newest liveness attestation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Proven {
    /// The time of the block that the member's attestation names, in milliseconds since 1970.
    pub(crate) unix_ms: u64,
    /// The newest protocol version that the member supported when it attested.
    pub(crate) version: u32,
    /// Whether the member has the extension of `Governance::attested_proposal`, or `None` if it has not said.
    pub(crate) has_extension: Option<bool>,
}

/// A value of the system configuration that a vote has set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The configuration value, as the text that was voted for.
    pub value: String,
    /// The height of the first block to which the value applies.
    pub since: u64,
}
