//! The status of a node and its groups: the result of the RPC method `althing_status`.
//!
//! The node writes these types, and the operator and the command lines read them. Unknown fields are ignored and missing
//! fields take their defaults, so that different versions can work together. Deserialisation does not limit the length
//! of texts and lists; a reader that does not trust the node has to do that.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::available_range::{HistoryStatus, PastStatus};
use crate::backup::BackupStatus;
use crate::encryption::EncryptionStatus;
use crate::store::StoreStatus;
use crate::{Address, B256, GroupId, HaltCause, NodeId};

/// The status that a node reports about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NodeStatus {
    /// The version of the node's program.
    pub version: String,
    /// The newest protocol version that the program can execute, or 0 if it reports none.
    pub protocol_version: u32,
    /// The versions that the program has of each extension, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub extensions: BTreeMap<String, Vec<u32>>,
    /// The node's identity, if it reports one.
    pub node_id: Option<NodeId>,
    /// The time at which the node started, in seconds since 1970.
    pub started_at: u64,
    /// The certificates of the node and its peers.
    #[serde(flatten)]
    pub tls: TlsStatus,
    /// The digest of the access policy that the node enforces, or `None` if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_digest: Option<B256>,
    /// Every group that the node has files for, including those that could not be opened.
    pub groups: BTreeMap<GroupId, GroupStatus>,
    /// The external database of each group that has one and is not stopped, even if the group has not started yet.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub stores: BTreeMap<GroupId, StoreStatus>,
    /// The backups of each running group, if the node takes backups. A group that is not open has an entry only if its
    /// last restore failed, with the cause in `error`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub backups: BTreeMap<GroupId, BackupStatus>,
    /// The state of disk encryption, or `None` if the node does not encrypt its disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encryption: Option<EncryptionStatus>,
    /// The reason why the node's key, which is in a hardware security module, cannot sign at present.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signer_problem: Option<String>,
    /// The space for the node's data, or `None` until the node has measured it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<DiskStatus>,
    /// The reason why the node could not apply the last change of its certificates, lists or peer addresses. It then
    /// goes on with the earlier ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reload_failure: Option<String>,
    /// How often the node has refused a peer since its start, by the reason's name, such as `expired`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub refused_peers: BTreeMap<String, u64>,
    /// Whether a peer has refused this node since its start.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_refused: bool,
}

/// The space in the file system of a node's data folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DiskStatus {
    /// The size of the file system.
    pub size_bytes: u64,
    /// The space that the node can still use.
    pub free_bytes: u64,
    /// The growth of the data folder, averaged over up to a day. It is 0 in the node's first ten minutes, and if the
    /// folder shrinks.
    pub growth_bytes_per_day: u64,
}

/// The certificates of a node and of its peers. They show how far a rollover of the consortium's root certificate has
/// progressed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TlsStatus {
    /// The node's own certificates, if it reports them.
    pub certificates: Option<CertificateStatus>,
    /// The certificates of each connected peer, as the peer last reported them.
    pub peers: BTreeMap<NodeId, CertificateStatus>,
}

/// The certificates that one node presents and trusts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct CertificateStatus {
    /// The SHA-256 of the root certificates that the node trusts, in ascending byte order, each preceded by its length
    /// (4 bytes, big-endian).
    pub trust: B256,
    /// The SHA-256 of the certificate (DER) that issued the node's certificate, or `None` if a root certificate of the
    /// consortium did.
    pub issuer: Option<B256>,
    /// The time at which the node's certificate expires, in seconds since 1970, or 0 if it is not known.
    pub not_after: u64,
}

