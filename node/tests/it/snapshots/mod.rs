//! Nodes that join from a snapshot.

mod long;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;

use alloy_primitives::{Address, TxKind, U256, address};
use alloy_sol_types::{SolCall, sol};
use althing_governance::fisco_abi::{DAG_TRANSFER, DagTransfer};
use althing_network::{Config, DialTarget, Inbound, Lane, Lists, Network, PemText, ServedGroup, Settings};
use althing_replication::snapshot::{Ask, Item};
use althing_types::{FiscoRequest, GroupId, NodeId};
use prometheus_client::registry::Registry;
use serde_json::{Value, json};

use crate::suite::account::{Account, account_key, signed};
use crate::suite::client::Client;
use crate::suite::edition;
use crate::suite::folder::{Folder, genesis, identity};
use crate::suite::running::Running;
use crate::suite::voted::{number, receipt};

sol! {
    function addObserver(string node) returns (int256);
    function addSealer(string node) returns (int256);
}

const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
pub(crate) const FAST: &str = "[consensus]\nmin_block_generation_time=0\n";
const PRUNING: &str = "[consensus]\nmin_block_generation_time=0\n[retention]\nblocks=1000\ncopies=0\n";
const STORED: &str = "the snapshot is checked and stored";

/// The first node seals, with one transaction in a block. Each node dials those before it.
fn folders(count: usize, state: &str, interval: u64) -> Vec<Folder> {
    let mut folders = vec![Folder::new()];
    (1..count).for_each(|_| folders.push(folders[0].beside()));
    let text = genesis(&[folders[0].node_id.as_str()], 1)
        .replace("max_trans_num=1000", "max_trans_num=1")
        .replace("type=storage", &format!("type={state}\nsnapshot_interval={interval}"));
    for (at, folder) in folders.iter().enumerate() {
        folder.write("conf/group.1.genesis", &text);
        folder.write("conf/group.1.ini", FAST);
        dial(folder, &folders[..at]);
    }
    folders
}

fn dial(folder: &Folder, peers: &[Folder]) {
    let addresses: Vec<_> = peers.iter().map(|it| format!("127.0.0.1:{}", it.ports.p2p)).collect();
    folder.write("nodes.json", json!({"nodes": addresses}).to_string());
}

