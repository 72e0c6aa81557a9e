//! The FISCO methods that describe the node, its peers and a group's members.

use std::collections::BTreeSet;

use althing_types::NodeId;
use serde::Serialize;

use crate::backend::PeerInfo;
use crate::fisco::error;
use crate::fisco::parameters::group;
use crate::session::{Answer, Call};

/// The FISCO BCOS version that the node reports as its own. FISCO's SDKs select their formats by it.
pub(crate) const FISCO_VERSION: &str = "2.11.0";

#[derive(Serialize)]
struct VersionObject {
    #[serde(rename = "FISCO-BCOS Version")]
    fisco: String,
    #[serde(rename = "Supported Version")]
    supported: &'static str,
    #[serde(rename = "Althing Version")]
    althing: String,
    #[serde(rename = "Chain Id")]
    chain_id: String,
    #[serde(rename = "Build Time")]
    build_time: String,
    #[serde(rename = "Build Type")]
    build_type: String,
    #[serde(rename = "Git Branch")]
    git_branch: String,
    #[serde(rename = "Git Commit Hash")]
    git_commit: String,
}

/// Handles FISCO's `getClientVersion`: returns version and build information.
pub(super) fn client_version(call: &Call<'_>) -> Answer {
    let client = call.session.context.node.client_version();
    call.answer(&VersionObject {
        fisco: format!("{FISCO_VERSION}{}", client.version_suffix),
        supported: FISCO_VERSION,
        althing: client.version,
        chain_id: client.chain_id.to_string(),
        build_time: client.build_time,
        build_type: client.build_type,
        git_branch: client.git_branch,
        git_commit: client.git_commit,
    })
}

/// Handles FISCO's `getGroupList`: returns the running groups that this client may read.
pub(super) fn group_list(call: &Call<'_>) -> Answer {
    let verdicts = call.session.verdicts();
    let admitting = verdicts.filter_map(|(id, verdict)| verdict.is_ok().then_some(id));
    call.answer(&admitting.collect::<Vec<_>>())
}

/// Handles FISCO's `getNodeIDList`: returns the IDs of this node and all connected peers. The group parameter is
/// ignored.
pub(super) fn node_ids(call: &Call<'_>) -> Answer {
    let node = &call.session.context.node;
    let peers = node.peers().into_iter().map(|peer| peer.node_id);
    call.answer(
        &std::iter::once(node.own().node_id)
            .chain(peers)
            .collect::<Vec<NodeId>>(),
    )
}

#[derive(Serialize)]
struct PeerObject {
    #[serde(rename = "NodeID")]
    node_id: NodeId,
    #[serde(rename = "IPAndPort")]
    address: String,
    #[serde(rename = "Agency")]
    agency: String,
    #[serde(rename = "Node")]
    name: String,
    #[serde(rename = "Topic")]
    topics: Vec<String>,
}

impl From<PeerInfo> for PeerObject {
    fn from(peer: PeerInfo) -> Self {
        Self {
            node_id: peer.node_id,
            address: peer.address.map(|address| address.to_string()).unwrap_or_default(),
            agency: peer.agency,
            name: peer.name,
            topics: peer.topics.to_vec(),
        }
    }
}

/// Handles FISCO's `getPeers`: describes all connected peers. The group parameter is ignored.
pub(super) fn peers(call: &Call<'_>) -> Answer {
    let peers = call.session.context.node.peers();
    call.answer(&peers.into_iter().map(PeerObject::from).collect::<Vec<_>>())
}

/// Handles FISCO's `getNodeInfo`: returns this node's identity, address and topics.
pub(super) fn own(call: &Call<'_>) -> Answer {
    call.answer(&PeerObject::from(call.session.context.node.own()))
}

/// Handles FISCO's `queryPeers`: returns the configured peer addresses.
pub(super) fn configured_peers(call: &Call<'_>) -> Answer {
    call.answer(&call.session.context.node.configured_peers())
}

/// Rejects FISCO's `addPeers` and `erasePeers`, which are not supported. It returns a JSON-RPC error, because an
/// application might overlook a failure code in the result.
pub(super) fn change_peers(_: &Call<'_>) -> Answer {
    Err(error::no_dynamic_peers())
}

/// Handles FISCO's `getGroupPeers`: returns all sealers and observers in ascending order, whether connected or not.
pub(super) fn group_peers(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let members: BTreeSet<NodeId> = group.sealers().into_iter().chain(group.observers()).collect();
    call.answer(&members)
}

/// Handles FISCO's `getSealerList` and `getEpochSealersList`. Both return all sealers, because every sealer votes on
/// every block.
pub(super) fn sealers(call: &Call<'_>) -> Answer {
    call.answer(&group(call)?.sealers())
}

/// Handles FISCO's `getObserverList`: returns the group's non-voting members.
pub(super) fn observers(call: &Call<'_>) -> Answer {
    call.answer(&group(call)?.observers())
}
