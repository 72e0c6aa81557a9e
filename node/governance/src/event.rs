//! The results of governance calls, and their events.

use althing_types::{Address, NodeId};

use crate::{BlockedReason, Proposal, ProposalId, Role};

/// The result of a governance call that was not refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GovernanceOutcome {
    /// The call is recorded, and waits for more votes or for liveness attestations. FISCO's interfaces return 0.
    Recorded,
    /// The vote has passed, or the call has taken effect. FISCO's interfaces return 1.
    Passed,
}

/// A governance event, emitted in order into the logs of a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A proposal received its first vote. The event of that vote follows.
    Proposed { id: ProposalId, proposal: Proposal },
    /// A committee account voted for a proposal.
    Voted { account: Address, id: ProposalId },
    /// A committee account withdrew its vote for a proposal, or replaced it.
    Withdrawn { account: Address, id: ProposalId },
    /// A proposal received enough votes.
    Passed { id: ProposalId },
    /// A node's role changed, as a step of an approved change or through a recovery from quorum loss.
    Stepped {
        /// The id of the proposal, or the digest of the quorum-recovery document, that changed the role.
        id: ProposalId,
        node: NodeId,
        /// The previous role.
        from: Role,
        /// The role from the next block on.
        to: Role,
    },
    /// The last change of a passed proposal has been applied.
    Done { id: ProposalId },
    /// An open proposal became void, or a role change of a passed one was deferred or dropped.
    Lapsed { id: ProposalId, why: LapseReason },
    /// The sealers were replaced by a recovery: a restart of the group after it lost its quorum.
    Recovered {
        /// The digest of the quorum-recovery document.
        id: althing_types::B256,
        /// The height of the block from which the quorum-recovery document restarts the chain.
        height: u64,
    },
    /// A lease was granted, so its holder may take the node down.
    LeaseGranted {
        node: NodeId,
        /// When the node-restart lease expires, in milliseconds since 1970.
        until_ms: u64,
    },
    /// A node-restart lease on a node, or the request for one, was released, expired or cancelled.
    LeaseEnded { node: NodeId },
}

/// The reason why an open proposal became void, or why an approved role change was deferred or dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LapseReason {
    /// The next step of the node's role change was blocked for [`crate::WAIT_MS_MAX`]. The change stays approved, and
    /// `advance` retries it.
    Step(BlockedReason),
    /// The approval expired before the change could be applied.
    Expired,
    /// A newer change was approved for the same node.
    Superseded,
    /// The group was restarted after losing its quorum.
    Recovered,
    /// Another proposal has changed one of the open proposal's subjects.
    Outdated,
    /// The committee has changed while the proposal was open.
    CommitteeChanged,
}