/// The status of one group, as one node sees it.
///
/// For a group that is not open, only `halted`, `halt_cause`, `stopped` and `not_ready` are set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct GroupStatus {
    /// The hash of the canonical genesis document that block 0 was made from.
    pub genesis_hash: Option<B256>,
    /// The Keccak-256 of the `group.N.ini` that the group was started with, or `None` if there was no such file.
    pub settings_digest: Option<B256>,
    /// The height of the last committed block.
    pub height: u64,
    /// The height of the genesis block, which is 0 unless the group continues the block numbers of another chain.
    pub genesis_height: u64,
    /// The hash of the last committed block.
    pub block_hash: Option<B256>,
    /// The current view of the consensus.
    pub view: u64,
    /// The leader of the current round.
    pub leader: Option<NodeId>,
    /// The sealers of the next block, in ascending order.
    pub sealers: Vec<NodeId>,
    /// The role that the node's own ledger gives it.
    pub role: Option<GroupRole>,
    /// Whether the node is caught up: it has reached its trusted checkpoint block, if any, and is at most one block
    /// behind the highest that it knows of. Always false while the group has halted on this node, or while the node is
    /// a sealer that withholds its votes because it may have lost earlier ones.
    pub in_sync: bool,
    /// The reason why the node is not ready, for people to read.
    pub not_ready: Option<String>,
    /// The reason why the group has halted on this node, for people to read.
    pub halted: Option<String>,
    /// The kind of fault that has halted the group, which determines the remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub halt_cause: Option<HaltCause>,
    /// Whether an administrator has stopped or removed the group on this node. `halted` is then set too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stopped: bool,
    /// The height at which two different blocks are certified, until the fork is resolved.
    pub forked_at: Option<u64>,
    /// How far the snapshot that the genesis names is loaded, as a sentence. It is `None` once the group serves its users.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loading: Option<String>,
    /// Whether transactions have waited half a minute for the next block.
    pub stalled: bool,
    /// The random identifier of the node's consensus vote log, reported while the node does not vote because it may
    /// have lost earlier votes. The document that restarts a group after a loss of quorum can list it to let the node
    /// vote again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<B256>,
    /// The oldest data that the node has, or `None` if its ledger is complete and has no retention limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub past: Option<PastStatus>,
    /// The node's checkpoints (blocks trusted to be on the group's chain), and the members that have the state of every
    /// past block.
    pub history: HistoryStatus,
    /// The sealers that the node sees connected and in sync, which may include itself.
    pub live: BTreeSet<NodeId>,
    /// The sealers that keep the group from starting or from making its next block, as this node sees them: they are
    /// not connected, are behind, abstain or do not vote. The set is empty while the group is able to make blocks.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub silent: BTreeSet<NodeId>,
    /// The sealers whose turns as the leader have lately taken much longer than those of the others.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub slow_sealers: Vec<SlowSealer>,
    /// The links to other groups, in the order of their chain ids.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<LinkStatus>,
    /// The connected members that announce another block than this node has at that height.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub on_other_branches: Vec<NodeId>,
    /// The number of other members of the group that the node is connected to.
    pub peers: u64,
    /// The number of blocks by which the node is behind the highest one that a peer has announced.
    pub blocks_behind: u64,
    /// The time of the last committed block, in milliseconds since 1970.
    pub block_time_ms: u64,
    /// How far the median of the sealers' clocks is ahead of the node's clock, in milliseconds. It is negative if the
    /// node's clock is ahead.
    pub clock_offset_ms: i64,
    /// Whether the node refuses a quorum-recovery document, either in its file `group.N.recovery` or in a peer's block.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub recovery_refused: bool,
    /// Whether the file `group.N.genesis` differed from block 0 when the group started.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub genesis_file_differs: bool,
    /// The latest transactions that have made the execution of a block fail on this node, oldest first (ADR 0120).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faulty_transactions: Vec<FaultyTransaction>,
}

/// A group's end of a link to another group (docs/guides/links.md). Times are in milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct LinkStatus {
    /// The peer's EVM chain id.
    pub chain_id: u64,
    /// Whether a vote has closed the link.
    pub closed: bool,
    /// The reason why the link is frozen, if it is.
    pub frozen: Option<String>,
    /// Whether it is frozen because a group has lost messages, which only a new generation repairs.
    pub has_lost_messages: bool,
    /// The number that both ends must share.
    pub generation: u32,
    /// The number of sent messages whose arrival the peer has not confirmed.
    pub unacknowledged: u64,
    /// The time since which none of those has been confirmed.
    pub backlog_since_ms: Option<u64>,
    /// The number of received messages that have not been executed successfully.
    pub unexecuted: u64,
    /// The time of the peer's newest announcement, or of the vote that has opened the link.
    pub announced_ms: u64,
    /// The time at which the link expires without a newer announcement.
    pub expires_ms: u64,
}

