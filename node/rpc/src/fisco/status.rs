//! The FISCO methods that report the state of the consensus, block sync and on-chain settings.

use althing_types::genesis::ConsensusKind;
use althing_types::{B256, NodeId};
use serde::{Serialize, Serializer};
use serde_json::{Map, Value, json};

use crate::backend::{ConsensusStatus, GroupBackend};
use crate::fisco::error;
use crate::fisco::parameters::{group, group_id};
use crate::session::{Answer, Call};
use crate::types::Quantity;

/// FISCO's module number for PBFT. Status responses report a `protocolId` of `group << 16 | module`.
const MODULE_PBFT: u32 = 8;
const MODULE_SYNC: u32 = 9;
const MODULE_RAFT: u32 = 11;

/// The `node_index` that FISCO reports for a node that is not a sealer.
const OBSERVER_INDEX: u64 = u16::MAX as u64;

/// Handles FISCO's `getPbftView`. It returns a number that rises while the node is healthy (see `SyntheticViews`)
/// instead of the real view, and fails for Raft.
pub(super) fn pbft_view(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let status = group.consensus_status();
    match (group.info().consensus, status.view) {
        (ConsensusKind::Pbft | ConsensusKind::Aura, Some(_)) => call.answer(&Quantity(status.synthetic_views.own)),
        _ => Err(error::no_view()),
    }
}

/// Handles FISCO's `getConsensusStatus`: returns this node's consensus state, and a health indicator as each sealer's
/// view (see `SyntheticViews`).
pub(super) fn consensus(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let status = group.consensus_status();
    let views: Vec<Value> = status
        .synthetic_views
        .sealers
        .iter()
        .map(|(node, view)| json!({"nodeId": node, "view": view}))
        .collect();
    call.answer(&json!([Value::Object(own_status(&*group, &status)), views]))
}

fn own_status(group: &dyn GroupBackend, status: &ConsensusStatus) -> Map<String, Value> {
    let info = group.info();
    let head = group.head();
    let index = status.sealers.iter().position(|sealer| *sealer == info.own);
    let module = match info.consensus {
        ConsensusKind::Raft => MODULE_RAFT,
        ConsensusKind::Pbft | ConsensusKind::Aura => MODULE_PBFT,
    };
    let mut object = Map::new();
    let mut set = |key: &str, value: Value| drop(object.insert(key.to_owned(), value));
    set("accountType", json!(u8::from(index.is_some())));
    set("allowFutureBlocks", json!(true));
    set("cfgErr", json!(false));
    set("connectedNodes", json!(status.connected));
    set("consensusedBlockNumber", json!(head.height.saturating_add(1)));
    set("groupId", json!(info.group));
    set("highestblockHash", json!(head.hash));
    set("highestblockNumber", json!(head.height));
    set("leaderFailed", json!(status.leader_failed));
    set(
        "max_faulty_leader",
        json!(info.consensus.fault_model().faults_tolerated(status.sealers.len())),
    );
    set("nodeId", json!(info.own));
    set("nodeNum", json!(status.sealers.len()));
    set("node_index", json!(index.map_or(OBSERVER_INDEX, |index| index as u64)));
    set("omitEmptyBlock", json!(info.steps.is_none()));
    if let Some(steps) = info.steps {
        set("stepDuration", json!(steps.duration_ms()));
    }
    set("protocolId", json!(info.group.get() << 16 | module));
    for (position, sealer) in status.sealers.iter().enumerate() {
        set(&format!("sealer.{position}"), json!(sealer));
    }
    if let Some(leader) = &status.leader {
        set("leaderId", json!(leader));
        set(
            "leaderIdx",
            json!(status.sealers.iter().position(|sealer| sealer == leader)),
        );
    }
    if let Some(view) = status.view {
        set("currentView", json!(status.synthetic_views.own));
        set("toView", json!(status.synthetic_views.own));
        set("consensusView", json!(view));
    }
    object
}

/// Serialises a hash as hex without the `0x` prefix.
struct BareHash(B256);

impl Serialize for BareHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{:x}", self.0))
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct SyncObject {
    block_number: u64,
    genesis_hash: BareHash,
    is_syncing: bool,
    known_highest_number: u64,
    known_latest_hash: BareHash,
    latest_hash: BareHash,
    node_id: NodeId,
    peers: Vec<PeerObject>,
    protocol_id: u32,
    tx_pool_size: String,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PeerObject {
    block_number: u64,
    genesis_hash: BareHash,
    latest_hash: BareHash,
    node_id: NodeId,
}

/// Handles FISCO's `getSyncStatus`: returns the heights of this node and its peers. It also works while the node is
/// joining.
pub(super) fn sync(call: &Call<'_>) -> Answer {
    let group = call
        .session
        .group_even_if_joining(group_id(call)?)
        .map_err(error::group)?;
    let info = group.info();
    let head = group.head();
    let status = group.sync_status();
    let pool = group.pool_status();
    let peer = |peer: crate::backend::PeerHead| PeerObject {
        block_number: peer.head.height,
        genesis_hash: BareHash(peer.genesis_hash),
        latest_hash: BareHash(peer.head.hash),
        node_id: peer.node_id,
    };
    call.answer(&SyncObject {
        block_number: head.height,
        genesis_hash: BareHash(info.genesis_hash),
        is_syncing: status.syncing,
        known_highest_number: status.highest.height,
        known_latest_hash: BareHash(status.highest.hash),
        latest_hash: BareHash(head.hash),
        node_id: info.own,
        peers: status.peers.into_iter().map(peer).collect(),
        protocol_id: info.group.get() << 16 | MODULE_SYNC,
        tx_pool_size: (pool.pending + pool.queued).to_string(),
    })
}

/// Handles FISCO's `getSystemConfigByKey`: returns the current value of an on-chain setting.
pub(super) fn system_config(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let key: String = call.arguments.required(1, "key")?;
    match group.system_config(&key).map_err(error::backend)? {
        Some(value) => call.answer(&value),
        None => Err(error::no_system_config(&key)),
    }
}
