//! Describes governance changes and their progress for a Group's status and for messages.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A governance change as listed in a Group's status. It is being voted on, is being applied, or is declared but cannot
/// proceed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// The id of the proposal to which the change belongs: `0x` and 64 hex digits.
    pub id: String,
    /// The title of that proposal, if it has one that matches its changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// What is being changed: the name of a Node or Agency (its nodeID or account if it has no name here), or a
    /// setting's key.
    pub subject: String,
    /// The current value on the chain.
    pub from: String,
    /// The proposed value.
    pub to: String,
    /// The total weight of the committee members that have voted for the change.
    pub votes: u64,
    /// The voting weight that the change needs to pass.
    pub needed: u64,
    pub stage: Stage,
    /// The reason why the change cannot proceed yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<String>,
}

/// The progress of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Stage {
    /// The change does not have enough votes yet.
    Voting,
    /// An agency without a committee seat has requested the change, and no manifest in this namespace declares it.
    Asked,
    /// A local agency will not vote for the change until a person approves it.
    AwaitingApproval,
    /// The change has enough votes and is being applied in steps. A new protocol version waits in this stage until all
    /// sealers support it.
    Approved,
    /// The change has enough votes, but was set aside for other changes because its next step was blocked for too long.
    GaveWay,
    /// The manifest's sequence number for this governance change has already been used by another change of the same
    /// subject.
    StaleManifest,
    /// The manifest's sequence number for this governance change is higher than the next one that the chain accepts for
    /// its subject.
    TooEarly,
    /// The chain would reject a vote for the change.
    Refused,
}

impl Stage {
    /// Returns the stage's name as shown in a Group's status.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Voting => "Voting",
            Self::Asked => "Asked",
            Self::AwaitingApproval => "AwaitingApproval",
            Self::Approved => "Approved",
            Self::GaveWay => "GaveWay",
            Self::StaleManifest => "StaleManifest",
            Self::TooEarly => "TooEarly",
            Self::Refused => "Refused",
        }
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
