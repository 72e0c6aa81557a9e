//! Peers that lie: with a certificate of the consortium, and with no place in the group.

use std::fs;
use std::io::{ErrorKind, Read};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, Bytes, TxKind, hex};
use alloy_rlp::RlpEncodable;
use althing_network::{Config, DialTarget, Inbox, Lane, Lists, Network, NetworkHandle, PemText, ServedGroup, Settings};
use althing_types::{B256, GroupId, NodeId};
use prometheus_client::registry::Registry;
use serde_json::json;
use tokio::net::TcpSocket;

use super::account::Account;
use super::client::Client;
use super::edition;
use super::folder::{Folder, genesis, identity};
use super::running::{PATIENCE, Running};

/// The modules of a group, as `node/replica/src/env/network.rs` numbers them.
const CONSENSUS: u16 = 8;
const SYNC: u16 = 9;
const TRANSACTIONS: u16 = 10;
const NO_MODULE: u16 = 99;

/// Where a node says it is.
#[derive(RlpEncodable)]
struct Status {
    height: u64,
    hash: B256,
    begun: bool,
    unix_ms: u64,
    abstains_through: u64,
    can_sign: bool,
    available: althing_types::AvailableRange,
}

/// The transactions of one client, as gossip carries them.
#[derive(RlpEncodable)]
struct OfClient {
    client: u64,
    transactions: Vec<Bytes>,
}

/// An agency's node that is no member of group 1, and says there what it likes.
struct Outsider {
    runtime: tokio::runtime::Runtime,
    network: NetworkHandle,
    victim: NodeId,
    consensus: Inbox,
}

impl Outsider {
    /// Connects without announcing any group.
    fn connect(folder: &Folder) -> Self {
        let own = folder.beside();
        let text = |name: &str| fs::read_to_string(own.file(&identity(name))).unwrap();
        let settings = Settings {
            certificate: PemText::new("node.crt", text("node.crt")),
            key: PemText::new("node.key", text("node.key")).into(),
            node_id: None,
            roots: vec![PemText::new("ca.crt", text("ca.crt"))],
            lists: Lists::default(),
            peers: vec![DialTarget {
                address: format!("127.0.0.1:{}", folder.ports.p2p),
                node_id: None,
            }],
        };
        let config = Config::new(edition().tls(), "127.0.0.1:0".parse().unwrap(), "a liar");
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let network = runtime.block_on(Network::start(config, settings, &mut Registry::default()));
        let network = network.unwrap();
        let consensus = network.register(GroupId::try_from(1).unwrap(), CONSENSUS, || ());
        let victim = folder.node_id.parse().unwrap();
        Self {
            runtime,
            network,
            victim,
            consensus,
        }
    }

    /// Connects as a node that knows the genesis hash of group 1, as a former member does.
    fn beside(folder: &Folder, running: &Running) -> Self {
        let outsider = Self::connect(folder);
        outsider.announce_group(running);
        outsider
    }

    fn announce_group(&self, running: &Running) {
        let group = GroupId::try_from(1).unwrap();
        let genesis = running.ask("getBlockHashByNumber", json!([1, "0x0"]))["result"].clone();
        let genesis_hash = serde_json::from_value(genesis).unwrap();
        self.network.set_public(group, true);
        self.network.set_groups(vec![ServedGroup { group, genesis_hash }]);
        running.until("it is connected", |_| !self.network.peers_of(group).is_empty());
    }

    fn say(&self, module: u16, payload: Vec<u8>) {
        let lane = if module == CONSENSUS {
            Lane::Consensus
        } else {
            Lane::Bulk
        };
        let group = GroupId::try_from(1).unwrap();
        let sent = self.network.send(&self.victim, lane, group, module, payload.into());
        assert!(sent.is_queued(), "{sent:?}");
    }
}

impl Drop for Outsider {
    fn drop(&mut self) {
        self.runtime.block_on(self.network.shutdown());
    }
}

/// A group of one that got a frame of an outsider, and has made a block of one honest transaction since.
fn after_frame(module: u16, frame: impl FnOnce(&Running) -> Vec<u8>, check: impl FnOnce(&Running)) {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    running.until("ready", |running| running.page("/readyz") == "ready\n");
    let outsider = Outsider::beside(&folder, &running);
    outsider.say(module, frame(&running));
    // A lane keeps its order: a frame that is counted shows that the one before it was delivered.
    outsider.say(NO_MODULE, vec![0]);
    until_one_is_unclaimed(&running);
    let hash = Account::new(&running, 2).send(Address::ZERO, vec![], 21_000).unwrap();
    super::voted::receipt(&running, &hash);
    check(&running);
}

/// A status that claims block 2^40 and the year 1970.
fn false_status(_: &Running) -> Vec<u8> {
    let status = Status {
        height: 1 << 40,
        hash: B256::ZERO,
        begun: true,
        unix_ms: 1,
        abstains_through: 0,
        can_sign: true,
        available: Default::default(),
    };
    [vec![0], alloy_rlp::encode(status)].concat()
}