pub(crate) fn start(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

pub(crate) fn status(running: &Running) -> Value {
    running.ask("althing_status", json!([]))["result"]["groups"]["1"].clone()
}

pub(crate) fn height(running: &Running) -> u64 {
    let answer = running.ask("eth_blockNumber", json!([]));
    answer.get("result").map_or(0, number)
}

fn oldest(running: &Running, part: &str) -> u64 {
    status(running)["past"]["oldest"][part].as_u64().unwrap_or(0)
}

fn is_in_sync(running: &Running) -> bool {
    running.page("/readyz") == "ready\n"
}

pub(crate) fn is_ready(running: &Running) {
    running.until("ready", is_in_sync);
}

/// Also for a long way: only a standstill fails.
pub(crate) fn reaches(running: &Running, wanted: u64) {
    while height(running) < wanted {
        let before = height(running);
        running.until("a further block", |it| height(it) > before.min(wanted - 1));
    }
}

pub(crate) fn call(account: &mut Account<'_>, to: Address, input: Vec<u8>) -> Value {
    let hash = account.send(to, input, 20_000_000).unwrap();
    receipt(account.running, &hash)
}

pub(crate) fn admit(account: &mut Account<'_>, folder: &Folder) {
    let node = folder.node_id.clone();
    call(account, CONSENSUS, addObserverCall { node }.abi_encode());
}

fn promote(account: &mut Account<'_>, folder: &Folder, running: &Running) {
    let node = folder.node_id.clone();
    call(account, CONSENSUS, addSealerCall { node }.abi_encode());
    running.until("it seals", |it| status(it)["role"] == "sealer" && is_in_sync(it));
}

pub(crate) fn agree(one: &Running, other: &Running, method: &str, params: Value) {
    let answers = [one, other].map(|it| it.ask(method, params.clone()));
    assert!(
        !answers[0]["result"].is_null() && answers[0] == answers[1],
        "{answers:?}"
    );
}

/// A thread that works until this is dropped.
pub(crate) struct Background(Arc<AtomicBool>, Option<JoinHandle<()>>);

impl Background {
    fn repeat(mut work: impl FnMut() + Send + 'static) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&is_over);
        let thread = std::thread::spawn(move || {
            while !seen.load(Ordering::Relaxed) {
                work();
            }
        });
        Self(is_over, Some(thread))
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
        let _ = self.1.take().unwrap().join();
    }
}

/// A FISCO transaction that writes a new slot.
fn saving(random_id: u64, block_limit: u64) -> String {
    let save = DagTransfer::userSaveCall::new((random_id.to_string(), U256::ONE));
    let request = FiscoRequest {
        random_id: U256::from(random_id),
        block_limit,
        to: TxKind::Call(DAG_TRANSFER),
        input: save.abi_encode().into(),
        chain_id: 20_260,
        group_id: 1,
        ..FiscoRequest::default()
    };
    signed(&*account_key(9), request)
}

/// Keeps the pool of a node full up to a height, and then sends one transaction after another. The randomids count from 1.
fn load(folder: &Folder, full_until: u64) -> Background {
    let mut client = Client::plain(folder.ports.rpc);
    let mut sent = 0;
    Background::repeat(move || {
        let height = number(&client.ask("eth_blockNumber", json!([])).unwrap()["result"]);
        while sent < (height + 200).min(full_until).max(height + 1) {
            sent += 1;
            let raw = saving(sent, height + 900);
            client.ask("eth_sendRawTransaction", json!([raw])).unwrap();
        }
        std::thread::sleep(Duration::from_millis(200));
    })
}

/// A member that passes on the statuses and answers of an honest one, and the requests of its victim. `change` gets each message with its module.
pub(crate) fn forger(
    own: &Folder,
    (honest, running): (&Folder, &Running),
    victim: &Folder,
    mut change: impl FnMut(u16, &mut [u8]) + Send + 'static,
) -> Background {
    let text = |name: &str| PemText::new(name, std::fs::read_to_string(own.file(&identity(name))).unwrap());
    let address = |folder: &Folder| DialTarget {
        address: format!("127.0.0.1:{}", folder.ports.p2p),
        node_id: None,
    };
    let settings = Settings {
        certificate: text("node.crt"),
        key: text("node.key").into(),
        node_id: None,
        roots: vec![text("ca.crt")],
        lists: Lists::default(),
        peers: vec![address(honest), address(victim)],
    };
    let config = Config::new(edition().tls(), "127.0.0.1:0".parse().unwrap(), "a forger");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let group = GroupId::try_from(1).unwrap();
    let network = runtime.block_on(Network::start(config, settings, &mut Registry::default()));
    let network = network.unwrap();
    let (wake, woken) = mpsc::channel();
    let inboxes = [9, 12, 13].map(|module| {
        let wake = wake.clone();
        (
            module,
            network.register(group, module, move || wake.send(()).unwrap_or_default()),
        )
    });
    let zero = running.ask("getBlockHashByNumber", json!([1, "0x0"]))["result"].clone();
    let genesis_hash = serde_json::from_value(zero).unwrap();
    network.set_public(group, true);
    network.set_groups(vec![ServedGroup { group, genesis_hash }]);
    let [honest, victim] = [honest, victim].map(|it| it.node_id.parse::<NodeId>().unwrap());
    Background::repeat(move || {
        let _entered = runtime.enter();
        let _ = woken.recv_timeout(Duration::from_millis(20));
        for (module, inbox) in &inboxes {
            let mut pass_on = |Inbound { peer, payload, .. }: Inbound| {
                let mut bytes = payload.to_vec();
                change(*module, &mut bytes);
                let to = if peer == honest { victim } else { honest };
                let _ = network.send(&to, Lane::Bulk, group, *module, bytes.into());
            };
            while inbox.serve(&mut pass_on) {}
        }
    })
}

#[test]
fn wiped_node_joins_a_pruned_group_and_names_a_forger() {
    // One sealer makes the blocks that nobody may prune much faster than four.
    let folders = folders(5, "storage", 50);
    let wiped = &folders[3];
    let liar = &folders[4];
    folders.iter().for_each(|it| it.write("conf/group.1.ini", PRUNING));
    let first = start(&folders[0]);
    is_ready(&first);
    let mut account = Account::new(&first, 1);
    folders[1..].iter().for_each(|it| admit(&mut account, it));
    let under_load = load(&folders[0], 1_060);
    reaches(&first, 1_060);
    first.until("it prunes", |it| oldest(it, "body") > 2);
    let mut others: Vec<Running> = folders[1..4].iter().map(start).collect();
    for (folder, node) in folders[1..].iter().zip(&others) {
        node.until("it has joined", |it| oldest(it, "body") > 2 && is_in_sync(it));
        promote(&mut account, folder, node);
    }
    drop(others.pop());
    std::fs::remove_dir_all(wiped.file("data")).unwrap();

    // At first it knows only the forger.
    dial(wiped, &[]);
    let mut joiner = start(wiped);
    let mut is_chunks = false;
    let forger = forger(liar, (&folders[0], &first), wiped, move |module, bytes| match module {
        12 => is_chunks = matches!(Ask::decode(bytes).unwrap().item, Item::Chunks { .. }),
        13 if is_chunks && bytes.len() > 100 => *bytes.last_mut().unwrap() ^= 2,
        _ => {}
    });
    let alarm = joiner.until_said("snapshot_refused");
    let words = [
        &liar.node_id[..8],
        "is refused: chunk ",
        "does not have the certified hash",
    ];
    assert!(words.iter().all(|it| alarm.contains(it)), "{alarm}");
    assert!(joiner.page("/readyz").contains("joins from a snapshot"));
    dial(wiped, &folders[..3]);
    joiner.until_said(STORED);
    drop(forger);
    // At the height of its snapshot it may be an observer yet, and ready as one.
    let head = height(&first);
    joiner.until("it has caught up and votes", |it| {
        let status = status(it);
        assert!(status["halted"].is_null(), "{status}");
        status["height"].as_u64() > Some(head) && is_in_sync(it)
    });
    drop(under_load);
    assert_eq!(joiner.times_said("snapshot_refused"), 1);

    let used = saving(oldest(&joiner, "state") - 100, height(&joiner) + 500);
    let again = joiner.ask("eth_sendRawTransaction", json!([used]));
    assert!(again["error"]["message"].to_string().contains("randomid"), "{again}");
    // The group needs its vote now.
    drop(others.pop());
    let last = call(&mut account, Address::ZERO, vec![])["blockNumber"].clone();
    reaches(&joiner, number(&last));
    agree(&joiner, &first, "getBlockHashByNumber", json!([1, last]));
}

#[test]
fn founder_that_took_its_group_for_new_abstains_after_joining_from_a_snapshot() {
    let folders = folders(2, "storage", 20);
    let founder = start(&folders[0]);
    is_ready(&founder);
    let mut account = Account::new(&founder, 1);
    admit(&mut account, &folders[1]);
    let mut observer = start(&folders[1]);
    observer.until_barrier_is_committed();
    // The founder leaves the sealers, so no later certificate can remind it of its votes.
    promote(&mut account, &folders[1], &observer);
    admit(&mut account, &folders[0]);
    founder.until("it no longer seals", |it| status(it)["role"] == "observer");
    let last = height(&founder) + 50;
    while height(&founder) < last {
        call(&mut account, Address::ZERO, vec![]);
    }
    let checkpoint = "conf/group.1.checkpoint";
    founder.until("it has recorded the first block", |_| {
        folders[0].file(checkpoint).exists()
    });
    drop(founder);
    folders[0].remove(checkpoint);
    std::fs::remove_dir_all(folders[0].file("data")).unwrap();

    let mut founder = start(&folders[0]);
    founder.until_said(STORED);
    founder.until_barrier_is_committed();
}
