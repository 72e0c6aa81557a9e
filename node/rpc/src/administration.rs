//! The methods for administrators, as defined in [`client`](crate::client). The methods that change a node's groups are in
//! [`fisco`](crate::fisco).

use std::collections::BTreeMap;

use althing_types::backup::BackupStatus;
use althing_types::store::StoreStatus;
use althing_types::{B256, GroupId, NodeId};
use serde::Serialize;

use crate::backend::{CertificateStatus, GroupStatus, NodeStatus};
use crate::session::{Answer, Call};
use crate::work::Work;

/// The methods and how each is answered.
pub(crate) static METHODS: &[(&str, Work)] = &[
    ("althing_status", Work::Now(status)),
    ("althing_exchangeBundles", Work::Read(exchange_bundles)),
];

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StatusObject {
    version: String,
    protocol_version: u32,
    node_id: NodeId,
    started_at: u64,
    certificates: CertificateStatus,
    peers: BTreeMap<NodeId, CertificateStatus>,
    groups: BTreeMap<GroupId, GroupObject>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    stores: BTreeMap<GroupId, StoreStatus>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    backups: BTreeMap<GroupId, BackupStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    encryption: Option<althing_types::encryption::EncryptionStatus>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct GroupObject {
    genesis_hash: Option<B256>,
    settings_digest: Option<B256>,
    height: u64,
    block_hash: Option<B256>,
    view: u64,
    leader: Option<NodeId>,
    sealers: Vec<NodeId>,
    role: Option<&'static str>,
    in_sync: bool,
    not_ready: Option<String>,
    halted: Option<String>,
    forked_at: Option<u64>,
    stands_still: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    ticket: Option<B256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    past: Option<althing_types::available_range::PastStatus>,
    /// The checkpoints of this node, and the members that have all old states.
    history: althing_types::available_range::HistoryStatus,
    live: Vec<NodeId>,
    peers: u64,
}

impl From<GroupStatus> for GroupObject {
    fn from(status: GroupStatus) -> Self {
        let GroupStatus {
            genesis_hash,
            settings_digest,
            head,
            view,
            leader,
            sealers,
            role,
            in_sync,
            not_ready,
            halted,
            forked_at,
            stands_still,
            ticket,
            past,
            history,
            live,
            peers,
        } = status;
        Self {
            genesis_hash,
            settings_digest,
            height: head.map_or(0, |head| head.height),
            block_hash: head.map(|head| head.hash),
            view,
            leader,
            sealers,
            role: role.map(|role| role.as_str()),
            in_sync,
            not_ready,
            halted,
            forked_at,
            stands_still,
            ticket,
            past,
            history,
            live,
            peers,
        }
    }
}

/// `althing_status`: everything an operator asks before it disturbs a node. No parameters. Groups by number; a group that
/// could not be opened is there too, halted, with nulls for what is not known. `startedAt` and `notAfter` are in seconds since 1970;
/// `trust` and `issuer` tell how far a rollover of chain certificates has come, here and with each connected peer.
fn status(call: &Call<'_>) -> Answer {
    call.answer(&status_object(call.session.context.node.status()))
}

/// `althing_exchangeBundles`: the digests that the caller knows, and the bundles that it hands over. Both lists may be left out.
fn exchange_bundles(call: &Call<'_>) -> Answer {
    let known = call.arguments.optional(0, "digests")?.unwrap_or_default();
    let given = call.arguments.optional(1, "bundles")?.unwrap_or_default();
    call.answer(&call.session.context.node.exchange_bundles(given, &known))
}

/// The result of `althing_status`, which the metrics port serves too.
pub fn status_object(status: NodeStatus) -> impl Serialize {
    let NodeStatus {
        version,
        protocol_version,
        node_id,
        started_at,
        certificates,
        peers,
        groups,
        stores,
        backups,
        encryption,
    } = status;
    StatusObject {
        version,
        protocol_version,
        node_id,
        started_at,
        certificates,
        peers,
        groups: groups.into_iter().map(|(id, group)| (id, group.into())).collect(),
        stores,
        backups,
        encryption,
    }
}
