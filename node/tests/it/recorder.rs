//! Records the frames between two sealers for `tests/recorded`, when `make record` runs it. `src/recorded_frames_tests.rs` reads them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use alloy_primitives::{Address, B256};
use alloy_rlp::Decodable as _;
use althing_network::{
    Config, DialTarget, Inbox, Lane, Lists, Network, NetworkHandle, PEER_PROTOCOLS, PemText, ServedGroup, Settings,
};
use althing_replication::snapshot::Page;
use althing_types::{GroupId, NodeId};
use bytes::Bytes;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use serde_json::json;

use crate::suite::account::Account;
use crate::suite::edition;
use crate::suite::folder::{Folder, identity};
use crate::suite::recorded::{RECOVERY, genesis_of, recover, require_recording};
use crate::suite::running::Running;
use crate::suite::voted::receipt;

/// A module of a group, and the first byte of a payload. All RLP lists count as 0xc0, and the messages of snapshots by the kind of their item.
type Kind = (u16, u8);

const MODULES: std::ops::RangeInclusive<u16> = 8..=13;
const TRANSACTIONS: Kind = (10, 0xc0);
/// Under Raft, this is a candidate's request and the next kind its answer.
const ROUND_CHANGE: Kind = (8, 3);

/// The line between two nodes.
#[derive(Default)]
struct Line {
    /// The longest frame of each kind.
    seen: BTreeMap<Kind, Bytes>,
    is_lost: Option<fn(Kind) -> bool>,
    /// The last round change on its way to each end.
    round_changes: BTreeMap<NodeId, Bytes>,
    /// The kind of item that each request of a snapshot asked for, by its id.
    asked: BTreeMap<u64, u8>,
}

impl Line {
    /// Returns whether the frame arrives.
    fn carry(&mut self, to: NodeId, module: u16, payload: &Bytes) -> bool {
        let byte = match module {
            12 => {
                let fields: Vec<u64> = {
                    let mut list = alloy_rlp::Header::decode_bytes(&mut &payload[..], true).unwrap();
                    (0..3).map(|_| u64::decode(&mut list).unwrap()).collect()
                };
                self.asked.insert(fields[0], fields[2] as u8);
                fields[2] as u8
            }
            13 => self.asked[&Page::decode(payload).unwrap().id],
            _ => payload[0].min(0xc0),
        };
        if (module, byte) == ROUND_CHANGE {
            self.round_changes.insert(to, payload.clone());
        }
        let longest = self.seen.entry((module, byte)).or_default();
        if longest.len() < payload.len() {
            longest.clone_from(payload);
        }
        !self.is_lost.is_some_and(|is_lost| is_lost((module, byte)))
    }
}

/// A peer of `node` with the identity of `other`.
async fn stand_in(node: &Folder, other: &Folder, served: ServedGroup) -> (NetworkHandle, NodeId, Vec<Inbox>) {
    let text = |name: &str| PemText::new(name, fs::read_to_string(other.file(&identity(name))).unwrap());
    let settings = Settings {
        certificate: text("node.crt"),
        key: text("node.key").into(),
        node_id: None,
        roots: vec![text("ca.crt")],
        lists: Lists::default(),
        peers: vec![DialTarget {
            address: format!("127.0.0.1:{}", node.ports.p2p),
            node_id: None,
        }],
    };
    let config = Config::new(edition().tls(), "127.0.0.1:0".parse().unwrap(), "recorder");
    let network = Network::start(config, settings, &mut Registry::default())
        .await
        .unwrap();
    let inboxes = MODULES.map(|module| network.register(served.group, module, || ()));
    let inboxes = inboxes.collect();
    network.set_public(served.group, true);
    network.set_groups(vec![served]);
    (network, node.node_id.parse().unwrap(), inboxes)
}

async fn relay(ends: [(NetworkHandle, NodeId, Vec<Inbox>); 2], group: GroupId, line: Arc<Mutex<Line>>) {
    let mut ticks = tokio::time::interval(std::time::Duration::from_millis(5));
    loop {
        ticks.tick().await;
        for ((.., inboxes), (network, to, _)) in ends.iter().zip(ends.iter().rev()) {
            for (module, inbox) in MODULES.zip(inboxes) {
                while inbox.serve(|frame| {
                    if line.lock().carry(*to, module, &frame.payload) {
                        let _ = network.send(to, frame.lane, group, module, frame.payload);
                    }
                }) {}
            }
        }
    }
}

