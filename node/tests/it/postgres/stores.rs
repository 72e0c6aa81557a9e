//! Nodes whose ledger is in a real PostgreSQL server.

use std::fs;
use std::process::Command;

use alloy_primitives::{Address, TxKind, address, hex};
use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::Consensus::{addObserverCall, addSealerCall};
use althing_servers::{Engine, PASSWORD, Server};
use serde_json::{Value, json};

use crate::suite::account::Account;
use crate::suite::folder::{Folder, genesis};
use crate::suite::recorded::{RECOVERY, genesis_of, recover};
use crate::suite::running::Running;
use crate::suite::voted::{number, receipt};

const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
const ON_DISK: &str = "type=rocksdb";
const STORED: &str = "type=postgresql\nconnection=store\nlocal_blocks=16";
const LEAVING: &str = "type=rocksdb\nconnection=store";

fn start(folder: &Folder, storage: &str) -> Running {
    let settings = format!("[consensus]\nmin_block_generation_time=0\n[storage]\n{storage}\n");
    folder.write("conf/group.1.ini", settings);
    Running::start(&folder.file("config.ini"), folder.ports)
}

fn status(node: &Running) -> Value {
    node.ask("althing_status", json!([]))["result"].take()
}

fn store_is(node: &Running, state: &str) {
    node.until(state, |node| status(node)["stores"]["1"]["state"] == state);
}

fn is_ready(node: &Running) {
    node.until("ready", |node| node.page("/readyz") == "ready\n");
}

/// Sends a transaction that emits an event, and returns its receipt.
fn emit(account: &mut Account<'_>) -> Value {
    let hash = account.send_to(TxKind::Create, hex!("5f5fa0").into(), 100_000).unwrap();
    receipt(account.running, &hash)
}

/// The answers about block 1, which come from each kind of row.
fn first_block(node: &Running, first: &Value) -> [Value; 5] {
    let questions = [
        ("eth_getBlockByHash", json!([first["blockHash"], true])),
        ("eth_getTransactionReceipt", json!([first["transactionHash"]])),
        ("eth_getBlockReceipts", json!(["0x1"])),
        ("eth_getLogs", json!([{"fromBlock": "0x1", "toBlock": "0x2"}])),
        ("eth_getTransactionCount", json!([first["from"], "0x1"])),
    ];
    questions.map(|(method, params)| node.ask(method, params)["result"].take())
}

fn dials(from: &Folder, to: &Folder) {
    from.write(
        "nodes.json",
        json!({"nodes": [format!("127.0.0.1:{}", to.ports.p2p)]}).to_string(),
    );
}

/// Writes a genesis with a snapshot every ten blocks.
fn write_genesis(folders: &[&Folder], sealers: &[&str], state: &str) {
    let text = genesis(sealers, 1).replace("type=storage", &format!("type={state}\nsnapshot_interval=10"));
    for folder in folders {
        folder.write("conf/group.1.genesis", &text);
    }
}

fn has_block_of(node: &Running, receipt: &Value) {
    let height = number(&receipt["blockNumber"]);
    node.until("it has the block", |it| {
        status(it)["groups"]["1"]["height"].as_u64() >= Some(height)
    });
}

fn lose_disk(folder: &Folder, node: Running) {
    drop(node);
    fs::remove_dir_all(folder.file("data")).unwrap();
}

#[track_caller]
fn store_is_intact(folder: &Folder) {
    let mut verify = Command::new(env!("CARGO_BIN_EXE_althing-node"));
    let verified = verify.current_dir(&folder.path).arg("verify-store").output().unwrap();
    assert!(verified.status.success(), "{verified:?}");
}

