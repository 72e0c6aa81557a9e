//! Node reports: the response of the RPC method `althing_status`.
//!
//! Unknown fields are ignored, so that an older operator can read a newer node's report.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::backup::BackupStatus;
use althing_types::store::StoreStatus;
use althing_types::{B256, GroupId, NodeId};
use serde::{Deserialize, Serialize};

/// One node's answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeReport {
    /// The version of the program.
    #[serde(default)]
    pub version: String,
    /// The newest protocol version that the program can execute; 0 if it does not report one.
    #[serde(default, rename = "protocolVersion")]
    pub protocol_version: u32,
    /// The certificates that the node and its peers present and trust.
    #[serde(flatten)]
    pub tls: TlsReport,
    /// Every group it runs, by number.
    #[serde(default)]
    pub groups: BTreeMap<GroupId, GroupReport>,
    /// The store of each group that has one, also of a group that has not started.
    #[serde(default)]
    pub stores: BTreeMap<GroupId, StoreStatus>,
    /// The backups of each running group, if the node makes any.
    #[serde(default)]
    pub backups: BTreeMap<GroupId, BackupStatus>,
    /// None if the node does not encrypt its disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption: Option<althing_types::encryption::EncryptionStatus>,
}

/// The certificates that a running node presents and trusts, and those last reported by its peers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TlsReport {
    /// The node itself; none when it does not say.
    pub certificates: Option<CertificateReport>,
    /// Every connected peer.
    pub peers: BTreeMap<NodeId, CertificateReport>,
}

/// The certificates of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct CertificateReport {
    /// SHA-256 over the set of chain certificates it trusts ([`crate::pki::trust_hash`]).
    pub trust: B256,
    /// SHA-256 of the certificate that issued the one it shows (DER); none when a chain certificate did.
    pub issuer: Option<B256>,
}

/// One group, as one node sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct GroupReport {
    /// The hash of the genesis it runs.
    pub genesis_hash: Option<B256>,
    /// Keccak-256 of the text of the `group.N.ini` it runs with.
    pub settings_digest: Option<B256>,
    /// Its last block.
    pub height: u64,
    /// The view of its consensus.
    pub view: u64,
    /// The leader of this view.
    pub leader: Option<NodeId>,
    /// The sealers of the next height.
    pub sealers: Vec<NodeId>,
    pub role: Option<GroupRole>,
    /// Whether it holds the newest block it knows of and, as a sealer, votes.
    pub in_sync: bool,
    /// Why it is not ready, in words.
    pub not_ready: Option<String>,
    /// Why the group has halted on this node, in words.
    pub halted: Option<String>,
    /// The height at which two blocks are certified, until that is settled.
    pub forked_at: Option<u64>,
    /// Whether transactions have waited half a minute for the next block.
    pub stands_still: bool,
    /// While it abstains: the ticket by which a recovery lets it vote.
    pub ticket: Option<B256>,
    /// None for a whole ledger without a retention.
    pub past: Option<althing_types::available_range::PastStatus>,
    /// The checkpoints of this node, and the members that have all old states.
    pub history: althing_types::available_range::HistoryStatus,
    /// The sealers it sees connected and in sync, itself included when it is.
    pub live: BTreeSet<NodeId>,
}

impl GroupReport {
    /// Whether the node is in sync and ready, which includes a connection to a quorum. `in_sync` alone is also true of a node that has just
    /// started and has no peers.
    pub const fn takes_part(&self) -> bool {
        self.in_sync && self.not_ready.is_none() && self.halted.is_none()
    }

    /// Whether the node does not run the group yet, as while it waits for its backups.
    pub const fn is_opening(&self) -> bool {
        self.genesis_hash.is_none() && self.role.is_none() && self.not_ready.is_some() && self.halted.is_none()
    }
}

/// Returns whether a ledger of this height has yet to reach its node's checkpoint.
pub fn is_below_checkpoint(history: &althing_types::available_range::HistoryStatus, height: u64) -> bool {
    history.latest_checkpoint.is_none() && history.trusted_checkpoint.as_ref().is_some_and(|it| height < it.height)
}

/// The role of a node in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum GroupRole {
    /// It takes part in the consensus.
    Sealer,
    /// It follows.
    Observer,
    /// Its ledger has never listed it.
    Joining,
    /// Its ledger has listed it, and no longer does.
    Removed,
    /// Something else, or nothing.
    #[serde(other)]
    Other,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_parses_by_field_name_and_ignores_unknown_fields() {
        let id = "07".repeat(64);
        let answer = serde_json::json!({
            "version": "0.2.0", "nodeId": id, "uptime": 7,
            "groups": {"1": {
                "genesisHash": format!("0x{}", "11".repeat(32)), "settingsDigest": null, "height": 9, "blockHash": "0x00",
                "view": 2, "leader": id, "sealers": [id], "role": "sealer", "inSync": true, "notReady": null,
                "halted": null, "live": [id], "new": []
            }, "2": {"role": "witness"}}
        });
        let report: NodeReport = serde_json::from_value(answer).unwrap();
        let group = |id: u32| &report.groups[&GroupId::try_from(id).unwrap()];
        assert_eq!((group(1).height, group(1).view, group(1).live.len()), (9, 2, 1));
        assert_eq!(group(1).role, Some(GroupRole::Sealer));
        assert!(group(1).takes_part() && !group(2).takes_part());
        let lonely = GroupReport {
            not_ready: Some("it reaches 0 peers".into()),
            ..group(1).clone()
        };
        assert!(!lonely.takes_part());
        assert_eq!(group(2).role, Some(GroupRole::Other));
    }
}
