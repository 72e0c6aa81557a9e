//! Bounds on the work, the memory and the disk that one transaction, call or empty group can take of a running node.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use alloy_primitives::{TxKind, hex};
use serde_json::{Value, json};

use super::account::Account;
use super::folder::Folder;
use super::running::Running;
use super::voted::{number, receipt, set_value, start};

/// The gas that FISCO's clients ask for.
const GAS: u64 = 300_000_000;

/// The receipt of a transaction that runs `code` with all the gas it may ask for.
fn receipt_of(code: &[u8]) -> Value {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    let hash = Account::new(&running, 1).send_to(TxKind::Create, code.to_vec(), GAS);
    let hash = hash.unwrap();
    let mut receipt = Value::Null;
    running.until("the transaction is in a block", |running| {
        let answer = running.ask("eth_getTransactionReceipt", json!([hash]));
        assert!(answer["error"].is_null(), "{answer}");
        receipt = answer["result"].clone();
        !receipt.is_null()
    });
    receipt
}

#[test]
fn receipt_names_the_work_limit_and_its_vote() {
    // STATICCALL to P256VERIFY with 160 bytes, again and again.
    let receipt = receipt_of(&hex!("5b5f5f60a05f6101005afa505f56"));
    let data = hex::decode(receipt["revertReason"].as_str().unwrap()).unwrap();
    let reason = althing_execution::decode_revert_reason(&data).unwrap();
    assert!(
        reason.starts_with("work limit exceeded") && reason.contains("consensus_timeout"),
        "{receipt}"
    );
}

#[test]
fn transaction_writes_less_than_one_mib_of_events() {
    // So many events of 32 KiB.
    let events = |count: u8| receipt_of(&[0x61, 0x80, 0, 0x5f, 0xa0].repeat(count.into()));
    assert_eq!((number(&events(16)["status"]), number(&events(32)["status"])), (1, 0));
}

#[test]
fn transaction_stores_128_kib_and_call_reads_100000_words() {
    // Copies the 128 KiB after its 32 bytes to memory, and stores each word under its offset.
    let mut store = hex!("620200008060205f395b602090038051815580600957").to_vec();
    store.resize(32, 0);
    store.resize(32 + (128 << 10), 7);
    let receipt = receipt_of(&store);
    assert_eq!(number(&receipt["status"]), 1, "{receipt}");
    assert!(number(&receipt["gasUsed"]) > 4096 * 22_100, "{receipt}");

    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    // SLOAD of the words 100,000 down to 1.
    let answer = running.ask(
        "eth_call",
        json!([{"data": "0x620186a05b805450600190038060045700"}, "latest"]),
    );
    assert_eq!(answer["result"], "0x", "{answer}");
}

#[test]
fn call_takes_less_than_256_mib_when_it_loops_over_tstore() {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    // Its remaining gas as key and value, again and again.
    let call = json!({"data": "0x5b5a805d5f56", "gas": format!("{GAS:#x}")});
    let answer = running.ask("eth_call", json!([call, "latest"]));
    let peak = running.peak_bytes() >> 20;
    assert!(peak < 256, "{peak} MiB");
    assert!(
        answer["error"]["message"].as_str().unwrap().contains("memory limit"),
        "{answer}"
    );
}

#[test]
fn estimate_names_the_setting_when_it_exceeds_the_work() {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    let answer = running.ask("eth_estimateGas", json!([{"data": "0x5b5f5f60a05f6101005afa505f56"}]));
    let message = answer["error"]["message"].as_str().unwrap();
    assert!(message.contains("19999950 units of work"), "{message}");
    assert!(message.contains("consensus_timeout"), "{message}");
}

#[test]
fn blocks_keep_their_pause_when_few_transactions_fill_each() {
    let folder = Folder::new();
    folder.write(
        "conf/group.1.ini",
        "[consensus]\nmin_block_generation_time=200\nblock_burst=0\n",
    );
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    set_value(&mut account, "tx_count_limit", "12");
    let began = Instant::now();
    // A fifth of a block each, at once: ecPairing of more pairs than the work pays for. They need twelve blocks; a slow machine only takes longer.
    for _ in 0..60 {
        account
            .send_to(TxKind::Create, hex!("5f5f614b005f60085afa").to_vec(), GAS)
            .unwrap();
    }
    receipt(&running, &account.send_to(TxKind::Create, vec![0], GAS).unwrap());
    assert!(began.elapsed() > Duration::from_secs(2), "{:?}", began.elapsed());
}

/// The larger of each file's length and its allocated blocks, since a preallocated file can be short.
fn disk_bytes(path: &Path) -> u64 {
    let found = path.metadata().unwrap();
    let below = path.read_dir().into_iter().flatten();
    found.len().max(found.blocks() * 512) + below.map(|entry| disk_bytes(&entry.unwrap().path())).sum::<u64>()
}

#[test]
fn empty_group_takes_less_than_2_mib_of_disk() {
    let folder = Folder::new();
    // While it runs: RocksDB gives preallocated space back when it closes.
    let _running = start(&folder);
    let bytes = disk_bytes(&folder.file("data/group1"));
    assert!(bytes < 2 << 20, "{bytes} bytes");
}