/// A group of two needs every vote of both, and would stop for good if a move or a takeover cost a vote log.
#[test]
fn archive_sealer_keeps_old_states_through_both_moves_and_a_takeover() {
    let start = |folder: &Folder, storage: &str| start(folder, &format!("{storage}\narchive=true"));
    let server = Server::start(Engine::PostgreSql).unwrap();
    let moving = Folder::new();
    let other = moving.beside();
    let newcomer = moving.beside();
    write_genesis(
        &[&moving, &other, &newcomer],
        &[&moving.node_id, &other.node_id],
        "storage",
    );
    dials(&moving, &other);
    dials(&newcomer, &moving);
    server.connection("node", &moving.file("store")).unwrap();
    let steady = start(&other, ON_DISK);
    let node = start(&moving, ON_DISK);
    is_ready(&steady);
    let mut account = Account::new(&steady, 1);
    let first = emit(&mut account);
    (0..24).for_each(|_| drop(emit(&mut account)));
    let expected = first_block(&steady, &first);
    assert!(!expected.contains(&Value::Null));
    let mut blocks_until = |node: &Running, state: &str| {
        node.until(state, |node| {
            emit(&mut account);
            status(node)["stores"]["1"]["state"] == state
        });
    };

    node.stop();
    let mut node = start(&moving, STORED);
    blocks_until(&node, "ready");
    node.until_said("has moved into the database");
    assert!(!moving.file("data/group1/votes.log").exists());
    let metrics = node.page("/metrics");
    for line in [
        "althing_store_state{group=\"1\",state=\"ready\"} 1",
        "althing_store_info{group=\"1\",engine=\"postgresql\",server_id=",
        "althing_store_write_seconds_count{group=\"1\",lane=\"votes\"}",
        "althing_store_failures_total{group=\"1\"} 0",
    ] {
        assert!(metrics.contains(line), "no {line} in {metrics}");
    }
    // The disk has dropped block 1 once a client gets the store's row.
    let key = [0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0];
    let row = server.rows("node", 1, "receipts").unwrap().remove(0).1;
    server.set_row("node", 1, "receipts", &key, b"changed").unwrap();
    node.until("block 1 is read from the database", |node| {
        first_block(node, &first)[1].is_null()
    });
    server.set_row("node", 1, "receipts", &key, &row).unwrap();
    assert_eq!(first_block(&node, &first), expected);

    store_is_intact(&moving);
    lose_disk(&moving, node);
    let node = start(&moving, STORED);
    blocks_until(&node, "ready");
    assert_eq!(first_block(&node, &first), expected);
    let joining = addObserverCall {
        node: newcomer.node_id.clone(),
    };
    let added = Account::new(&steady, 2).send(CONSENSUS, joining.abi_encode(), 5_000_000);
    let added = receipt(&steady, &added.unwrap());
    let observer = start(&newcomer, ON_DISK);
    has_block_of(&observer, &added);
    assert_eq!(first_block(&observer, &first), expected);

    node.stop();
    let mut node = start(&moving, ON_DISK);
    node.until_said("is only a copy of an external database");
    node.stop();
    let node = start(&moving, LEAVING);
    blocks_until(&node, "movedOut");
    emit(&mut account);
    drop((node, server));
    let node = start(&moving, ON_DISK);
    emit(&mut account);
    assert_eq!(first_block(&node, &first), expected);
}

/// A running sealer whose ledger has snapshots, and an admitted observer that has a database and has never run.
struct Newcomer {
    sealer: Running,
    folder: Folder,
    _founder: Folder,
    server: Server,
    /// The receipt in block 1.
    first: Value,
}

impl Newcomer {
    fn after(blocks: u64, state: &str) -> Self {
        let server = Server::start(Engine::PostgreSql).unwrap();
        let founder = Folder::new();
        let folder = founder.beside();
        write_genesis(&[&founder, &folder], &[&founder.node_id], state);
        dials(&folder, &founder);
        server.connection("node", &folder.file("store")).unwrap();
        let sealer = start(&founder, ON_DISK);
        is_ready(&sealer);
        let mut account = Account::new(&sealer, 1);
        let first = emit(&mut account);
        let admission = addObserverCall {
            node: folder.node_id.clone(),
        };
        receipt(
            &sealer,
            &account.send(CONSENSUS, admission.abi_encode(), 5_000_000).unwrap(),
        );
        (2..blocks).for_each(|_| drop(emit(&mut account)));
        Self {
            sealer,
            folder,
            _founder: founder,
            server,
            first,
        }
    }