#[test]
fn outsider_learns_nothing_of_a_group_until_it_shows_the_genesis_hash() {
    let folder = Folder::new();
    let mut running = super::voted::start(&folder);
    let outsider = Outsider::connect(&folder);
    let peer = || outsider.network.peers().into_iter().find(|peer| peer.lanes.len() == 2);
    running.until("it is connected", |_| peer().is_some());
    let sync = outsider.network.register(GroupId::try_from(1).unwrap(), SYNC, || ());
    // A node that read these would ask for blocks, and would disconnect the sender of the malformed message.
    outsider.say(SYNC, false_status(&running));
    outsider.say(SYNC, vec![0xff]);
    outsider.say(NO_MODULE, vec![0]);
    until_one_is_unclaimed(&running);
    let hash = Account::new(&running, 2).send(Address::ZERO, vec![], 21_000).unwrap();
    super::voted::receipt(&running, &hash);
    assert_eq!(running.ask("getSyncStatus", json!([1]))["result"]["peers"], json!([]));
    assert_eq!(running.times_said("malformed"), 0);
    assert_eq!(peer().unwrap().groups, []);
    assert!(sync.is_empty() && outsider.consensus.is_empty());

    outsider.announce_group(&running);
    outsider.say(SYNC, vec![0xff]);
    running.until_said("a sync message is malformed");
}

#[test]
fn group_that_serves_non_members_is_announced_to_an_outsider() {
    let folder = Folder::new();
    folder.write("conf/group.1.ini", "[sync]\nallow_free_node=true\n");
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    let outsider = Outsider::connect(&folder);
    running.until("it is announced", |_| {
        outsider.network.peers().iter().any(|peer| !peer.groups.is_empty())
    });
}

#[test]
fn node_stays_ready_when_an_outsider_claims_a_height() {
    after_frame(SYNC, false_status, |running| {
        assert_eq!(running.page("/readyz"), "ready\n")
    });
}

#[test]
fn clock_offset_stays_when_an_outsider_claims_a_time() {
    after_frame(SYNC, false_status, |running| {
        // The offset is computed twice a second, and an unchanged one leaves no trace.
        let began = Instant::now();
        running.until("it was computed three times", |running| {
            let page = running.page("/metrics");
            let offset = page.lines().find(|line| line.starts_with("althing_clock_offset"));
            assert_eq!(offset, Some("althing_clock_offset_milliseconds{group=\"1\"} 0"));
            began.elapsed() > Duration::from_millis(1500)
        });
    });
}

fn gossip(running: &Running) -> Vec<u8> {
    let transaction = Account::new(running, 1).sign(TxKind::Call(Address::ZERO), vec![], 21_000);
    alloy_rlp::encode(vec![OfClient {
        client: 1,
        transactions: vec![hex::decode(transaction).unwrap().into()],
    }])
}

#[test]
fn outsider_s_gossip_is_refused_when_the_node_is_not_listed_yet() {
    let folder = Folder::new();
    folder.write("conf/group.1.genesis", genesis(&[&folder.beside().node_id], 1));
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    let outsider = Outsider::beside(&folder, &running);
    outsider.say(TRANSACTIONS, gossip(&running));
    until_one_is_refused(&running);
}

#[test]
fn transaction_is_not_taken_when_an_outsider_gossips_it() {
    after_frame(TRANSACTIONS, gossip, |running| {
        let included = running.ask("getTotalTransactionCount", json!([1]));
        assert_eq!(included["result"]["txSum"], "0x1", "{included}");
        until_one_is_refused(running);
    });
}

#[test]
fn consensus_message_is_refused_when_an_outsider_sends_it() {
    after_frame(CONSENSUS, |_| vec![1; 1000], until_one_is_refused);
}

#[test]
fn outsider_gets_no_vote_when_it_connects_during_a_round() {
    let (folders, [running, other]) = super::voted::two_sealers();
    // Without a quorum the round stays open, and its messages are sent to each peer that connects.
    drop(other);
    Account::new(&running, 1).send(Address::ZERO, vec![], 21_000).unwrap();
    running.until("it has asked for the next view", |running| {
        running.ask("althing_status", json!([]))["result"]["groups"]["1"]["view"] != 0
    });
    let outsider = Outsider::beside(&folders[0], &running);
    // Silence leaves no trace to wait for.
    let began = Instant::now();
    running.until("a second has passed", |_| {
        assert!(outsider.consensus.is_empty());
        began.elapsed() > Duration::from_secs(1)
    });
}

#[test]
fn status_is_forgotten_when_its_peer_announces_no_group() {
    let folder = Folder::new();
    let running = super::voted::start(&folder);
    let outsider = Outsider::beside(&folder, &running);
    let is_listed = |running: &Running| running.ask("getSyncStatus", json!([1]))["result"]["peers"] != json!([]);
    let tells = |running: &Running| {
        outsider.say(SYNC, false_status(running));
        is_listed(running)
    };
    running.until("it is listed", tells);
    outsider.network.set_groups(vec![]);
    running.until("it has left the group", |running| !is_listed(running));
    running.until("it is listed again", tells);
    running.until("it is forgotten", |running| !is_listed(running));
}

