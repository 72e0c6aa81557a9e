//! Four sealers of four agencies, from their files: blocks, a restart, somebody who joins later, and a stranger of the other edition.

use std::fs;
use std::process::Command;

use alloy_primitives::{Address, TxKind, U256, address, hex};
use alloy_sol_types::{SolCall, sol};
use althing_governance::fisco_abi::{DAG_TRANSFER, DagTransfer};
use serde_json::{Value, json};

use super::account::Account;
use super::edition;
use super::folder::{Folder, genesis, identity};
use super::pki;
use super::running::Running;
use super::voted::{number, receipt};

sol! {
    function addObserver(string node) returns (int256);
}

const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");

/// The folders of nodes that know each other and are in a group of which the first four are the sealers.
fn folders(count: usize) -> Vec<Folder> {
    let first = Folder::new();
    let others: Vec<Folder> = (1..count).map(|_| first.beside()).collect();
    let folders: Vec<Folder> = std::iter::once(first).chain(others).collect();
    let sealers: Vec<&str> = folders.iter().take(4).map(|folder| folder.node_id.as_str()).collect();
    let addresses: Vec<String> = folders
        .iter()
        .map(|folder| format!("127.0.0.1:{}", folder.ports.p2p))
        .collect();
    for folder in &folders {
        folder.write("conf/group.1.genesis", genesis(&sealers, 1));
        folder.write("nodes.json", json!({"nodes": addresses}).to_string());
    }
    folders
}