/// A sealer that keeps transactions waiting much longer than the other sealers do when it is the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SlowSealer {
    pub sealer: NodeId,
    /// The median time for which transactions have waited in its recent turns, in milliseconds.
    pub turn_ms: u64,
    /// The median of that time among the other sealers.
    pub others_ms: u64,
}

/// A transaction that a node has left out of its block, because executing it has failed in a way that the ledger's rules
/// do not provide for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct FaultyTransaction {
    pub hash: B256,
    pub sender: Address,
    /// The kind of failure: `panic`, `mismatch`, `data` or `error`.
    pub cause: String,
    /// The time at which the node found it, in seconds since 1970.
    pub found_at: i64,
}

impl GroupStatus {
    /// Returns whether the node has a block above the genesis block.
    pub const fn has_blocks(&self) -> bool {
        self.height > self.genesis_height
    }

    /// Returns whether the node is in sync and ready, which includes being connected to a quorum.
    ///
    /// `in_sync` alone is also true of a node that has just started and has no peers.
    pub const fn takes_part(&self) -> bool {
        self.in_sync && self.not_ready.is_none() && self.halted.is_none()
    }

    /// Returns whether the group has halted on this node because of a fault, and not because it was stopped.
    pub const fn has_failed(&self) -> bool {
        self.halted.is_some() && !self.stopped
    }

    /// Returns whether the node is a sealer that casts no votes, because it may have lost the record of earlier ones.
    pub const fn abstains(&self) -> bool {
        self.incarnation.is_some()
    }

    /// Returns whether the node is still opening the group, for example while it restores a backup.
    pub const fn is_opening(&self) -> bool {
        self.genesis_hash.is_none() && self.role.is_none() && self.not_ready.is_some() && self.halted.is_none()
    }
}

/// Returns the sealers that a group is waiting for, in ascending order, according to the best-informed of several nodes.
///
/// That is a node with the newest block, preferably a sealer, that sees the most live sealers and peers. The reports
/// are not combined, because a node that is cut off takes all others for silent.
pub fn silent_sealers<'a>(reports: impl IntoIterator<Item = &'a GroupStatus>) -> Vec<NodeId> {
    let running = reports.into_iter().filter(|it| it.halted.is_none());
    let best = running.max_by_key(|it| {
        (
            it.height,
            it.role == Some(GroupRole::Sealer),
            it.live.len(),
            it.peers,
            it.silent.len(),
        )
    });
    best.into_iter().flat_map(|it| &it.silent).copied().collect()
}

/// Returns whether a ledger of this height has yet to reach its node's trusted checkpoint.
pub fn is_below_checkpoint(history: &HistoryStatus, height: u64) -> bool {
    history.latest_checkpoint.is_none() && history.trusted_checkpoint.as_ref().is_some_and(|it| height < it.height)
}

/// The role of a node in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum GroupRole {
    /// The node takes part in the consensus.
    Sealer,
    /// The node follows the chain without voting.
    Observer,
    /// The node's ledger has never listed it as a member. It waits for the committee's votes, or for the block that
    /// admitted it.
    Joining,
    /// The node was a member according to its ledger, and has been removed.
    Removed,
    /// A role that this version does not know.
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
                "genesisHash": format!("0x{}", "11".repeat(32)), "settingsDigest": null, "height": 9, "blockHash": B256::ZERO,
                "view": 2, "leader": id, "sealers": [id], "role": "sealer", "inSync": true, "notReady": null,
                "halted": null, "live": [id], "stalled": true, "new": []
            }, "2": {"role": "witness"}}
        });
        let report: NodeStatus = serde_json::from_value(answer).unwrap();
        let group = |id: u32| &report.groups[&GroupId::try_from(id).unwrap()];
        assert_eq!((group(1).height, group(1).view, group(1).live.len()), (9, 2, 1));
        assert_eq!(group(1).role, Some(GroupRole::Sealer));
        assert!(group(1).takes_part() && !group(2).takes_part());
        assert!(group(1).stalled);
        let lonely = GroupStatus {
            not_ready: Some("it reaches 0 peers".into()),
            ..group(1).clone()
        };
        assert!(!lonely.takes_part());
        assert_eq!(group(2).role, Some(GroupRole::Other));
    }
}
