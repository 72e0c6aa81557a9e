//! Quorum first (spec/safety.md 4): which node is disturbed next, and what makes the others wait.
//!
//! ```text
//! observed, manifests ─▶ NamespaceSnapshot ─┐
//!                      candidates, in turn ─┼─▶ decide ─▶ at most one running node, and every node proven stopped;
//!          Leases (budget, then the chain) ─┘             for each other candidate, the blocking Rule and the remedy
//! ```
//!
//! One budget covers every reason: changes, drains and removals stand in one queue. Between agencies the same question is
//! answered on the chain as well (spec/governance.md 2), through the same [`Leases`].

mod budget;
mod decide;
mod lease;
mod reports;
mod rule;
mod snapshot;
mod trial;

use serde::{Deserialize, Serialize};

pub use budget::Budget;
pub use decide::{Candidate, decide};
pub use lease::{ChainLeases, GroupChain, HeldLease, LeaseContext, LeaseNode, LeasePlan};
pub use reports::{DeclaredGroup, take_snapshot};
pub use rule::{LeaseDecision, Leases, Rule};
pub use snapshot::{DesiredNode, GroupSnapshot, NamespaceSnapshot, NodeSnapshot, NonParticipants, Sealer};
pub use trial::{TRIAL_SECONDS, images};

use crate::name::NodeName;

/// A node that has to be disturbed, and whether it may be now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Disruption {
    pub node: NodeName,
    /// Why it must be disturbed.
    pub reason: DisruptionReason,
    /// Whether it may be.
    pub verdict: Verdict,
}

/// Why a node is disturbed on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DisruptionReason {
    /// It reads its configuration only at its start, and the configuration changed.
    ConfigurationChanged,
    /// The image or the resources of its container changed.
    ContainerChanged,
    /// The settings of a group it runs changed.
    SettingsChanged,
    /// A person asked for it.
    RestartRequested,
    /// A group has halted on it, by a cause that may be gone.
    GroupHalted,
    /// Its machine is drained: the node may be evicted while the plan allows it.
    MachineDrained,
    /// A manifest suspends it.
    Suspended,
    /// No manifest names it any more.
    Removed,
}

impl DisruptionReason {
    /// Every reason.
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

    /// Whether the node comes back as another one than it was, so that it has to prove itself before the next follows.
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

    /// The reason of a lease on the chain, by which an operator of any version recognises its own. It never changes.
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

    /// In words, as the subject of a sentence.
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

/// The rules' decision on one disruption.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Verdict {
    Allowed,
    /// A rule blocks it.
    Blocked {
        rule: Rule,
        /// The finding and its remedy.
        why: String,
    },
}
