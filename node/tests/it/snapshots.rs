//! Nodes that join from a snapshot. `ALTHING_SLOTS` sets the size of the large state.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, TxKind, U256, address, hex};
use alloy_sol_types::{SolCall, sol};
use althing_governance::fisco_abi::{CRUD, Crud, DAG_TRANSFER, DagTransfer, TABLE_FACTORY, TableFactory};
use althing_network::{Config, Inbound, Lane, Lists, Network, PeerAddress, PemText, ServedGroup, Settings};
use althing_replication::snapshot::{Ask, Item};
use althing_types::{FiscoRequest, GroupId, NodeId};
use prometheus_client::registry::Registry;
use serde_json::{Value, json};

use crate::standard::account::{Account, account_key, signed};
use crate::standard::client::Client;
use crate::standard::edition;
use crate::standard::folder::{Folder, genesis, identity};
use crate::standard::running::{Running, names_in};
use crate::standard::voted::{number, receipt};

sol! {
    function addObserver(string node) returns (int256);
    function addSealer(string node) returns (int256);
}

const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
const FAST: &str = "[consensus]\nmin_block_generation_time=0\n";
const PRUNING: &str = "[consensus]\nmin_block_generation_time=0\n[retention]\nblocks=1000\ncopies=0\n";
const STORED: &str = "the snapshot is checked and stored";

