//! The results of governance calls, and their events.

use althing_types::{Address, NodeId};

use crate::{BlockedReason, ChangeId, Role, Subject};

/// The result of an accepted call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GovernanceOutcome {
    /// It is recorded, and waits for more votes or for proofs of life. FISCO's interfaces return 0.
    Recorded,
    /// It passed or was carried out. FISCO's interfaces return 1.
    Passed,
}

/// A governance event, emitted in order into the logs of a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A seat voted.
    Voted {
        account: Address,
        /// For which change.
        id: ChangeId,
    },
    /// A seat took its vote back.
    Withdrawn {
        account: Address,
        /// About what.
        subject: Subject,
    },
    /// A change has its votes.
    Passed { id: ChangeId },
    /// A step of a change was carried out.
    Stepped {
        /// Of which change.
        id: ChangeId,
        node: NodeId,
        /// The previous role.
        from: Role,
        /// The role from the next block on.
        to: Role,
    },
    /// A change is carried out as a whole.
    Done { id: ChangeId },
    /// A change is not carried out.
    Lapsed { id: ChangeId, why: LapseReason },
    /// A recovery replaced the sealers.
    Recovered {
        /// The digest of the recovery.
        id: althing_types::B256,
        /// The height of the block it goes on from.
        height: u64,
    },
    /// A node may be disturbed.
    LeaseGranted {
        node: NodeId,
        /// Until then at most, milliseconds since 1970.
        until_ms: u64,
    },
    /// A lease, or the request for one, is over.
    LeaseEnded { node: NodeId },
}

/// Why a change is not carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LapseReason {
    /// The step was blocked for [`crate::WAIT_MS_MAX`]. The change stays approved, and `advance` retries it.
    Step(BlockedReason),
    /// Its approval is too old.
    Expired,
    /// Something else was approved for the same node since.
    Superseded,
    /// The group was recovered since.
    Recovered,
}
