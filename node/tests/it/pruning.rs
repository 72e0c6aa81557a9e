//! A sealer with a retention, beside an observer that keeps everything. `ALTHING_LOAD_SECONDS` prolongs the load.

use std::time::{Duration, Instant};

use alloy_primitives::{Address, TxKind, address, keccak256};
use alloy_sol_types::{SolCall, sol};
use althing_ledger::RocksDb;
use althing_ledger::storage::{Column, Engine};
use althing_types::snapshot::Snapshots;
use serde_json::{Value, json};

use crate::suite::account::Account;
use crate::suite::folder::{Folder, genesis};
use crate::suite::running::Running;
use crate::suite::voted::{number, receipt};

sol! {
    function addObserver(string node) returns (int256);
}

pub(crate) const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
const INTERVAL: u64 = 50;
/// Of the input of a transaction, which no compression shrinks.
const INPUT_BYTES: u64 = 4_096;

pub(crate) fn start(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

pub(crate) fn status(running: &Running) -> Value {
    running.ask("althing_status", json!([]))["result"]["groups"]["1"].clone()
}

/// Returns whether `eth_syncing` and `getSyncStatus` each say that the node is syncing.
pub(crate) fn is_syncing(running: &Running) -> [bool; 2] {
    [
        running.ask("eth_syncing", json!([]))["result"] != false,
        running.ask("getSyncStatus", json!([1]))["result"]["isSyncing"] != false,
    ]
}

/// Returns the methods that look a transaction up by its hash, with their parameters.
pub(crate) fn transaction_queries(hash: &Value) -> [(&'static str, Value); 9] {
    [
        ("eth_getTransactionByHash", json!([hash])),
        ("eth_getRawTransactionByHash", json!([hash])),
        ("eth_getTransactionReceipt", json!([hash])),
        ("debug_traceTransaction", json!([hash])),
        ("althing_getReceiptProof", json!([hash])),
        ("getTransactionByHash", json!([1, hash])),
        ("getTransactionReceipt", json!([1, hash])),
        ("getTransactionByHashWithProof", json!([1, hash])),
        ("getTransactionReceiptByHashWithProof", json!([1, hash])),
    ]
}

/// Asserts that a response is this error, and that it names the node `holder`.
#[track_caller]
pub(crate) fn assert_refers_to(response: &Value, code: i64, data: &str, holder: &Folder) {
    let error = &response["error"];
    let names_holder = error["message"].to_string().contains(&holder.node_id[..8]);
    assert!(
        error["code"] == code && error["data"] == data && names_holder,
        "{response}"
    );
}

/// Checks the answers of a node that has pruned the blocks before `first`, among them that of the transaction `old`.
fn check_pruned_answers(pruned: &Running, first: u64, old: &Value, keeper: &Folder) {
    let first = format!("{first:#x}");
    let list = (
        "althing_getTransactions",
        json!([{"before": {"blockNumber": "0x2", "transactionIndex": "0x1"}}]),
    );
    for (method, params) in transaction_queries(old).into_iter().chain([list]) {
        let answer = pruned.ask(method, params);
        if method.starts_with("eth_") {
            assert_eq!(answer.get("result"), Some(&Value::Null), "{method}: {answer}");
        } else {
            assert_refers_to(&answer, 4444, &first, keeper);
        }
    }
    let offered = pruned.ask("eth_capabilities", json!([]));
    for part in ["blocks", "tx", "receipts", "logs"] {
        assert_eq!(offered["result"][part]["oldestBlock"], first, "{part}");
    }
    assert_eq!(is_syncing(pruned), [false; 2]);

    // The gap in its nonces keeps this transaction in the pool.
    let mut account = Account::new(pruned, 3);
    account.nonce += 1;
    let waiting = account.send(Address::ZERO, vec![], 21_000).unwrap();
    assert!(pruned.ask("eth_getTransactionByHash", json!([waiting]))["result"].is_object());
    let by_nonce = pruned.ask("eth_getTransactionBySenderAndNonce", json!([account.address(), "0x1"]));
    assert_eq!(by_nonce["result"]["hash"], waiting);
    for (method, params) in [
        ("getTransactionReceipt", json!([1, waiting])),
        ("eth_getBlockByNumber", json!(["0xffffff", false])),
    ] {
        assert_eq!(pruned.ask(method, params).get("result"), Some(&Value::Null), "{method}");
    }
}

/// Checks that no nonce of `sender` looks unused. Its transaction `old` has the nonce 1, and is pruned.
fn check_nonces(pruned: &Running, keeper: (&Running, &Folder), sender: Address, next: u64, old: &Value) {
    let ask = |node: &Running, nonce: u64| {
        node.ask(
            "eth_getTransactionBySenderAndNonce",
            json!([sender, format!("{nonce:#x}")]),
        )
    };
    assert_refers_to(&ask(pruned, 1), 4444, "NonceUsed", keeper.1);
    assert_eq!(ask(keeper.0, 1)["result"]["hash"], *old);
    let mut found = 0;
    for nonce in (0..next).rev().step_by(7) {
        let answer = ask(pruned, nonce);
        if answer["error"]["data"] != "NonceUsed" {
            assert_eq!(number(&answer["result"]["nonce"]), nonce);
            assert_eq!(answer, ask(keeper.0, nonce));
            found += 1;
        }
    }
    assert!(found >= 1_000 / 7, "{found}");
    assert_eq!(ask(pruned, next).get("result"), Some(&Value::Null));
}

/// Waits until a node has fetched its old blocks. Meanwhile it must say that it is syncing, and must not deny the transaction `old`.
fn watch_fetching(node: &Running, old: &Value) {
    node.until("without a retention it has all blocks again", |it| {
        let has_source = status(it)["past"]["keptBy"][0].is_string();
        let syncing = is_syncing(it);
        let answer = it.ask("getTransactionReceipt", json!([1, old]));
        assert_ne!(answer.get("result"), Some(&Value::Null));
        let by_ethereum = it.ask("eth_getTransactionReceipt", json!([old]));
        assert!(!has_source || by_ethereum.get("result") != Some(&Value::Null));
        let is_done = status(it)["past"]["oldest"]["receipt"] == 1;
        assert!(is_done || !has_source || syncing == [true; 2], "{answer}");
        is_done
    });
    assert_eq!(is_syncing(node), [false; 2]);
    receipt(node, old);
}

/// Makes a hundred blocks of one transaction each, and returns the height.
fn load(account: &mut Account<'_>) -> u64 {
    let request = |id: u64| {
        let words = (0..INPUT_BYTES / 32).flat_map(|word| keccak256((account.nonce << 16 | word).to_be_bytes()).0);
        let raw = account.sign(TxKind::Call(Address::repeat_byte(7)), words.collect(), 500_000);
        account.nonce += 1;
        json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendRawTransaction", "params": [raw]})
    };
    let batch = (0..100).map(request).collect();
    let answers = account.running.ask_together(&batch);
    let last = answers.as_array().unwrap().iter().find(|answer| answer["id"] == 99);
    number(&receipt(account.running, &last.unwrap()["result"])["blockNumber"])
}

/// The lowest height with a body (but for those of block 0 and of the first sealers), a receipt and history; and the bytes of the tables.
fn on_disk(folder: &Folder) -> ([u64; 3], u64) {
    let block = folder.file("data/group1/block");
    let storage = RocksDb::default().open(&block).unwrap();
    let lowest = |column| {
        let keys = storage.iterate(column, &[]).map(|row| row.unwrap().0);
        let heights = keys.map(|key| match column {
            Column::History => u64::from_be_bytes(*key.last_chunk().unwrap()),
            _ => u64::from_be_bytes(*key.first_chunk().unwrap()),
        });
        heights.filter(|it| column != Column::Bodies || *it > 1).min().unwrap()
    };
    let files = block.read_dir().unwrap().map(Result::unwrap);
    let tables = files.filter(|file| file.path().extension().is_some_and(|it| it == "sst"));
    let bytes = tables.map(|file| file.metadata().map_or(0, |it| it.len())).sum();
    ([Column::Bodies, Column::Receipts, Column::History].map(lowest), bytes)
}

mod long {
    use super::*;

    #[test]
    fn old_blocks_leave_the_disk_once_another_member_has_them() {
        let pruner = Folder::new();
        let keeper = pruner.beside();
        let text = genesis(&[pruner.node_id.as_str()], 1)
            .replace("max_trans_num=1000", "max_trans_num=1")
            .replace("type=storage", &format!("type=storage\nsnapshot_interval={INTERVAL}"));
        let addresses = [&pruner, &keeper].map(|folder| format!("127.0.0.1:{}", folder.ports.p2p));
        for folder in [&pruner, &keeper] {
            folder.write("conf/group.1.genesis", &text);
            folder.write("nodes.json", json!({"nodes": addresses}).to_string());
        }
        let settings = "[consensus]\nmin_block_generation_time=0\n[retention]\nblocks=1000\ncopies=1\n";
        pruner.write("conf/group.1.ini", settings);
        let sealer = start(&pruner);
        sealer.until("ready", |it| it.page("/readyz") == "ready\n");
        let mut account = Account::new(&sealer, 1);
        let node = keeper.node_id.clone();
        let admitted = account.send(CONSENSUS, addObserverCall { node }.abi_encode(), 5_000_000);
        receipt(&sealer, &admitted.unwrap());
        let old = account.send(Address::ZERO, vec![], 21_000).unwrap();
        // With a block of its own it will fetch all others, and no snapshot.
        start(&keeper).until("it has a block", |it| status(it)["height"].as_u64() > Some(0));

        while load(&mut account) < 1_200 {}
        sealer.until("it waits for a copy", |it| {
            let waits = &status(it)["past"]["waits"];
            waits.as_str().is_some_and(|why| why.contains("0 of 1"))
        });
        assert_eq!(status(&sealer)["past"]["oldest"]["body"], 0);

        let observer = start(&keeper);
        let seconds = std::env::var("ALTHING_LOAD_SECONDS").map_or(0, |it| it.parse().unwrap());
        let end = Instant::now() + Duration::from_secs(seconds);
        let mut height = 0;
        while height < 1_400 || Instant::now() < end {
            height = load(&mut account);
        }
        sealer.until("it prunes", |it| {
            status(it)["past"]["oldest"]["body"].as_u64() > Some(2)
        });
        observer.until("it has all blocks", |it| status(it)["height"].as_u64() >= Some(height));

        let (sender, next_nonce) = (account.address(), account.nonce);
        // A kill, which also ends the rest between two sweeps.
        drop(sealer);
        let mut sealer = start(&pruner);
        let first = Snapshots::every(INTERVAL)
            .newest(height)
            .unwrap()
            .saturating_sub(althing_types::BLOCK_LIMIT_BLOCKS)
            + 1;
        sealer.until_said(&format!("the blocks before {first} are pruned"));
        assert_eq!(status(&sealer)["past"]["keptBy"], json!([keeper.node_id]));
        let waits = status(&sealer)["past"]["waits"].to_string();
        assert!(!waits.contains("a joining node"), "{waits}");
        let block =
            |running: &Running, height: u64| running.ask("eth_getBlockByNumber", json!([format!("{height:#x}"), true]));
        assert!(block(&sealer, first)["result"].is_object() && block(&observer, first - 1)["result"].is_object());
        for (error, code) in [
            (block(&sealer, first - 1), 4444),
            (sealer.ask("eth_getLogs", json!([{"fromBlock": "0x0"}])), 4444),
            (sealer.ask("eth_getBalance", json!([CONSENSUS, "0x2"])), -32000),
        ] {
            let names_keeper = error["error"]["message"].to_string().contains(&keeper.node_id[..8]);
            assert!(error["error"]["code"] == code && names_keeper, "{error}");
        }
        check_pruned_answers(&sealer, first, &old, &keeper);
        check_nonces(&sealer, (&observer, &keeper), sender, next_nonce, &old);
        let header =
            |running: &Running, height: u64| running.ask("eth_getHeaderByNumber", json!([format!("{height:#x}")]));
        assert_eq!(header(&sealer, first - 257), header(&observer, first - 257));
        assert_eq!(header(&sealer, first - 258)["error"]["code"], 4444);
        let hash = Account::new(&sealer, 2).send(Address::ZERO, vec![], 21_000);
        receipt(&sealer, &hash.unwrap());

        drop((sealer, observer));
        let (lowest, bytes) = on_disk(&pruner);
        let (_, all_bytes) = on_disk(&keeper);
        eprintln!("blocks {first} to {height} take {bytes} bytes, all blocks {all_bytes}");
        assert_eq!(lowest, [first; 3]);
        assert!(bytes + first * INPUT_BYTES * 9 / 10 < all_bytes);

        pruner.write("conf/group.1.ini", "");
        let sealer = start(&pruner);
        let observer = start(&keeper);
        watch_fetching(&sealer, &old);
        assert_eq!(block(&sealer, 2), block(&observer, 2));
    }
}