/// The first nodes seal, with one transaction in a block. Each node dials those before it.
fn folders(count: usize, sealers: usize, state: &str, interval: u64) -> Vec<Folder> {
    let mut folders = vec![Folder::new()];
    (1..count).for_each(|_| folders.push(folders[0].beside()));
    let sealers: Vec<&str> = folders[..sealers].iter().map(|it| it.node_id.as_str()).collect();
    let text = genesis(&sealers, 1)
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

fn start(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

fn status(running: &Running) -> Value {
    running.ask("althing_status", json!([]))["result"]["groups"]["1"].clone()
}

fn height(running: &Running) -> u64 {
    status(running)["height"].as_u64().unwrap_or(0)
}

fn is_ready(running: &Running) {
    running.until("ready", |it| it.page("/readyz") == "ready\n");
}

/// Also for a long way: only a standstill fails.
fn reaches(running: &Running, wanted: u64) {
    while height(running) < wanted {
        let before = height(running);
        running.until("a further block", |it| height(it) > before.min(wanted - 1));
    }
}

fn call(account: &mut Account<'_>, to: Address, input: Vec<u8>) -> Value {
    let hash = account.send(to, input, 20_000_000).unwrap();
    receipt(account.running, &hash)
}

fn admit(account: &mut Account<'_>, folder: &Folder) {
    let node = folder.node_id.clone();
    call(account, CONSENSUS, addObserverCall { node }.abi_encode());
}

/// Makes blocks up to this height. The input of each is a number of its own.
fn advance(account: &mut Account<'_>, to: Address, last: u64) {
    while let left @ 1.. = last.saturating_sub(height(account.running)) {
        let request = |id: u64| {
            let input = U256::from(account.nonce << 16).to_be_bytes_vec();
            let raw = account.sign(TxKind::Call(to), input, 12_000_000);
            account.nonce += 1;
            json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendRawTransaction", "params": [raw]})
        };
        let batch = (0..left.min(100)).rev().map(request).collect();
        let answers = account.running.ask_together(&batch);
        let last = answers.as_array().unwrap().iter().find(|answer| answer["id"] == 0);
        receipt(account.running, &last.unwrap()["result"]);
    }
}

fn agree(one: &Running, other: &Running, method: &str, params: Value) {
    let answers = [one, other].map(|it| it.ask(method, params.clone()));
    assert!(
        !answers[0]["result"].is_null() && answers[0] == answers[1],
        "{answers:?}"
    );
}

/// A thread that works until this is dropped.
struct Background(Arc<AtomicBool>, Option<JoinHandle<()>>);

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

/// Keeps the pool of a node filled. The randomids count from 1.
fn load(folder: &Folder) -> Background {
    let (mut client, mut sent) = (Client::plain(folder.ports.rpc), 0);
    Background::repeat(move || {
        let height = number(&client.ask("eth_blockNumber", json!([])).unwrap()["result"]);
        while sent < height + 20 {
            sent += 1;
            let raw = saving(sent, height + 900);
            client.ask("eth_sendRawTransaction", json!([raw])).unwrap();
        }
        std::thread::sleep(Duration::from_millis(20));
    })
}

/// A member that passes on the statuses and answers of an honest one, and changes one slot in each answer with chunks.
fn forger(own: &Folder, (honest, running): (&Folder, &Running), victim: &Folder) -> Background {
    let text = |name: &str| PemText::new(name, std::fs::read_to_string(own.file(&identity(name))).unwrap());
    let address = |folder: &Folder| PeerAddress {
        address: format!("127.0.0.1:{}", folder.ports.p2p),
        node_id: None,
    };
    let settings = Settings {
        certificate: text("node.crt"),
        key: text("node.key"),
        node_id: None,
        roots: vec![text("ca.crt")],
        lists: Lists::default(),
        peers: vec![address(honest), address(victim)],
    };
    let config = Config::new(edition().tls(), "127.0.0.1:0".parse().unwrap(), "a forger");
    let (runtime, group) = (tokio::runtime::Runtime::new().unwrap(), GroupId::try_from(1).unwrap());
    let network = runtime.block_on(Network::start(config, settings, &mut Registry::default()));
    let (network, (wake, woken)) = (network.unwrap(), mpsc::channel());
    let inboxes = [9, 12, 13].map(|module| {
        let wake = wake.clone();
        (
            module,
            network.register(group, module, move || wake.send(()).unwrap_or_default()),
        )
    });
    let zero = running.ask("getBlockHashByNumber", json!([1, "0x0"]))["result"].clone();
    let genesis_hash = serde_json::from_value(zero).unwrap();
    network.set_groups(vec![ServedGroup { group, genesis_hash }]);
    let [honest, victim] = [honest, victim].map(|it| it.node_id.parse::<NodeId>().unwrap());
    let mut is_chunks = false;
    Background::repeat(move || {
        let _entered = runtime.enter();
        let _ = woken.recv_timeout(Duration::from_millis(20));
        for (module, inbox) in &inboxes {
            let mut pass_on = |Inbound { peer, payload, .. }: Inbound| {
                let mut bytes = payload.to_vec();
                match module {
                    12 => is_chunks = matches!(Ask::decode(&bytes).unwrap().item, Item::Chunks { .. }),
                    13 if is_chunks && bytes.len() > 100 => *bytes.last_mut().unwrap() ^= 2,
                    _ => {}
                }
                let to = if peer == honest { victim } else { honest };
                let _ = network.send(&to, Lane::Bulk, group, *module, bytes.into());
            };
            while inbox.serve(&mut pass_on) {}
        }
    })
}

#[test]
fn wiped_node_joins_a_pruned_group_and_names_a_forger() {
    let folders = folders(5, 4, "storage", 50);
    let (wiped, liar) = (&folders[3], &folders[4]);
    folders.iter().for_each(|it| it.write("conf/group.1.ini", PRUNING));
    let mut nodes: Vec<Running> = folders[..4].iter().map(start).collect();
    nodes.iter().for_each(is_ready);
    admit(&mut Account::new(&nodes[0], 1), liar);
    let under_load = load(&folders[0]);
    reaches(&nodes[3], 5);
    drop(nodes.pop());
    std::fs::remove_dir_all(wiped.file("data")).unwrap();
    reaches(&nodes[0], 1_060);
    for node in &nodes {
        node.until("it prunes", |it| {
            status(it)["past"]["oldest"]["body"].as_u64() > Some(2)
        });
    }

    // At first it knows only the forger.
    dial(wiped, &[]);
    let mut joiner = start(wiped);
    let _forger = forger(liar, (&folders[0], &nodes[0]), wiped);
    let alarm = joiner.until_said("snapshot_refused");
    assert!(
        alarm.contains(&liar.node_id[..8]) && alarm.contains("chunk 1 of block"),
        "{alarm}"
    );
    assert!(joiner.page("/readyz").contains("joins from a snapshot"));
    dial(wiped, &folders[..3]);
    joiner.until_said(STORED);
    reaches(&joiner, height(&nodes[0]));
    drop(under_load);
    is_ready(&joiner);
    assert_eq!(joiner.times_said("snapshot_refused"), 1);

    let base = status(&joiner)["past"]["oldest"]["state"].as_u64().unwrap();
    let again = joiner.ask(
        "eth_sendRawTransaction",
        json!([saving(base - 100, height(&joiner) + 500)]),
    );
    assert!(again["error"]["message"].to_string().contains("randomid"), "{again}");
    // The group needs its vote now.
    drop(nodes.pop());
    let last = call(&mut Account::new(&nodes[0], 2), Address::ZERO, vec![])["blockNumber"].clone();
    reaches(&joiner, number(&last));
    agree(&joiner, &nodes[0], "getBlockHashByNumber", json!([1, last]));
}

#[test]
fn joiner_follows_the_sealers_and_fetches_older_blocks() {
    let folders = folders(4, 1, "mpt", 525);
    let (former, successor) = (start(&folders[0]), start(&folders[1]));
    is_ready(&former);
    let mut account = Account::new(&former, 1);
    folders[1..].iter().for_each(|it| admit(&mut account, it));
    let entry = format!(r#"{{"a":"{}"}}"#, "v".repeat(100 << 10));
    let create = TableFactory::createTableCall::new(("t".into(), "id".into(), "a".into()));
    let insert = Crud::insertCall::new(("t".into(), "k".into(), entry, String::new()));
    call(&mut account, TABLE_FACTORY, create.abi_encode());
    let inserted = call(&mut account, CRUD, insert.abi_encode())["transactionHash"].clone();
    let node = folders[1].node_id.clone();
    call(&mut account, CONSENSUS, addSealerCall { node }.abi_encode());
    successor.until("it seals", |it| status(it)["role"] == "sealer");
    admit(&mut account, &folders[0]);
    successor.until("it seals alone", |it| {
        status(it)["sealers"] == json!([folders[1].node_id])
    });
    drop(former);
    advance(&mut Account::new(&successor, 2), Address::ZERO, 1_160);

    // With a retention it fetches no older blocks, and must still prove the changes of sealers to the next node.
    folders[2].write("conf/group.1.ini", PRUNING);
    let mut first = start(&folders[2]);
    first.until_said(STORED);
    reaches(&first, 1_160);
    dial(&folders[3], &folders[2..3]);
    let mut second = start(&folders[3]);
    second.until_said(STORED);
    // A kill while the new ledger waits for its place.
    drop(second);
    let mut second = start(&folders[3]);
    reaches(&second, 1_160);
    assert!(!names_in(&folders[3].file("data/group1")).concat().contains("block."));
    assert_eq!(status(&second)["past"]["oldest"]["body"], 51);
    let select = Crud::selectCall::new(("t".into(), "k".into(), "{}".into(), String::new()));
    let select = json!({"to": CRUD, "data": hex::encode_prefixed(select.abi_encode())});
    agree(&second, &successor, "eth_call", json!([select, "latest"]));
    agree(&second, &successor, "eth_getProof", json!([CRUD, [], "0x41a"]));
    agree(&second, &successor, "getTotalTransactionCount", json!([1]));

    dial(&folders[3], &folders[1..3]);
    second.until_said("the blocks from before the snapshot are fetched");
    agree(&second, &successor, "eth_getTransactionReceipt", json!([inserted]));
    agree(&second, &successor, "getBlockByNumber", json!([1, "0x1", true]));
}

#[test]
#[allow(clippy::print_stdout, reason = "a large state is a measurement")]
fn a_large_state_comes_from_several_members() {
    // For 500 numbers from its input on, it stores the next number under the hash of each.
    const FILLER: [u8; 37] = hex!("601c8060095f395ff3 5f35806101f40190 5b805f52 60010180 60205f2055 81811060085700");
    let slots: u64 = std::env::var("ALTHING_SLOTS").map_or(60_000, |it| it.parse().unwrap());
    let base = 4 + slots / 500;
    let folders = folders(4, 1, "storage", base);
    let members: Vec<Running> = folders[..3].iter().map(start).collect();
    is_ready(&members[0]);
    let mut account = Account::new(&members[0], 1);
    folders[1..].iter().for_each(|it| admit(&mut account, it));
    let created = account.send_to(TxKind::Create, FILLER.into(), 200_000).unwrap();
    let filler = serde_json::from_value(receipt(&members[0], &created)["contractAddress"].clone());
    members.iter().for_each(|it| reaches(it, 4));
    advance(&mut account, filler.unwrap(), base);
    advance(&mut account, Address::ZERO, base + base / 5);
    members.iter().for_each(|it| reaches(it, base + base / 5));

    let (began, mut joiner) = (Instant::now(), start(&folders[3]));
    joiner.until_said("joins from the snapshot");
    while height(&joiner) == 0 {
        let before = joiner.page("/readyz");
        joiner.until("a further step", |it| it.page("/readyz") != before || height(it) > 0);
    }
    let stored = joiner.until_said(STORED);
    assert!(!stored.contains("members=1"), "{stored}");
    reaches(&joiner, base + base / 5);
    println!("{slots} slots, at the head after {:.1?}: {stored}", began.elapsed());
}
