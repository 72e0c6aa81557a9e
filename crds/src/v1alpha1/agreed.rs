//! A Group's `spec.agreed`: the changes on the chain for which the agencies of a namespace vote.

use std::collections::BTreeMap;

use kube_derive::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::extension::AgreedExtension;
use super::link::AgreedLink;
use super::permissions::AgreedPermission;

/// The desired on-chain configuration of a group, for which the agencies of this namespace vote.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Agreed {
    /// The desired roles of nodes. Use an entry to add a node to the group, change its role or remove it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["node".to_string()]))]
    pub members: Vec<AgreedMember>,
    /// The desired voting weights of agencies on the committee. Use an entry to add, change or remove a seat.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub committee: Vec<AgreedSeat>,
    /// The desired values of the group's on-chain settings, such as `tx_count_limit`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["key".to_string()]))]
    pub system_config: Vec<AgreedSetting>,
    /// The desired access control: who may read, send transactions and deploy contracts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["permission".to_string()]))]
    pub permissions: Vec<AgreedPermission>,
    /// The desired extensions: system contracts that the nodes' image adds. A change passes only when every sealer has that
    /// version. Requires a committee.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub extensions: Vec<AgreedExtension>,
    /// The desired links to other groups, over which contracts exchange messages. `althing link open` writes this field, and
    /// people always cast the votes. Requires a committee, and PBFT or Aura.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["chainId".to_string()]))]
    pub links: Vec<AgreedLink>,
    /// Lists of changes that pass or fail as a whole, whereas each entry of the other fields is a vote of its own.
    /// Commands such as `althing expel` and `althing vote` write this field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub proposals: Vec<AgreedProposal>,
}

impl Agreed {
    /// Returns every entry for a node's role, including those in proposals. Several may name the same Node.
    pub fn all_members(&self) -> impl Iterator<Item = &AgreedMember> {
        let proposed = self.proposals.iter().flat_map(|proposal| &proposal.members);
        self.members.iter().chain(proposed)
    }

    /// Returns the latest entry for each Node: the one with the highest change number.
    pub fn latest_members(&self) -> impl Iterator<Item = &AgreedMember> {
        latest(self.all_members(), |member| (member.node.as_str(), member.change))
    }

    /// Returns the latest entry for each agency's seat, including those in proposals.
    pub fn latest_seats(&self) -> impl Iterator<Item = &AgreedSeat> {
        let proposed = self.proposals.iter().flat_map(|proposal| &proposal.committee);
        latest(self.committee.iter().chain(proposed), |seat| {
            (seat.agency.as_str(), seat.change)
        })
    }

    /// Returns the latest entry for each permission, including those in proposals.
    pub fn latest_permissions(&self) -> impl Iterator<Item = &AgreedPermission> {
        let proposed = self.proposals.iter().flat_map(|proposal| &proposal.permissions);
        latest(self.permissions.iter().chain(proposed), |entry| {
            (entry.permission as u8, entry.change)
        })
    }
}

/// Keeps, for each subject, the entry with the highest change number, and of those the last.
fn latest<'a, T, K: Ord>(
    entries: impl Iterator<Item = &'a T>,
    subject_and_number: impl Fn(&'a T) -> (K, i64),
) -> impl Iterator<Item = &'a T>
where
    T: 'a,
{
    let mut newest: BTreeMap<K, (i64, &T)> = BTreeMap::new();
    for entry in entries {
        let (subject, number) = subject_and_number(entry);
        if newest.get(&subject).is_none_or(|(known, _)| *known <= number) {
            newest.insert(subject, (number, entry));
        }
    }
    newest.into_values().map(|(_, entry)| entry)
}

/// A list of changes that passes or fails as a whole. It has at most 128 changes, and changes each node, seat, setting
/// or permission once.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedProposal {
    /// The decision that the list carries out: `admit AGENCY as a member`, `admit AGENCY as an observer`, `expel AGENCY`,
    /// `AGENCY leaves` or `replace the governance key of AGENCY`. Nobody votes for a list that does not match its title.
    /// Any other list has no title.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 80), regex(pattern = "^[ -~]*$"))]
    pub title: Option<String>,
    /// Changes of nodes' roles, as in `spec.agreed.members`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub members: Vec<AgreedMember>,
    /// Changes of seats, as in `spec.agreed.committee`. With one of these, the proposal waits for a person's vote.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub committee: Vec<AgreedSeat>,
    /// Changes of permissions, as in `spec.agreed.permissions`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3))]
    pub permissions: Vec<AgreedPermission>,
    /// Any other changes, in the notation of the governance contract: the change's number, its subject and its value.
    /// Examples are `1 frozen 0x… true`, `2 threshold 66` and `1 configuration tx_count_limit 2000`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), inner(length(min = 1, max = 320)))]
    pub other_changes: Vec<String>,
}

/// The role a node should have.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedMember {
    /// The name of the Node in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub node: String,
    /// The desired role of the node. A `Sealer` (validator) takes part in consensus, an `Observer` only replicates the
    /// ledger, and a `Free` node is not a member of the group.
    pub role: MemberRole,
    /// The number of this change: the count of changes that the chain has applied to this node, plus one. The first
    /// change has the number 1.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub change: i64,
    /// Skips the liveness checks that protect the group's quorum. A forced change always requires a person's approval.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
}

/// The role of a node in a group.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberRole {
    /// Takes part in consensus.
    Sealer,
    /// Replicates the ledger without sealing.
    Observer,
    /// Not a member of the group.
    Free,
}

/// The weight an agency's vote should have.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedSeat {
    /// The name of the Agency in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// The voting weight; 0 removes the seat.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub weight: i32,
    /// The number of this change: the count of changes that the chain has applied to this seat, plus one. The first
    /// change has the number 1.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub change: i64,
}

/// The value a system-configuration key should have.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedSetting {
    /// The key, such as `tx_count_limit`, or `protocol_version` for an upgrade.
    #[schemars(length(min = 1, max = 64))]
    #[x_kube(
        validation = Rule::new("self in ['tx_count_limit', 'tx_gas_limit', 'consensus_timeout', 'heartbeat', 'snapshot_interval', 'protocol_version']")
            .message("must be one of tx_count_limit, tx_gas_limit, consensus_timeout, heartbeat, snapshot_interval, protocol_version")
    )]
    pub key: String,
    /// The desired value of the setting, as a string.
    #[schemars(length(min = 1, max = 64))]
    pub value: String,
    /// The number of this change: the count of changes that the chain has applied to this key, plus one. The first
    /// change has the number 1.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub change: i64,
}
