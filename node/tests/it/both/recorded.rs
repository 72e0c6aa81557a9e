//! The ledgers in `tests/recorded`, which every later build must read (docs/operations/upgrade.md). `make record` writes those of this format.

use std::fs;
use std::path::{Path, PathBuf};

use alloy_primitives::{Address, TxKind, U256, hex};
use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::{CONSENSUS, DAG_TRANSFER, DagTransfer};
use althing_ledger::format::FORMAT_VERSION;
use serde_json::{Value, json};

use super::account::Account;
use super::edition;
use super::encryption::encrypt;
use super::folder::{Folder, genesis};
use super::pki::Key;
use super::running::{Running, names_in};
use super::voted::{addObserverCall, number, receipt, set_value, start};

/// Deploys a contract that stores the first word of its input, and logs it with the topic 7.
const STORE_AND_LOG: [u8; 23] = hex!("6d5f35805f555f52600760205fa1005f52600e6012f300");
/// The files that a recording keeps, beside `answers.json`.
const KEPT: [&str; 2] = ["conf/group.1.genesis", "data"];

pub(crate) fn recorded(part: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded").join(part)
}

pub(crate) fn is_recording() -> bool {
    std::env::var_os("ALTHING_RECORD").is_some()
}

/// Leaves out what RocksDB and the node write anew at each start.
fn copy(from: &Path, to: &Path) {
    if from.is_dir() {
        let is_kept = |name: &&String| !["OPTIONS", "LOCK", "admin"].iter().any(|it| name.starts_with(it));
        for name in names_in(from).iter().filter(is_kept) {
            copy(&from.join(name), &to.join(name));
        }
    } else {
        fs::create_dir_all(to.parent().unwrap()).unwrap();
        fs::copy(from, to).unwrap();
    }
}

/// The sealer and an observer. A ledger names its node, so their keys never change. One form of state is encrypted, so that this is recorded too.
fn folders(state: &str) -> [Folder; 2] {
    let agency = Folder::new();
    let [sealer, observer] = [1, 2].map(|number| agency.beside_with(Key::numbered(number)));
    let nodes = json!({"nodes": [format!("127.0.0.1:{}", sealer.ports.p2p)]});
    observer.write("nodes.json", nodes.to_string());
    if state == "mpt" {
        encrypt(&sealer);
    }
    [sealer, observer]
}

fn mined(account: &mut Account<'_>, to: TxKind, input: Vec<u8>) -> Value {
    let hash = account.send_to(to, input, 5_000_000).unwrap();
    receipt(account.running, &hash)
}

fn record(to: &Path, state: &str) {
    let [sealer, observer] = folders(state);
    let state = format!("type={state}\nsnapshot_interval=10");
    let text = genesis(&[&sealer.node_id], 1).replace("type=storage", &state);
    sealer.write(KEPT[0], text);
    let running = start(&sealer);
    let mut account = Account::new(&running, 1);
    let created = mined(&mut account, TxKind::Create, STORE_AND_LOG.to_vec());
    let contract: Address = serde_json::from_value(created["contractAddress"].clone()).unwrap();
    let save = DagTransfer::userSaveCall::new(("ada".into(), U256::ONE));
    mined(&mut account, DAG_TRANSFER.into(), save.abi_encode());
    set_value(&mut account, "tx_count_limit", "500");
    let node = observer.node_id;
    mined(&mut account, CONSENSUS.into(), addObserverCall { node }.abi_encode());
    // It passes never, but adds open votes and proofs of life to the state.
    set_value(&mut account, "protocol_version", "65535");
    // RocksDB writes its tables at a start, so that some blocks are in those and some in its log.
    running.stop();
    let running = start(&sealer);
    let mut account = Account::new(&running, 2);
    let calls = (1..=8).map(|word| mined(&mut account, contract.into(), vec![word; 32]));
    let last = calls.collect::<Vec<_>>().remove(7);
    let (height, hash) = (&last["blockNumber"], &last["transactionHash"]);
    let questions = [
        ("eth_getBlockByNumber", json!(["0x0", false])),
        ("eth_getBlockByNumber", json!([height, true])),
        ("eth_getTransactionReceipt", json!([hash])),
        (
            "eth_getLogs",
            json!([{"fromBlock": "0x0", "toBlock": height, "address": contract}]),
        ),
        ("eth_getCode", json!([contract, height])),
        ("eth_getStorageAt", json!([contract, "0x0", height])),
        (
            "eth_getStorageAt",
            json!([contract, "0x0", format!("{:#x}", number(height) - 3)]),
        ),
        ("getSystemConfigByKey", json!([1, "tx_count_limit"])),
        ("getObserverList", json!([1])),
    ];
    let answers = questions.map(|(method, params)| {
        let answer = running.ask(method, params.clone());
        assert!(!answer["result"].is_null(), "{answer}");
        format!("{}", json!([method, params, answer["result"]]))
    });
    running.stop();
    let _ = fs::remove_dir_all(to);
    KEPT.iter().for_each(|name| copy(&sealer.file(name), &to.join(name)));
    fs::write(to.join("answers.json"), format!("[\n{}\n]\n", answers.join(",\n"))).unwrap();
}

/// A later build may add fields to an answer.
fn includes(found: &Value, recorded: &Value) -> bool {
    match (found, recorded) {
        (Value::Object(_), Value::Object(fields)) => fields.iter().all(|(key, it)| includes(&found[key], it)),
        (Value::Array(found), Value::Array(items)) => {
            found.len() == items.len() && found.iter().zip(items).all(|(found, it)| includes(found, it))
        }
        _ => found == recorded,
    }
}

fn read(from: &Path, state: &str) {
    let [sealer, observer] = folders(state);
    KEPT.iter().for_each(|name| copy(&from.join(name), &sealer.file(name)));
    copy(&from.join(KEPT[0]), &observer.file(KEPT[0]));
    // It must execute every block, so that a changed result shows.
    observer.write("conf/group.1.ini", "[sync]\nfrom_snapshot=false\n");
    let mut running = start(&sealer);
    let last = mined(&mut Account::new(&running, 3), Address::ZERO.into(), vec![]);
    assert_eq!(running.times_said("votes were lost"), 0);
    let follower = Running::start(&observer.file("config.ini"), observer.ports);
    receipt(&follower, &last["transactionHash"]);
    let answers: Vec<(String, Value, Value)> =
        serde_json::from_slice(&fs::read(from.join("answers.json")).unwrap()).unwrap();
    for (method, params, recorded) in answers {
        for node in [&running, &follower] {
            let found = node.ask(&method, params.clone());
            assert!(
                includes(&found["result"], &recorded),
                "{method}: {found}, not {recorded}"
            );
        }
    }
}

fn ledgers_are_read(state: &str) {
    let name = format!("{:?}-{state}", edition()).to_lowercase();
    let newest = recorded(&format!("ledgers/{FORMAT_VERSION}/{name}"));
    if is_recording() {
        record(&newest, state);
    }
    assert!(newest.exists(), "{} is missing; run make record", newest.display());
    for format in names_in(&recorded("ledgers")) {
        read(&recorded(&format!("ledgers/{format}/{name}")), state);
    }
}

#[test]
fn ledgers_without_a_trie_are_read_continued_and_executed() {
    ledgers_are_read("storage");
}

#[test]
fn encrypted_ledgers_with_a_trie_are_read_likewise() {
    ledgers_are_read("mpt");
}
