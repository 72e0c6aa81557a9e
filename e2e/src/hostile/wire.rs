//! A place in the network of group 1 under a node's identity, and the node's messages as an attacker would write them down.

use alloy_primitives::{B256, Bytes};
use alloy_rlp::{Encodable, RlpDecodable, RlpEncodable};
use althing_network::{
    Config, DialTarget, Lane, Lists, Network, NetworkHandle, PemText, ServedGroup, Settings, TlsEdition,
};
use althing_types::{CommitCertificate, GroupId};
use anyhow::Context;
use prometheus_client::registry::Registry;
use serde::Deserialize;

use crate::Member;

/// The modules of a group, as `node/replica/src/env/network.rs` numbers them.
pub(super) const CONSENSUS: u16 = 8;
pub(super) const SYNC: u16 = 9;
pub(super) const TRANSACTIONS: u16 = 10;
/// The kinds of sync messages, as `node/replication/src/sync/message.rs` numbers them.
pub(super) const STATUS: u8 = 0;
pub(super) const REQUEST: u8 = 1;
pub(super) const BLOCKS: u8 = 2;

#[derive(RlpEncodable)]
pub(super) struct Request {
    pub(super) from: u64,
    pub(super) count: u64,
}

#[derive(RlpEncodable)]
struct Status {
    height: u64,
    hash: B256,
    begun: bool,
    unix_ms: u64,
    abstains_through: u64,
    can_sign: bool,
    holdings: althing_types::AvailableRange,
}

#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct SyncedBlock {
    pub(super) block: Bytes,
    certificate: CommitCertificate,
}

#[derive(RlpEncodable)]
pub(super) struct OfClient {
    pub(super) client: u64,
    pub(super) transactions: Vec<Bytes>,
}

pub(super) const fn lane(module: u16) -> Lane {
    if module == CONSENSUS {
        Lane::Consensus
    } else {
        Lane::Bulk
    }
}

pub(super) fn sync_message(kind: u8, body: &impl Encodable) -> Bytes {
    [vec![kind], alloy_rlp::encode(body)].concat().into()
}

/// A status that claims block 2^40 and the year 1970.
pub(super) fn false_status() -> Bytes {
    sync_message(
        STATUS,
        &Status {
            height: 1 << 40,
            hash: B256::ZERO,
            begun: true,
            unix_ms: 1,
            abstains_through: 0,
            can_sign: true,
            holdings: Default::default(),
        },
    )
}

/// Reads a file in a node's folder.
pub(super) fn read(member: &Member, name: &str) -> anyhow::Result<String> {
    let file = member.folder.join(name);
    std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))
}

/// The addresses that a node dials.
pub(super) fn peers_of(member: &Member) -> anyhow::Result<Vec<String>> {
    #[derive(Deserialize)]
    struct Known {
        nodes: Vec<String>,
    }
    Ok(serde_json::from_str::<Known>(&read(member, "nodes.json")?)?.nodes)
}

/// Group 1, as a running member announces it.
pub(super) async fn group_of(member: &Member) -> anyhow::Result<ServedGroup> {
    Ok(ServedGroup {
        group: GroupId::try_from(1)?,
        genesis_hash: member.rpc(1)?.block_hash(0).await?.context("no block 0")?,
    })
}

/// Starts a network with the key and the certificate of a node of the standard edition.
pub(super) async fn join_as(member: &Member, group: ServedGroup, peers: Vec<String>) -> anyhow::Result<NetworkHandle> {
    let pem = |name: &str| read(member, name).map(|text| PemText::new(name, text));
    let settings = Settings {
        certificate: pem("conf/node.crt")?,
        key: pem("conf/node.key")?.into(),
        node_id: None,
        roots: vec![pem("conf/ca.crt")?],
        lists: Lists::default(),
        peers: peers
            .into_iter()
            .map(|address| DialTarget { address, node_id: None })
            .collect(),
    };
    let config = Config::new(TlsEdition::standard(), "127.0.0.1:0".parse()?, "a liar");
    let network = Network::start(config, settings, &mut Registry::default()).await?;
    // Nodes announce a group to an outsider only in reply to its own announcement.
    network.set_public(group.group, true);
    network.set_groups(vec![group]);
    Ok(network)
}