    /// Requires that the node has block 1, but not its state.
    #[track_caller]
    fn serves_first_block(&self, node: &Running) {
        let mut expected = first_block(&self.sealer, &self.first);
        assert!(!expected.contains(&Value::Null));
        expected[4] = Value::Null;
        assert_eq!(first_block(node, &self.first), expected);
    }
}

#[test]
fn sealer_from_a_snapshot_moves_to_a_store_and_back_and_votes_at_once() {
    let newcomer = Newcomer::after(25, "mpt");
    let Newcomer { sealer, folder, .. } = &newcomer;
    let mut node = start(folder, ON_DISK);
    node.until_said("the snapshot is checked and stored");
    is_ready(&node);
    let mut account = Account::new(sealer, 2);
    let promotion = addSealerCall {
        node: folder.node_id.clone(),
    };
    receipt(
        sealer,
        &account.send(CONSENSUS, promotion.abi_encode(), 5_000_000).unwrap(),
    );
    sealer.until("the group has two sealers", |it| {
        emit(&mut account);
        it.ask("getSealerList", json!([1]))["result"].as_array().unwrap().len() == 2
    });
    emit(&mut account);
    for (storage, state) in [(STORED, "ready"), (LEAVING, "movedOut"), (STORED, "ready")] {
        node.stop();
        node = start(folder, storage);
        store_is(&node, state);
        // No block is made without its vote, so an abstention would never end.
        (0..6).for_each(|_| has_block_of(&node, &emit(&mut account)));
        newcomer.serves_first_block(&node);
        if storage == STORED {
            store_is_intact(folder);
        }
    }
}

fn joins_with_an_empty_database_and_is_taken_over(blocks: u64) {
    let newcomer = Newcomer::after(blocks, "storage");
    let Newcomer {
        sealer, folder, server, ..
    } = &newcomer;
    let mut account = Account::new(sealer, 2);
    let mut node = start(folder, STORED);
    node.until_said("the snapshot is checked and stored");
    has_block_of(&node, &emit(&mut account));
    node.until("it has the old blocks", |it| {
        !first_block(it, &newcomer.first)[0].is_null()
    });
    assert_eq!(
        server.rows("node", 1, "certificates").unwrap()[0].0,
        1_u64.to_be_bytes()
    );
    newcomer.serves_first_block(&node);
    store_is_intact(folder);

    lose_disk(folder, node);
    let mut node = start(folder, STORED);
    node.until_said("the database is taken over");
    (0..12).for_each(|_| has_block_of(&node, &emit(&mut account)));
    newcomer.serves_first_block(&node);
    store_is_intact(folder);

    // On Kubernetes, a ledger moves out to a new volume.
    lose_disk(folder, node);
    let node = start(folder, LEAVING);
    has_block_of(&node, &emit(&mut account));
    store_is(&node, "movedOut");
    newcomer.serves_first_block(&node);
}

#[test]
fn node_with_an_empty_database_joins_from_a_snapshot_and_is_taken_over() {
    joins_with_an_empty_database_and_is_taken_over(25);
}

mod long {
    use super::*;

    /// A snapshot comes with 1,000 blocks, so only a longer chain has older ones.
    #[test]
    fn node_fetches_the_blocks_from_before_its_snapshot_into_its_database() {
        joins_with_an_empty_database_and_is_taken_over(1_045);
    }
}

