//! The ledgers and backups in `tests/recorded`, which every later build must read (docs/guides/upgrade.md). `make record` writes those of the newest format.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use alloy_primitives::{Address, B256, TxKind, U256, hex};
use alloy_sol_types::SolCall;
use althing_execution::PROTOCOL_VERSION_MAX;
use althing_governance::fisco_abi::{CONSENSUS, DAG_TRANSFER, DagTransfer};
use althing_ledger::format;
use althing_types::recovery::render_recovery;
use althing_types::{GroupId, Recovery, SealerSet};
use serde_json::{Value, json};

use super::account::{Account, account_key};
use super::edition;
use super::encryption::encrypt;
use super::folder::{Folder, genesis};
use super::pki::Key;
use super::running::{Running, names_in};
use super::voted::{addObserverCall, number, receipt, set_value, start};

/// Deploys a contract that stores the first word of its input, and logs it with the topic 7.
const STORE_AND_LOG: [u8; 23] = hex!("6d5f35805f555f52600760205fa1005f52600e6012f300");
pub(crate) const GENESIS: &str = "conf/group.1.genesis";
pub(crate) const RECOVERY: &str = "conf/group.1.recovery";
const DATA: &str = "data";
pub(crate) const BACKUPS: &str = "backups";

pub(crate) fn recorded(part: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded").join(part)
}

/// Fails without this recording. Under `make record` it is written first, but never over one that exists.
pub(crate) fn require_recording(part: &str, record: impl FnOnce(&Path)) {
    let folder = recorded(part);
    let shown = folder.display();
    if std::env::var_os("ALTHING_RECORD").is_some() {
        assert!(
            !folder.exists(),
            "{shown} exists and stays; delete it by hand only if its number was never released"
        );
        record(&folder);
    }
    assert!(folder.exists(), "{shown} is missing; run make record");
}

/// A genesis with short intervals, whose committee is account 1.
pub(crate) fn genesis_of(sealers: &[&str], consensus: &str, state: &str) -> String {
    let text = genesis(sealers, 1).replace("pbft", consensus);
    let text = text.replace("type=storage", &format!("type={state}\nsnapshot_interval=10"));
    format!(
        "{text}[committee]\nthreshold=50\nseat.0={:#x}:1\n",
        account_key(1).address()
    )
}

/// Recovers an idle group with the sealers that it has, and waits for the block that says so.
pub(crate) fn recover(running: &Running, sealers: &[&Folder]) {
    let status = |running: &Running| running.ask("althing_status", json!([]))["result"]["groups"]["1"].clone();
    let before = status(running);
    let hash = |name: &str| serde_json::from_value(before[name].clone()).unwrap();
    let mut recovery = Recovery {
        genesis: hash("genesisHash"),
        group: GroupId::try_from(1).unwrap(),
        height: before["height"].as_u64().unwrap(),
        block: hash("blockHash"),
        replaces: None,
        earlier: vec![],
        sealers: SealerSet::new(sealers.iter().map(|it| it.node_id.parse().unwrap()).collect()),
        incarnations: vec![[7; 32].into()],
        signatures: vec![],
    };
    let signature = account_key(1).sign(&recovery.digest(edition().suite().hash_fn()));
    recovery.add_signatures([signature.to_bytes().as_slice().try_into().unwrap()]);
    for folder in sealers {
        folder.write("new", render_recovery(&recovery));
        fs::rename(folder.file("new"), folder.file(RECOVERY)).unwrap();
    }
    running.until("the recovery's block", |it| status(it)["height"] != before["height"]);
}

pub(crate) fn keep_backups(folder: &Folder) {
    for name in ["backup", BACKUPS] {
        fs::create_dir_all(folder.file(name)).unwrap();
    }
    folder.write("backup/encryption-key", "b".repeat(64));
    folder.replace(
        "config.ini",
        "[log]",
        &format!("[backup]\ntarget={BACKUPS}\nkeep=1\ninterval=3600\n[log]"),
    );
}

pub(crate) fn backup(folder: &Folder, arguments: &[&str]) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_althing-node"));
    let ended = command
        .current_dir(&folder.path)
        .arg("backup")
        .args(arguments)
        .output()
        .unwrap();
    assert!(ended.status.success(), "{ended:?}");
}