fn start(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

fn is_ready(running: &Running) {
    running.until("ready", |running| running.page("/readyz") == "ready\n");
}

fn block(running: &Running, height: &Value) -> Value {
    running.ask("getBlockHashByNumber", json!([1, height]))["result"].clone()
}

/// Waits until a node holds this block of another.
fn has_block_of(node: &Running, other: &Running, height: &Value) {
    node.until("it holds the block", |node| block(node, height) == block(other, height));
}

#[test]
fn four_sealers_make_blocks_one_restarts_and_a_fifth_node_syncs() {
    let folders = folders(5);
    let mut nodes: Vec<Running> = folders.iter().take(4).map(start).collect();
    nodes.iter().for_each(is_ready);
    let mut numbers = 0;
    for round in 1..=3_u8 {
        let mut account = Account::new(&nodes[0], round);
        let hash = account.send(Address::ZERO, vec![], 21_000).unwrap();
        let height = receipt(&nodes[0], &hash)["blockNumber"].clone();
        nodes.iter().for_each(|node| has_block_of(node, &nodes[0], &height));
        numbers += 1;
    }
    assert_eq!(
        nodes[0].ask("getBlockNumber", json!([1]))["result"],
        format!("{numbers:#x}")
    );

    // Three of four go on without the one that restarts, and it follows.
    drop(nodes.remove(3));
    let hash = Account::new(&nodes[0], 7).send(Address::ZERO, vec![], 21_000).unwrap();
    let height = receipt(&nodes[0], &hash)["blockNumber"].clone();
    nodes.push(start(&folders[3]));
    has_block_of(&nodes[3], &nodes[0], &height);

    let node = folders[4].node_id.clone();
    let hash = Account::new(&nodes[0], 8).send(CONSENSUS, addObserverCall { node }.abi_encode(), 5_000_000);
    let height = receipt(&nodes[0], &hash.unwrap())["blockNumber"].clone();
    let fifth = start(&folders[4]);
    has_block_of(&fifth, &nodes[3], &height);
    is_ready(&fifth);
}

#[test]
fn parallel_and_serial_sealers_agree_under_load() {
    let folders = folders(4);
    folders[3].write("conf/group.1.ini", "[tx_execute]\nenable_parallel=false\n");
    let nodes: Vec<Running> = folders.iter().take(3).map(start).collect();
    let serial = start(&folders[3]);
    nodes.iter().for_each(is_ready);
    let mut accounts: Vec<_> = (1..=10).map(|number| Account::new(&nodes[0], number)).collect();
    let mut hashes = vec![];
    for _ in 0..6 {
        let request = |id: usize| {
            let save = DagTransfer::userSaveCall::new(((id % 25).to_string(), U256::ONE));
            let account = &mut accounts[id % 10];
            let raw = account.sign(TxKind::Call(DAG_TRANSFER), save.abi_encode(), 200_000);
            account.nonce += 1;
            json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendRawTransaction", "params": [raw]})
        };
        let answers = nodes[0].ask_together(&(0..100).map(request).collect());
        hashes.extend(
            answers
                .as_array()
                .unwrap()
                .iter()
                .map(|answer| answer["result"].clone()),
        );
    }
    for hash in &hashes {
        receipt(&serial, hash);
    }
    let height = serial.ask("getBlockNumber", json!([1]))["result"].clone();
    let balance = DagTransfer::userBalanceCall::new(("7".into(),));
    let call = json!({"to": DAG_TRANSFER, "data": hex::encode_prefixed(balance.abi_encode())});
    for node in &nodes {
        has_block_of(node, &serial, &height);
        assert_eq!(
            node.ask("eth_call", json!([call, height]))["result"],
            format!("0x{:0128x}", 24)
        );
    }
}

#[test]
fn sealer_advances_idle_group_when_its_votes_are_lost() {
    let folders = folders(4);
    let mut nodes: Vec<Running> = folders.iter().map(start).collect();
    nodes.iter().for_each(is_ready);
    let mut account = Account::new(&nodes[0], 1);
    let hash = account.send(Address::ZERO, vec![], 21_000).unwrap();
    let height = receipt(&nodes[0], &hash)["blockNumber"].clone();
    nodes.iter().for_each(|node| has_block_of(node, &nodes[0], &height));
    drop(nodes.remove(3));
    folders[3].remove("data/group1/votes.log");
    nodes.push(start(&folders[3]));
    let next = json!(format!("{:#x}", number(&height) + 1));
    nodes[0].until("a block that nobody else asked for", |node| {
        block(node, &next).is_string()
    });
    let made = nodes[0].ask("getBlockByNumber", json!([1, next, true]))["result"].clone();
    let knock = &made["transactions"][0];
    assert_eq!(knock["from"], knock["to"], "{made}");
    nodes.iter().for_each(is_ready);
}

fn commit(running: &Running, account: u8) -> Value {
    let hash = Account::new(running, account).send(Address::ZERO, vec![], 21_000);
    receipt(running, &hash.unwrap())["blockNumber"].clone()
}

#[test]
fn observer_behind_one_sealer_is_served_until_it_is_cut_off() {
    let folders = folders(5);
    let addresses = |count: usize| -> Vec<String> {
        let known = folders.iter().take(count);
        known.map(|folder| format!("127.0.0.1:{}", folder.ports.p2p)).collect()
    };
    for (number, folder) in folders.iter().enumerate() {
        let known = addresses(if number < 4 { 4 } else { 1 });
        folder.write("nodes.json", json!({"nodes": known}).to_string());
    }
    let mut sealers: Vec<Running> = folders.iter().take(4).map(start).collect();
    sealers.iter().for_each(is_ready);
    let node = folders[4].node_id.clone();
    let hash = Account::new(&sealers[0], 1).send(CONSENSUS, addObserverCall { node }.abi_encode(), 5_000_000);
    let height = receipt(&sealers[0], &hash.unwrap())["blockNumber"].clone();
    let observer = start(&folders[4]);
    has_block_of(&observer, &sealers[0], &height);
    is_ready(&observer);

    commit(&observer, 2);

    // A transaction that waits for an earlier nonce is neither announced nor included: it reaches a sealer only if it is passed on.
    let mut account = Account::new(&observer, 3);
    account.nonce = 1;
    let hash = account.send(Address::ZERO, vec![], 21_000).unwrap();
    for sealer in &sealers {
        sealer.until("the transaction is passed on", |node| {
            !node.ask("eth_getTransactionByHash", json!([hash]))["result"].is_null()
        });
    }

    // Its sealer still runs, but without a quorum.
    sealers.truncate(1);
    observer.until("it is cut off", |node| {
        node.page("/readyz")
            .contains("another member that passes on the blocks")
    });
}

/// A sealer with a restored disk stands for a liar: it reports an old height.
#[test]
fn wiped_sealer_waits_for_the_one_witness_of_its_lost_votes() {
    let folders = folders(4);
    let [wiped, truthful, late, liar] = &folders[..] else {
        unreachable!()
    };
    let nodes: Vec<Running> = folders.iter().map(start).collect();
    nodes.iter().for_each(is_ready);
    let old = commit(&nodes[0], 1);
    nodes.iter().for_each(|node| has_block_of(node, &nodes[0], &old));
    // With a later block as its first checkpoint, the wiped node would accept no block from the two outdated sealers.
    nodes[0].until("it has written a checkpoint", |_| {
        fs::read_to_string(wiped.file("conf/group.1.checkpoint")).is_ok_and(|text| text.contains("\"hash\""))
    });
    drop(nodes);
    let copied = Command::new("cp")
        .arg("-a")
        .args([liar.file("data"), liar.file("old")])
        .status();
    assert!(copied.unwrap().success());

    let nodes = [truthful, wiped, liar].map(start);
    nodes.iter().for_each(is_ready);
    let voted = (2..=5)
        .map(|account| number(&commit(&nodes[0], account)))
        .max()
        .unwrap();
    drop(nodes);
    fs::remove_dir_all(wiped.file("data")).unwrap();
    fs::rename(liar.file("data"), liar.file("current")).unwrap();
    fs::rename(liar.file("old"), liar.file("data")).unwrap();

    let [mut wiped, late, lying] = [wiped, late, liar].map(start);
    has_block_of(&wiped, &late, &old);
    wiped.until("two sealers have reported", |node| {
        node.ask("getSyncStatus", json!([1]))["result"]["peers"]
            .as_array()
            .map(Vec::len)
            == Some(2)
    });
    // The barrier transaction needs the votes of all three others, and with its old disk the liar would abstain too.
    drop(lying);
    fs::remove_dir_all(liar.file("data")).unwrap();
    fs::rename(liar.file("current"), liar.file("data")).unwrap();
    let _others = [truthful, liar].map(start);
    let line = wiped.until_barrier_is_committed();
    let through: u64 = line.rsplit_once("height=").unwrap().1.trim().parse().unwrap();
    assert!(through > voted, "it voted through {voted}: {line}");
}

#[test]
fn other_edition_is_refused_with_reason_and_group_continues() {
    let folders = folders(4);
    let nodes: Vec<Running> = folders.iter().map(start).collect();
    nodes.iter().for_each(is_ready);

    // The same names and addresses, everything else of the other edition.
    let other = Stranger::beside(&folders[0]);
    let mut stranger = other.start();
    let said = stranger.until_said("other_edition");
    assert!(said.contains("edition"), "{said}");
    let counted = "althing_network_refused_total{reason=\"other_edition\"}";
    nodes[0].until("it is counted", |node| {
        let page = node.page("/metrics");
        let line = page
            .lines()
            .find_map(|line| line.strip_prefix(counted)?.strip_prefix(' '));
        line.is_some_and(|count| count != "0")
    });

    let mut account = Account::new(&nodes[0], 1);
    let hash = account.send(Address::ZERO, vec![], 21_000).unwrap();
    receipt(&nodes[0], &hash);
}

/// A node of the other edition that dials one of this one.
struct Stranger {
    folder: Folder,
}

impl Stranger {
    fn beside(known: &Folder) -> Self {
        let other = edition().other();
        let folder = Folder::new();
        let root = pki::chain_of(other, "chain");
        let files = root.agency("agency-a").node("node-0");
        // The files keep the names that its config.ini has for them.
        for (file, text) in [
            ("ca.crt", &root.pem),
            ("node.crt", &files.certificate),
            ("node.key", &files.key),
        ] {
            folder.write(&identity(file), text);
        }
        folder.remove(&identity("node.nodeid"));
        let sm_crypto = |edition: pki::Edition| format!("sm_crypto={}", edition.cryptography().sm_crypto());
        folder.replace("config.ini", &sm_crypto(edition()), &sm_crypto(other));
        folder.remove("conf/group.1.genesis");
        folder.write(
            "nodes.json",
            json!({"nodes": [format!("127.0.0.1:{}", known.ports.p2p)]}).to_string(),
        );
        Self { folder }
    }

    fn start(&self) -> Running {
        start(&self.folder)
    }
}