fn record(folder: &Path, consensus: &str) {
    let first = Folder::new();
    let folders = [first.beside(), first];
    let text = genesis_of(&[&folders[0].node_id, &folders[1].node_id], consensus, "storage");
    let start = |folder: &Folder| {
        folder.write("conf/group.1.genesis", &text);
        Running::start(&folder.file("config.ini"), folder.ports)
    };
    let [one, other] = folders.each_ref().map(start);
    let hash = |found: &serde_json::Value| serde_json::from_value::<B256>(found.clone()).unwrap();
    let served = ServedGroup {
        group: GroupId::try_from(1).unwrap(),
        genesis_hash: hash(&one.ask("getBlockHashByNumber", json!([1, "0x0"]))["result"]),
    };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let line = Arc::<Mutex<Line>>::default();
    let ends = [(0, 1), (1, 0)].map(|(node, as_)| runtime.block_on(stand_in(&folders[node], &folders[as_], served)));
    let networks = ends.each_ref().map(|(network, to, _)| (network.clone(), *to));
    runtime.spawn(relay(ends, served.group, Arc::clone(&line)));
    let sees = |kind: Kind| one.until(&format!("{kind:?}"), |_| line.lock().seen.contains_key(&kind));
    let mut account = Account::new(&one, 1);
    for _ in 0..14 {
        receipt(&one, &account.send(Address::ZERO, vec![], 21_000).unwrap());
    }

    // Without votes the round ends, and without transactions their hashes are announced and asked for.
    line.lock().is_lost = Some(|kind| kind.0 == 8 || kind == TRANSACTIONS);
    let large = |node, number| Account::new(node, number).send(Address::ZERO, vec![1; 3_000], 500_000);
    let waiting = [large(&one, 2), large(&other, 3)];
    sees((10, 1));
    if consensus == "pbft" {
        sees(ROUND_CHANGE);
    }
    // The voter asks for the transactions of a compact proposal.
    line.lock().is_lost = Some(|kind| kind == TRANSACTIONS);
    sees((8, 0x13));
    line.lock().is_lost = None;
    waiting
        .iter()
        .for_each(|hash| drop(receipt(&one, hash.as_ref().unwrap())));
    // A late round change is answered with the certificate.
    one.until("a certificate", |_| {
        let line = line.lock();
        if line.seen.contains_key(&(8, 4)) {
            return true;
        }
        for (network, to) in &networks {
            if let Some(late) = line.round_changes.get(to) {
                let _ = network.send(to, Lane::Consensus, served.group, 8, late.clone());
            }
        }
        false
    });

    // Only now, because its envelope hides the kinds of later messages.
    recover(&one, &folders.each_ref());

    // A wiped node fetches the headers below its checkpoint, a snapshot and blocks.
    other.stop();
    fs::remove_dir_all(folders[1].file("data")).unwrap();
    let other = start(&folders[1]);
    [(13, 6), (13, 5), (9, 2)].into_iter().for_each(sees);
    waiting
        .iter()
        .for_each(|hash| drop(receipt(&other, hash.as_ref().unwrap())));

    fs::create_dir_all(folder).unwrap();
    let status = one.ask("althing_status", json!([]));
    fs::write(
        folder.join("genesis"),
        hash(&status["result"]["groups"]["1"]["genesisHash"]),
    )
    .unwrap();
    fs::copy(folders[0].file(RECOVERY), folder.join("recovery")).unwrap();
    // All but the consensus is the same under both protocols.
    let is_kept = |module: u16| module == 8 || consensus == "pbft";
    for ((module, byte), payload) in line.lock().seen.iter().filter(|(kind, _)| is_kept(kind.0)) {
        fs::write(folder.join(format!("{module}-{byte:02x}")), payload).unwrap();
    }
}

#[test]
fn frames_of_the_newest_peer_protocol_are_recorded() {
    for consensus in ["pbft", "raft"] {
        let newest = format!("frames/{}/{consensus}", PEER_PROTOCOLS.end());
        require_recording(&newest, |to| record(to, consensus));
    }
}
