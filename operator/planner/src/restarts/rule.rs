//! The disruption rules, and the interface that grants leases.

use std::fmt;

use jiff::Timestamp;
use serde::Serialize;

use crate::name::NodeName;
use crate::restarts::DisruptionReason;

/// A safety rule that can delay taking a node down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Rule {
    /// A node is taken down only if it will be able to start again in its desired state.
    SuccessorFirst,
    /// At most one running node is taken down at a time.
    OneAtATime,
    /// A disrupted or newly started node must be in sync before the next node of its groups is disrupted.
    InSyncFirst,
    /// One node must run a new image successfully, as a canary, before a second node gets it.
    NewImageProvenFirst,
    /// A new image is rolled out no further once a node's process has exited while running it.
    UpgradeStopped,
    /// The remaining sealers must form a quorum in every group of the node.
    QuorumFirst,
    /// A sealer of a group that tolerates no fault is taken down only during a pause announced in
    /// `spec.local.pauseUntil`, or briefly with `spec.local.pauseForRestarts`.
    AnnouncedPauseOnly,
    /// A sealer that shares a group with other agencies is taken down only under a lease on that group's chain.
    LeaseFirst,
    /// A node is not restarted without one of its groups merely because the Group's manifest is missing.
    GroupUndeclared,
}

impl Rule {
    /// All disruption rules.
    pub const ALL: [Self; 9] = [
        Self::SuccessorFirst,
        Self::OneAtATime,
        Self::InSyncFirst,
        Self::NewImageProvenFirst,
        Self::UpgradeStopped,
        Self::QuorumFirst,
        Self::AnnouncedPauseOnly,
        Self::LeaseFirst,
        Self::GroupUndeclared,
    ];

    /// Returns the rule's stable identifier, used as the `rule` label of the metric `althing_disruption_blocked`.
    pub const fn id(self) -> &'static str {
        match self {
            Self::SuccessorFirst => "SuccessorFirst",
            Self::OneAtATime => "OneAtATime",
            Self::InSyncFirst => "InSyncFirst",
            Self::NewImageProvenFirst => "NewImageProvenFirst",
            Self::UpgradeStopped => "UpgradeStopped",
            Self::QuorumFirst => "QuorumFirst",
            Self::AnnouncedPauseOnly => "AnnouncedPauseOnly",
            Self::LeaseFirst => "LeaseFirst",
            Self::GroupUndeclared => "GroupUndeclared",
        }
    }

    /// Returns the rule's human-readable name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SuccessorFirst => "the node must be able to start again",
            Self::OneAtATime => "one node at a time",
            Self::InSyncFirst => "back in sync first",
            Self::NewImageProvenFirst => "a new image runs on one node first",
            Self::UpgradeStopped => "an upgrade stops at a restart",
            Self::QuorumFirst => "quorum first",
            Self::AnnouncedPauseOnly => "only in an announced pause",
            Self::LeaseFirst => "a lease on the chain first",
            Self::GroupUndeclared => "the manifest of a group is missing",
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The answer to a request for permission to take a node down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseDecision {
    /// The node may be taken down now.
    Granted,
    /// The node may not be taken down yet.
    Refused {
        /// The rule that blocks the disruption.
        rule: Rule,
        /// A message for users that explains the refusal and how to resolve it.
        why: String,
        /// Whether permission is expected soon. If so, no drain may go first, because a cordoned machine may never
        /// actually be drained.
        is_imminent: bool,
    },
}

/// Grants permission to take a node down (spec/governance.md 2). `Budget` applies one operator's local rules, and
/// `ChainLeases` also coordinates with other agencies on the chain.
///
/// A node that is proven stopped needs no permission.
pub trait Leases {
    /// Decides whether `node` may be taken down for `reason` now. A grant is valid only for the current plan.
    fn request(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> LeaseDecision;
}
