//! Backups of one node's ledger. This file has the functions that the tests share. The restore of whole groups is tested in e2e/tests/local.

mod interruptions;
mod long;
mod postgres;
mod restores;
mod schedule;
mod series;
mod targets;

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use alloy_primitives::{Address, TxKind, keccak256};
use serde_json::{Value, json};

use crate::suite::account::Account;
use crate::suite::folder::{Folder, genesis};
use crate::suite::running::Running;
use crate::suite::voted::{number, receipt};

const FAST: &str = "[consensus]\nmin_block_generation_time=0\n";

/// Gives the node the folder `target`, and its group one transaction in a block. Unless `settings` begins with an
/// interval, no scheduled backup comes between those that a test requests.
pub(crate) fn backed_up(folder: Folder, sealer: Option<&Folder>, settings: &str) -> Folder {
    let interval = if settings.starts_with("interval=") {
        ""
    } else {
        "interval=3600\n"
    };
    for name in ["target", "backup"] {
        fs::create_dir(folder.file(name)).unwrap();
    }
    folder.write("backup/encryption-key", "k".repeat(32));
    folder.replace(
        "config.ini",
        "[p2p]",
        &format!("[backup]\ntarget=target\n{interval}{settings}\n[p2p]"),
    );
    let text = genesis(&[&sealer.unwrap_or(&folder).node_id], 1)
        .replace("max_trans_num=1000", "max_trans_num=1")
        .replace("type=storage", "type=storage\nsnapshot_interval=50");
    folder.write("conf/group.1.genesis", text);
    folder.write("conf/group.1.ini", FAST);
    folder
}

fn start(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

fn status(running: &Running) -> Value {
    running.ask("althing_status", json!([]))["result"].clone()
}

fn is_ready(running: &Running) {
    running.until("ready", |it| it.page("/readyz") == "ready\n");
}

fn command(folder: &Folder, words: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_althing-node"));
    command.current_dir(&folder.path).args(["backup", "--json"]);
    command.args(words.split(' '));
    command
}

/// The report of `althing-node backup`.
pub(crate) fn backup(folder: &Folder, words: &str) -> Value {
    let ended = command(folder, words).output().unwrap();
    let report = serde_json::from_slice::<Value>(&ended.stdout);
    report.unwrap_or_else(|_| panic!("{ended:?}"))["1"].clone()
}

#[track_caller]
fn reaches(folder: &Folder, words: &str, height: u64) {
    let report = backup(folder, words);
    assert_eq!(report["height"], height, "{words}: {report}");
}

/// Makes blocks with inputs that no compression shrinks, and returns the height.
fn load(account: &mut Account<'_>, blocks: u64, words: u64) -> u64 {
    let request = |id: u64| {
        let input = (0..words).flat_map(|word| keccak256((account.nonce << 16 | word).to_be_bytes()).0);
        let raw = account.sign(TxKind::Call(Address::repeat_byte(7)), input.collect(), 5_000_000);
        account.nonce += 1;
        json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendRawTransaction", "params": [raw]})
    };
    let batch = (0..blocks).rev().map(request).collect();
    let answers = account.running.ask_together(&batch);
    let last = answers.as_array().unwrap().iter().find(|answer| answer["id"] == 0);
    number(&receipt(account.running, &last.unwrap()["result"])["blockNumber"])
}

/// A node may delete some meanwhile.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    paths
        .flat_map(|it| if it.is_dir() { files(&it) } else { vec![it] })
        .collect()
}

/// Returns the objects in the target, in ascending order.
fn objects(folder: &Folder) -> Vec<PathBuf> {
    let mut all = files(&folder.file("target"));
    all.sort();
    all
}

/// The number of words in a transaction, of which ten make an increment that is too large to be stored in its index.
const MANY_WORDS: u64 = 3_500;

/// Returns the first object in the target whose path contains `text`.
fn object(folder: &Folder, text: &str) -> PathBuf {
    let mut all = objects(folder).into_iter();
    all.find(|it| it.to_str().unwrap().contains(text)).expect(text)
}

/// Gives a node a bucket on the server that `listener` stands for.
fn backed_up_to_s3(listener: &TcpListener) -> Folder {
    let endpoint = format!("endpoint=http://{}", listener.local_addr().unwrap());
    let folder = backed_up(Folder::new(), None, &endpoint);
    folder.replace("config.ini", "target=target", "target=s3://ledgers/trade");
    folder.write("backup/access-key-id", "id");
    folder.write("backup/secret-access-key", "secret");
    folder
}

#[track_caller]
fn refuses(folder: &Folder, words: &str, expected: &str) {
    let report = backup(folder, words);
    assert!(report["error"].to_string().contains(expected), "{words}: {report}");
}

/// Runs a sealer until it has a full backup of block 13, with the snapshot of block 10, and an increment up to block 15.
fn write_snapshot_and_increment(folder: &Folder) {
    folder.replace("conf/group.1.genesis", "snapshot_interval=50", "snapshot_interval=10");
    let running = start(folder);
    is_ready(&running);
    let mut account = Account::new(&running, 1);
    reaches(folder, "now --full", load(&mut account, 13, 1));
    reaches(folder, "now", load(&mut account, 2, 1));
    running.stop();
}

fn start_at(folder: &Folder, height: u64) -> Running {
    let running = start(folder);
    running.until("it has its ledger", |it| status(it)["groups"]["1"]["height"] == height);
    running
}

/// Returns the nonce of account 1 in the state of a block, or `None` if the node lacks that state.
fn nonce_at(running: &Running, height: u64) -> Option<u64> {
    let params = json!([Account::new(running, 1).address(), format!("{height:#x}")]);
    running.ask("eth_getTransactionCount", params).get("result").map(number)
}
