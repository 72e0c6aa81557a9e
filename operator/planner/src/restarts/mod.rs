//! Decides which node may be taken down next without costing a group its quorum, and explains why the others must wait
//! (spec/safety.md 4).
//!
//! ```text
//! observed, manifests ─▶ NamespaceSnapshot ─┐
//!                      candidates, in turn ─┼─▶ decide ─▶ at most one running node, and every node proven stopped;
//!          Leases (budget, then the chain) ─┘             for each other candidate, the blocking Rule and the remedy
//! ```
//!
//! A *disruption* is any deliberate stop of a node. Rolling restarts, upgrades, drains, suspensions and removals share
//! one queue per namespace. In groups with other agencies' sealers, a disruption also needs a lease on the group's
//! chain (spec/governance.md 2). Both checks are made through the [`Leases`] trait.

mod budget;
mod canary;
mod decide;
mod lease;
mod reports;
mod rule;
mod snapshot;
mod successor;

use serde::{Deserialize, Serialize};

pub use budget::Budget;
pub use canary::{CANARY_SECONDS, images};
pub use decide::{Candidate, decide};
pub use lease::{ChainLeases, GroupChain, HeldLease, LeaseContext, LeaseNode, LeasePlan};
pub use reports::{DeclaredGroup, take_snapshot};
pub use rule::{LeaseDecision, Leases, Rule};
pub use snapshot::{DesiredNode, GroupSnapshot, NamespaceSnapshot, NodeSnapshot, NonParticipants, Sealer};
pub(crate) use successor::{add_reported_restart_blocker, data_key_warning};

use crate::name::NodeName;

/// A node that needs to be taken down, and the decision on whether that may happen now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Disruption {
    pub node: NodeName,
    /// The reason for taking the node down.
    pub reason: DisruptionReason,
    /// Whether the node may be taken down now, or which rule blocks that.
    pub verdict: Verdict,
}

/// The reason why the operator deliberately restarts or stops a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DisruptionReason {
    /// Configuration that the node reads only at startup has changed.
    ConfigurationChanged,
    /// The image or the resources of the node's container have changed.
    ContainerChanged,
    /// The settings of a group that the node runs have changed.
    SettingsChanged,
    /// A user has requested a restart.
    RestartRequested,
    /// A group has halted on the node, and a restart may help because the cause may be gone.
    GroupHalted,
    /// The node's machine is being drained. Its pod may be evicted while the plan allows it.
    MachineDrained,
    /// A manifest suspends the node, which stops it and keeps its data.
    Suspended,
    /// The node is no longer declared in any manifest.
    Removed,
}

impl DisruptionReason {
    /// All reasons for a disruption.
    pub const ALL: [Self; 8] = [
        Self::ConfigurationChanged,
        Self::ContainerChanged,
        Self::SettingsChanged,
        Self::RestartRequested,
        Self::GroupHalted,
        Self::MachineDrained,
        Self::Suspended,
        Self::Removed,
    ];

    /// Returns whether this is a restart, as opposed to a drain, suspension or removal. A restarted node may behave
    /// differently, so it must prove healthy before the next one follows.
    pub const fn is_change(self) -> bool {
        matches!(
            self,
            Self::ConfigurationChanged
                | Self::ContainerChanged
                | Self::SettingsChanged
                | Self::RestartRequested
                | Self::GroupHalted
        )
    }

    /// Returns whether the node comes back by itself, as after a restart or a drain.
    pub const fn is_brief(self) -> bool {
        !matches!(self, Self::Suspended | Self::Removed)
    }

    /// Returns the identifier recorded as the reason of an on-chain restart lease. It must never change, because
    /// operators of every version recognise their own leases by it.
    pub const fn id(self) -> &'static str {
        match self {
            Self::ConfigurationChanged => "ConfigurationChanged",
            Self::ContainerChanged => "ContainerChanged",
            Self::SettingsChanged => "SettingsChanged",
            Self::RestartRequested => "RestartRequested",
            Self::GroupHalted => "GroupHalted",
            Self::MachineDrained => "MachineDrained",
            Self::Suspended => "Suspended",
            Self::Removed => "Removed",
        }
    }

    /// Returns a description of the disruption that can be the subject of a sentence, such as "its removal".
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ConfigurationChanged => "a restart for its configuration",
            Self::ContainerChanged => "a restart for its image or resources",
            Self::SettingsChanged => "a restart for a group's settings",
            Self::RestartRequested => "the restart that a person asked for",
            Self::GroupHalted => "a restart for a group that has halted",
            Self::MachineDrained => "the drain of its machine",
            Self::Suspended => "its suspension",
            Self::Removed => "its removal",
        }
    }
}

/// The decision on whether a node may be taken down now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Verdict {
    Allowed,
    /// The disruption must wait because of `rule`.
    Blocked {
        rule: Rule,
        /// A message for users that explains why the disruption is blocked and how to unblock it.
        why: String,
    },
}
