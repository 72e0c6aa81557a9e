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
    let (hash, mut receipt) = (hash.unwrap(), Value::Null);
    running.until("the transaction is in a block", |running| {
        let answer = running.ask("eth_getTransactionReceipt", json!([hash]));
        assert!(answer["error"].is_null(), "{answer}");
        receipt = answer["result"].clone();
        !receipt.is_null()
    });
    receipt
}

#[test]
fn loop_of_p256_checks_ends_at_the_gas_cap() {
    // STATICCALL to P256VERIFY with 160 bytes, again and again.
    let used = number(&receipt_of(&hex!("5b5f5f60a05f6101005afa505f56"))["gasUsed"]);
    assert!(used <= 20_000_000, "it used {used} gas");
}

#[test]
fn transaction_writes_less_than_two_mib_of_events() {
    // Events of 32 KiB while there is gas for one more.
    let receipt = receipt_of(&hex!("5b6180005fa05a62200000105f57"));
    let bytes = receipt["logs"].as_array().unwrap().len() << 15;
    assert!((1..2 << 20).contains(&bytes), "{bytes} bytes of events");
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
    assert!(answer["error"]["message"].as_str().unwrap().contains("gas"), "{answer}");
}

#[test]
fn estimate_names_the_setting_when_it_ends_at_the_gas_cap() {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    let answer = running.ask("eth_estimateGas", json!([{"data": "0x5b5f5f60a05f6101005afa505f56"}]));
    let message = answer["error"]["message"].as_str().unwrap();
    assert!(
        message.starts_with("gas required exceeds allowance (19999950)"),
        "{message}"
    );
    assert!(message.contains("consensus_timeout"), "{message}");
}

#[test]
fn blocks_keep_their_pause_when_few_transactions_fill_each() {
    let folder = Folder::new();
    folder.write("conf/group.1.ini", "[consensus]\nmin_block_generation_time=200\n");
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    set_value(&mut account, "tx_count_limit", "12");
    let began = Instant::now();
    // INVALID uses all gas, so these need twelve blocks. A slow machine only takes longer.
    for _ in 0..60 {
        account.send_to(TxKind::Create, vec![0xfe], GAS).unwrap();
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