#[test]
fn certificates_above_a_recovery_are_verified_in_its_domain() {
    let server = Server::start(Engine::PostgreSql).unwrap();
    let sealer = Folder::new();
    let newcomer = sealer.beside();
    for folder in [&sealer, &newcomer] {
        folder.write(
            "conf/group.1.genesis",
            genesis_of(&[&sealer.node_id], "pbft", "storage"),
        );
    }
    dials(&newcomer, &sealer);
    server.connection("node", &sealer.file("store")).unwrap();
    let node = start(&sealer, STORED);
    is_ready(&node);
    let mut account = Account::new(&node, 1).in_fisco_format();
    emit(&mut account);
    recover(&node, &[&sealer]);
    let joining = addObserverCall {
        node: newcomer.node_id.clone(),
    };
    receipt(
        &node,
        &account.send(CONSENSUS, joining.abi_encode(), 5_000_000).unwrap(),
    );
    (0..32).for_each(|_| drop(emit(&mut account)));

    lose_disk(&sealer, node);
    let node = start(&sealer, STORED);
    is_ready(&node);
    let last = emit(&mut Account::new(&node, 2));
    store_is_intact(&sealer);

    fs::copy(sealer.file(RECOVERY), newcomer.file(RECOVERY)).unwrap();
    let mut observer = start(&newcomer, ON_DISK);
    observer.until_said("the snapshot is checked and stored");
    has_block_of(&observer, &last);
}

#[test]
fn group_waits_for_its_store_and_notices_a_restore() {
    let server = Server::start(Engine::PostgreSql).unwrap();
    let folder = Folder::new();
    server.connection("node", &folder.file("store")).unwrap();
    folder.replace("store/uri", PASSWORD, "mistaken");
    let mut node = start(&folder, STORED);
    node.until_said("store_refused");
    store_is(&node, "refused");
    assert!(!status(&node).to_string().contains("mistaken") && node.times_said("mistaken") == 0);
    server.connection("node", &folder.file("store")).unwrap();
    is_ready(&node);
    let mut account = Account::new(&node, 1);
    emit(&mut account);
    let backup = server.back_up().unwrap();

    server.kill().unwrap();
    let hash = account.send(Address::ZERO, Vec::new(), 21_000).unwrap();
    store_is(&node, "unreachable");
    server.restart().unwrap();
    let acknowledged = receipt(&node, &hash);

    server.restore(&backup).unwrap();
    node.until_said("its vote log counts as lost");
    node.until_said("group started");
    assert_eq!(receipt(&node, &hash), acknowledged);
    assert_eq!(server.rows("node", 1, "receipts").unwrap().len(), 2);
    node.until("it abstains", |node| node.page("/readyz").contains("abstains"));
    server.kill().unwrap();
    store_is(&node, "unreachable");
    node.stop();
}

#[test]
fn idle_process_learns_of_its_successor_and_stays_fenced() {
    let server = Server::start(Engine::PostgreSql).unwrap();
    let old = Folder::new();
    let new = old.beside();
    for file in ["node.key", "node.crt", "node.nodeid", "group.1.genesis"] {
        fs::copy(old.file("conf").join(file), new.file("conf").join(file)).unwrap();
    }
    for folder in [&old, &new] {
        server.connection("node", &folder.file("store")).unwrap();
    }
    let mut replaced = start(&old, STORED);
    is_ready(&replaced);
    emit(&mut Account::new(&replaced, 1));
    let successor = start(&new, STORED);
    is_ready(&successor);
    replaced.until_said("another process has claimed");
    replaced.stop();
    let replaced = start(&old, STORED);
    store_is(&replaced, "fenced");
    assert_eq!(emit(&mut Account::new(&successor, 2))["blockNumber"], "0x2");

    for (method, state) in [("stopGroup", Value::Null), ("startGroup", json!("ready"))] {
        assert_eq!(successor.ask(method, json!([1]))["result"]["code"], "0x0");
        successor.until(method, |node| status(node)["stores"]["1"]["state"] == state);
    }
}
