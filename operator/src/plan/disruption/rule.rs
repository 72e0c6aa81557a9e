//! The disruption rules, and the interface that grants leases.

use std::fmt;

use jiff::Timestamp;
use serde::Serialize;

use crate::name::NodeName;
use crate::plan::DisruptionReason;

/// Everything that can make a disruption wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Rule {
    /// A node is taken away when it can come back as it should.
    SuccessorFirst,
    /// At most one node that runs is disturbed at a time.
    OneAtATime,
    /// A disrupted or newly started node must be in sync before the next node of its groups is disrupted.
    InSyncFirst,
    /// One node runs a new image well before a second gets it.
    NewImageProvenFirst,
    /// An image that has ended on a node reaches no further one.
    UpgradeStopped,
    /// The sealers that remain reach quorum in every group of the node.
    QuorumFirst,
    /// A group that tolerates no fault stands still only in a pause its owner announced.
    AnnouncedPauseOnly,
    /// A sealer that shares a group with other agencies is disturbed under a lease on that group's chain.
    LeaseFirst,
    /// A missing manifest takes no node out of a group.
    GroupUndeclared,
}

impl Rule {
    /// Every rule.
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

    /// The label `rule` of `althing_disruption_blocked`. It never changes.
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

    /// Its name, as people read it.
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

/// The answer to a request for a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseDecision {
    /// The node may be disturbed now.
    Granted,
    /// It may not.
    Refused {
        /// The blocking rule.
        rule: Rule,
        /// The finding and its remedy.
        why: String,
        /// Whether the grant is on its way: then drains, which may be forgotten, do not take the turn meanwhile.
        is_imminent: bool,
    },
}

/// Grants disruption leases (spec/governance.md 2): from the budget within one operator, and from the chain between agencies.
///
/// A node proven stopped needs no lease and is not asked for.
pub trait Leases {
    /// Whether this node may be disturbed for this reason now. A grant holds for the plan that asked.
    fn request(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> LeaseDecision;
}
