//! The state of a change, as statuses report it.

use std::fmt;

use althing_governance::{ChangeRequest, Role, Value};
use serde::{Deserialize, Serialize};

/// Entries of a permission that a sentence spells out.
const ENTRIES_SHOWN: usize = 8;
/// Letters of a value that a status holds.
const VALUE_LETTERS: usize = 64;

/// A change that is voted on, carried out, or declared and not possible.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// Its identity on the chain, `0x` and 64 hex digits.
    pub id: String,
    /// The Node or Agency as this namespace names it, else the nodeID or account; or the key.
    pub subject: String,
    /// The current value on the chain.
    pub from: String,
    /// The proposed value.
    pub to: String,
    /// The weight that voted for it.
    pub votes: u64,
    /// The weight it needs.
    pub needed: u64,
    pub stage: Stage,
    /// The reason why the change cannot proceed yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<String>,
}

/// The progress of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Stage {
    /// It has not all the votes that it needs.
    Voting,
    /// An agency without a seat asks for it, and no manifest here declares it.
    Asked,
    /// An agency of this namespace votes for it only when a person says so.
    AwaitingApproval,
    /// It has its votes, and is carried out step by step. A protocol version waits for the sealers' programs.
    Approved,
    /// It has its votes, and gave way to others because a step lacked something for too long.
    GaveWay,
    /// The manifest's number was used up by another change.
    StaleManifest,
    /// The manifest's number comes after the next one.
    TooEarly,
    /// The chain would refuse it.
    Refused,
}

impl Stage {
    /// Its name in statuses.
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

/// A value as manifests write it.
pub fn value_text(value: &Value) -> String {
    match value {
        Value::Role(Role::Sealer) => "Sealer".to_owned(),
        Value::Role(Role::Observer) => "Observer".to_owned(),
        Value::Role(Role::Free) => "Free".to_owned(),
        Value::Number(number) => number.to_string(),
        Value::Text(text) => text.clone(),
        Value::Flag(true) => "Yes".to_owned(),
        Value::Flag(false) => "No".to_owned(),
        Value::Grantees(grantees) => match grantees.entries().len() {
            0..=ENTRIES_SHOWN => grantees.to_string(),
            count => format!("{count} entries"),
        },
    }
}

/// A requested change as a sentence about its subject, which is given by name.
pub fn wish_text(subject: &str, request: &ChangeRequest) -> String {
    match request {
        ChangeRequest::Weight(_, 0) => format!("{subject} is to lose its seat"),
        ChangeRequest::Weight(_, weight) => format!("{subject} is to have a seat of weight {weight}"),
        _ => format!("{subject} is to be {}", value_text(&request.to())),
    }
}

/// A value as it fits into a [`Change`].
pub(super) fn status_text(value: &Value) -> String {
    match (value, value_text(value)) {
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
        assert_eq!(value_text(&value), format!("{},{}", entries[0], entries[1]));
        assert_eq!(status_text(&value), "2 entries");
    }
}