/// Leaves out what RocksDB and the node write anew at each start.
pub(crate) fn copy(from: &Path, to: &Path) {
    if from.is_dir() {
        let is_kept = |name: &&String| {
            !["OPTIONS", "LOCK", "admin", "backup."]
                .iter()
                .any(|it| name.starts_with(it))
        };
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

fn record(to: &Path, consensus: &str, state: &str) {
    let [sealer, observer] = folders(state);
    // With an older version, the ledger would not be migrated to the newest format.
    let chain = format!("[chain]\nprotocol_version={PROTOCOL_VERSION_MAX}");
    sealer.write(
        GENESIS,
        genesis_of(&[&sealer.node_id], consensus, state).replace("[chain]", &chain),
    );
    keep_backups(&sealer);
    let running = start(&sealer);
    let mut account = Account::new(&running, 1);
    let created = mined(&mut account, TxKind::Create, STORE_AND_LOG.to_vec());
    let contract: Address = serde_json::from_value(created["contractAddress"].clone()).unwrap();
    let save = DagTransfer::userSaveCall::new(("ada".into(), U256::ONE));
    mined(&mut account, DAG_TRANSFER.into(), save.abi_encode());
    recover(&running, &[&sealer]);
    let mut account = account.in_fisco_format();
    set_value(&mut account, "tx_count_limit", "500");
    let node = observer.node_id;
    mined(&mut account, CONSENSUS.into(), addObserverCall { node }.abi_encode());
    // It passes never, but adds open votes and proofs of life to the state.
    set_value(&mut account, "protocol_version", "65535");
    backup(&sealer, &["now", "--full"]);
    // RocksDB writes its tables at a start, so that some blocks are in those and some in its log.
    running.stop();
    let running = start(&sealer);
    let mut account = Account::new(&running, 2);
    let calls = (1..=8).map(|word| mined(&mut account, contract.into(), vec![word; 32]));
    let last = calls.collect::<Vec<_>>().remove(7);
    let height = &last["blockNumber"];
    let hash = &last["transactionHash"];
    let questions = [
        ("eth_getBlockByNumber", json!(["0x0", false])),
        ("eth_getBlockByNumber", json!([height, true])),
        ("eth_getTransactionReceipt", json!([hash])),
        (
            "eth_getLogs",
            json!([{"fromBlock": "0x0", "toBlock": height, "address": contract}]),
        ),
        (
            "eth_getLogs",
            json!([{"fromBlock": "0x0", "toBlock": height, "topics": [B256::with_last_byte(7)]}]),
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
        assert!(![json!(null), json!([])].contains(&answer["result"]), "{answer}");
        format!("{}", json!([method, params, answer["result"]]))
    });
    backup(&sealer, &["now"]);
    running.stop();
    for name in [GENESIS, RECOVERY, DATA, BACKUPS] {
        copy(&sealer.file(name), &to.join(name));
    }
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
    let [restored, _] = folders(state);
    for (folder, kept) in [(&sealer, Some(DATA)), (&observer, None), (&restored, Some(BACKUPS))] {
        for name in [GENESIS, RECOVERY].into_iter().chain(kept) {
            copy(&from.join(name), &folder.file(name));
        }
    }
    keep_backups(&restored);
    backup(&restored, &["verify"]);
    backup(&restored, &["restore"]);
    let restored = Running::start(&restored.file("config.ini"), restored.ports);
    // It must execute every block, so that a changed result shows.
    observer.write("conf/group.1.ini", "[storage]\narchive=true\n");
    let mut running = start(&sealer);
    let last = mined(&mut Account::new(&running, 3), Address::ZERO.into(), vec![]);
    assert_eq!(running.times_said("votes were lost"), 0);
    let follower = Running::start(&observer.file("config.ini"), observer.ports);
    receipt(&follower, &last["transactionHash"]);
    let answers: Vec<(String, Value, Value)> =
        serde_json::from_slice(&fs::read(from.join("answers.json")).unwrap()).unwrap();
    for (method, params, recorded) in answers {
        for node in [&running, &follower, &restored] {
            let found = node.ask(&method, params.clone());
            assert!(
                includes(&found["result"], &recorded),
                "{method}: {found}, not {recorded}"
            );
        }
    }
}

fn ledgers_are_read(consensus: &str, state: &str) {
    let name = format!("{:?}-{state}", edition()).to_lowercase();
    let newest = format!("ledgers/{}/{name}", format::readable().end());
    require_recording(&newest, |to| record(to, consensus, state));
    for format in names_in(&recorded("ledgers")) {
        read(&recorded(&format!("ledgers/{format}/{name}")), state);
    }
}

#[test]
fn ledgers_without_a_trie_are_read_continued_and_executed() {
    ledgers_are_read("pbft", "storage");
}

#[test]
fn encrypted_ledgers_of_raft_with_a_trie_are_read_likewise() {
    ledgers_are_read("raft", "mpt");
}