fn until_one_is_unclaimed(running: &Running) {
    running.until("the frames have come", |running| {
        let page = running.page("/metrics");
        page.lines()
            .any(|line| line.contains("\"unclaimed\"") && line.ends_with(" 1"))
    });
}

fn until_one_is_refused(running: &Running) {
    running.until("it is refused", |running| {
        let page = running.page("/metrics");
        page.lines()
            .any(|line| line.contains("no_member") && line.ends_with(" 1"))
    });
}

#[test]
fn log_stays_short_when_a_peer_keeps_announcing_other_ledgers() {
    let folder = Folder::new();
    let mut running = Running::start(&folder.file("config.ini"), folder.ports);
    let outsider = Outsider::beside(&folder, &running);
    running.until("a thousand are counted", |running| {
        for number in 0..50 {
            outsider.network.set_groups(vec![ServedGroup {
                group: GroupId::try_from(1).unwrap(),
                genesis_hash: B256::repeat_byte(number),
            }]);
        }
        let page = running.page("/metrics");
        let counted = page
            .lines()
            .find_map(|line| line.strip_prefix("althing_network_genesis_differs_total "));
        counted.unwrap().parse::<u64>().unwrap() >= 1000
    });
    let lines = running.times_said("another ledger");
    assert!((1..=3).contains(&lines), "{lines} lines");
}

#[test]
fn web_page_stops_no_group_even_with_the_token() {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    let mut foreign = Client::plain(folder.ports.rpc).of_page("https://example.com");
    let refused = foreign.ask("eth_blockNumber", json!([])).unwrap();
    assert_eq!(refused["error"]["code"], -32600, "{refused}");
    let mut page = Client::with_token(folder.ports.rpc, &running.token()).of_page("http://localhost:3000");
    let refused = page.ask("stopGroup", json!([1])).unwrap();
    assert_eq!(refused["error"]["code"], 4100, "{refused}");
    assert_eq!(page.ask("eth_blockNumber", json!([])).unwrap()["result"], "0x0");
}

#[test]
fn silent_connections_keep_nobody_from_the_metrics_port() {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    let address = ("127.0.0.1", folder.ports.metrics);
    let mut silent: Vec<TcpStream> = (0..300).map(|_| TcpStream::connect(address).unwrap()).collect();
    assert_eq!(running.page("/livez"), "live\n");
    let first = silent.first_mut().unwrap();
    first.set_read_timeout(Some(PATIENCE)).unwrap();
    let read = first.read(&mut [0]).map_err(|error| error.kind());
    assert!(
        matches!(read, Ok(0) | Err(ErrorKind::ConnectionReset)),
        "the oldest is not closed: {read:?}"
    );
}

#[test]
fn probe_keeps_its_connection_when_another_address_floods() {
    let folder = Folder::new();
    let _running = Running::start(&folder.file("config.ini"), folder.ports);
    let mut probe = Client::plain(folder.ports.metrics);
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let mut silent = vec![];
        for _ in 0..100 {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 2], 0).into()).unwrap();
            silent.push(
                socket
                    .connect(([127, 0, 0, 1], folder.ports.metrics).into())
                    .await
                    .unwrap(),
            );
        }
        let closed = tokio::time::timeout(PATIENCE, silent[0].readable()).await;
        assert!(closed.is_ok(), "the flood's oldest is closed");
    });
    assert_eq!(probe.get("/livez").unwrap(), "live\n");
}

#[test]
fn admin_token_is_private_and_ends_when_the_node_restarts() {
    let folder = Folder::new();
    let start = || Running::start(&folder.file("config.ini"), folder.ports);
    let file = folder.file("data/admin.token");
    let former = start().token();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o644)).unwrap();
    let running = start();
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let refused = Client::with_token(folder.ports.rpc, &former).ask("stopGroup", json!([1]));
    assert_eq!(refused.unwrap()["error"]["code"], 4100);
    assert_eq!(running.ask("stopGroup", json!([1]))["result"]["code"], "0x0");
}

#[test]
fn ledger_opens_when_clients_ask_for_every_descriptor() {
    let folder = Folder::new();
    let mut limited = Command::new("prlimit");
    limited.args(["--nofile=300:300", env!("CARGO_BIN_EXE_althing-node")]);
    let running = Running::start_by(limited, &folder.file("config.ini"), folder.ports);
    let mut admin = Client::with_token(folder.ports.rpc, &running.token());
    let mut ask = |method: &str| admin.ask(method, json!([1])).unwrap()["result"].take();
    assert_eq!(ask("stopGroup")["code"], "0x0");
    running.until("the group to stop", |_| ask("queryGroupStatus")["status"] == "STOPPED");
    let address = ("127.0.0.1", folder.ports.rpc);
    let _silent: Vec<TcpStream> = (0..330).map(|_| TcpStream::connect(address).unwrap()).collect();
    assert_eq!(running.page("/livez"), "live\n");
    assert_eq!(ask("startGroup")["code"], "0x0");
}
