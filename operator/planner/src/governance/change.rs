//! Describes governance changes and their progress for a Group's status and for messages.

use std::fmt;

use althing_governance::Value;
use serde::{Deserialize, Serialize};

use super::Names;

/// The maximum length, in bytes, of a permission's value in the status of a change. Longer values are shown as a count
/// of entries.
const VALUE_LETTERS: usize = 64;

/// A governance change as listed in a Group's status. It is being voted on, is being applied, or is declared but cannot
/// proceed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// The change's id on the chain: `0x` and 64 hex digits.
    pub id: String,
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

/// Formats a governance value for a [`Change`], replacing a permission list that is too long with its number of
/// entries.
pub(super) fn status_text(names: Names<'_>, value: &Value) -> String {
    match (value, names.value(value)) {
        (Value::Grantees(grantees), text) if text.len() > VALUE_LETTERS => {
            format!("{} entries", grantees.entries().len())
        }
        (_, text) => text,
    }
}

#[cfg(test)]
mod tests {
    use althing_types::Address;
    use althing_types::permissions::{Grantee, Grantees};

    use super::*;

    #[test]
    fn voters_read_the_entries_and_a_status_their_number() {
        let entries = [1, 2].map(|byte| Grantee::Account(Address::repeat_byte(byte)));
        let value = Value::Grantees(Grantees::new(entries.clone()).unwrap());
        let names = Names {
            nodes: &[].into(),
            accounts: &[].into(),
        };
        assert_eq!(names.value(&value), format!("{},{}", entries[0], entries[1]));
        assert_eq!(status_text(names, &value), "2 entries");
    }
}
