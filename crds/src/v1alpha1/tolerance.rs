//! The types that say what a single agency can do to a group, as they appear in a Group's status and local settings.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Something that one agency can do to a group without the help of any other.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Power {
    /// The other agencies' sealers are fewer than a quorum.
    Stop,
    /// The agency has more sealers than the consensus protocol tolerates as malicious.
    Fork,
    /// The agency's sealers are a quorum.
    MakeBlocks,
    /// The agency's seat has enough weight to pass a change.
    DecideVote,
    /// The other seats do not have enough weight to pass a change.
    BlockVote,
}

/// An agency, and what it can do to a group alone.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgencyPowers {
    /// The name of the Agency in this namespace. An entry without a name stands for somebody who has no manifest here:
    /// the owner of the unknown sealers and seats, or any account if the group has no committee.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: Option<String>,
    /// What the agency can do alone: `Stop` the group, `Fork` its ledger, make blocks (`MakeBlocks`), pass a change
    /// (`DecideVote`) or prevent one (`BlockVote`).
    #[schemars(length(min = 1, max = 5))]
    pub powers: Vec<Power>,
}

/// A group's fault tolerance, counted by agencies instead of nodes.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgencyTolerance {
    /// The number of known agencies that have a sealer or a committee seat.
    pub agencies: i32,
    /// The agencies that can, on their own, stop or fork the group, or decide or block a vote. Unknown sealers and seats count for every entry, because
    /// they could belong to anybody.
    // One entry for each of 1,024 sealers and 256 seats, and one without a name.
    #[schemars(length(max = 1281))]
    pub alone: Vec<AgencyPowers>,
    /// The powers that some agency must have, because the group has so few agencies. `doctor` does not warn about them.
    #[schemars(length(max = 5))]
    pub unavoidable: Vec<Power>,
    /// The number of sealers whose agency is not known in this namespace.
    pub unknown_sealers: i32,
    /// The number of committee seats whose agency is not known in this namespace.
    pub unknown_seats: i32,
    /// Whether the group has a committee. Without one, any account decides a vote.
    pub has_committee: bool,
}

impl AgencyTolerance {
    /// Returns the names of the agencies that have `power`. `None` stands for somebody who has no manifest here.
    pub fn holders(&self, power: Power) -> impl Iterator<Item = Option<&str>> {
        let holders = self.alone.iter().filter(move |it| it.powers.contains(&power));
        holders.map(|it| it.agency.as_deref())
    }

    /// Returns whether the group has a sealer or a seat whose agency is not known.
    pub const fn has_unknown_owners(&self) -> bool {
        self.unknown_sealers > 0 || self.unknown_seats > 0
    }
}
