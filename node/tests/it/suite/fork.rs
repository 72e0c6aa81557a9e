//! A sealer whose key has signed two branches, and a member that holds the first of them.

use std::fs;
use std::process::Command;

use alloy_primitives::{Address, hex};
use alloy_sol_types::SolCall;
use althing_consensus::pbft::{Phase, Tag};
use althing_governance::fisco_abi::Consensus::addSealerCall;
use althing_types::NodeId;
use serde_json::{Value, json};

use super::account::Account;
use super::edition;
use super::folder::Folder;
use super::running::Running;
use super::status::{call, group, newcomer, observer_call};
use super::voted::{number, receipt, start};

/// The first height that differs. Block 1 admits the member.
const PARTED: u64 = 2;

fn height(node: &Running) -> u64 {
    number(&node.ask("getBlockNumber", json!([1]))["result"])
}

fn hash(node: &Running, height: u64) -> Value {
    node.ask("getBlockHashByNumber", json!([1, format!("{height:#x}")]))["result"].take()
}

fn run(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

/// Makes blocks up to this height.
fn grow(node: &Running, account: u8, to: u64) {
    let mut account = Account::new(node, account);
    while height(node) < to {
        receipt(node, &account.send(Address::ZERO, vec![], 21_000).unwrap());
    }
}

/// The sealer and the member, when they meet. `first` extends the member's branch, and `second` gets its length.
fn meet(first: impl FnOnce(&Running, &Folder), second: impl FnOnce(u64) -> u64) -> ([Folder; 2], [Running; 2]) {
    let one = Folder::new();
    let other = newcomer(&one);
    let sealer = start(&one);
    call(&mut Account::new(&sealer, 1), observer_call(&other));
    sealer.stop();
    let copied = Command::new("cp")
        .arg("-a")
        .args([one.file("data"), one.file("old")])
        .status();
    assert!(copied.unwrap().success());

    let sealer = start(&one);
    let mut member = start(&other);
    // Otherwise that block could lengthen either branch after it was measured.
    member.until_barrier_is_committed();
    first(&sealer, &other);
    member.until("it has the first branch", |member| height(member) >= height(&sealer));
    let length = height(&member);
    drop((sealer, member));

    fs::remove_dir_all(one.file("data")).unwrap();
    fs::rename(one.file("old"), one.file("data")).unwrap();
    let sealer = start(&one);
    grow(&sealer, 3, second(length));
    let member = run(&other);
    for node in [&sealer, &member] {
        node.until("it names the fork", |node| group(node)["forkedAt"] == PARTED);
    }
    ([one, other], [sealer, member])
}

/// Checks the evidence as docs/spec/ledger.md describes it, with nothing else at hand. Gives the two hashes.
fn checked_evidence(folder: &Folder) -> [Value; 2] {
    let text = fs::read_to_string(folder.file(&format!("data/group1/fork-{PARTED}.json")));
    let evidence: Value = serde_json::from_str(&text.unwrap()).unwrap();
    let bytes = |value: &Value| hex::decode(value.as_str().unwrap()).unwrap();
    let suite = edition().suite();
    assert_eq!(evidence["signedBoth"], evidence["sealers"]);
    ["own", "other"].map(|side| {
        let block = &evidence[side];
        let tag = Tag {
            genesis: serde_json::from_value(evidence["genesisHash"].clone()).unwrap(),
            height: evidence["height"].as_u64().unwrap(),
            view: block["view"].as_u64().unwrap(),
            phase: Phase::Commit,
            subject: suite.hash_fn()(&bytes(&block["header"])),
        };
        let sealer: NodeId = serde_json::from_value(evidence["sealers"][0].clone()).unwrap();
        let signature = bytes(&block["signatures"][0]["signature"]);
        let digest = tag.digest(suite.hash_fn());
        suite.verify_node(sealer.as_bytes(), &digest, &signature).unwrap();
        block["hash"].clone()
    })
}

#[test]
fn old_fork_is_found_by_the_lower_and_the_higher_node() {
    let second_sealer = |sealer: &Running, other: &Folder| {
        grow(sealer, 2, 18);
        let node = other.node_id.clone();
        call(&mut Account::new(sealer, 4), addSealerCall { node }.abi_encode());
        sealer.until("two seal", |sealer| group(sealer)["sealers"][1].is_string());
    };
    let (folders, mut nodes) = meet(second_sealer, |length| length + 3);
    let [of_sealer, of_member] = nodes.each_ref().map(|node| hash(node, PARTED));
    assert_ne!(of_sealer, of_member);
    assert_eq!(checked_evidence(&folders[0]), [of_sealer.clone(), of_member.clone()]);
    assert_eq!(checked_evidence(&folders[1]), [of_member, of_sealer]);
    nodes[1].until_said("does not follow");
    assert_eq!(nodes[1].times_said("are refused"), 0, "an honest peer is not punished");
}

#[test]
fn fork_alarm_outlasts_a_restart_and_ends_when_settled() {
    let (folders, [sealer, member]) = meet(|sealer, _| grow(sealer, 2, PARTED), |length| length);
    drop((sealer, member));
    let mut sealer = run(&folders[0]);
    let line = sealer.until_said("has forked");
    assert!(line.contains("fork-2.json") && line.contains("group=1"), "{line}");
    assert!(sealer.page("/metrics").contains("althing_fork_height{group=\"1\"} 2\n"));
    assert!(sealer.page("/readyz?group=1").contains("has forked"));
    sealer.until("clients are served", |node| node.page("/readyz?group=any") == "ready\n");

    let questions = |node: &Running, height: u64| {
        let height = format!("{height:#x}");
        let block = node.ask("eth_getBlockByNumber", json!([height, false]))["result"].take();
        let transaction = &block["transactions"][0];
        [
            node.ask("eth_getTransactionReceipt", json!([transaction])),
            node.ask("getTransactionReceipt", json!([1, transaction])),
            node.ask("eth_getBlockReceipts", json!([height])),
            node.ask("eth_getLogs", json!([{"fromBlock": "0x0", "toBlock": height}])),
            node.ask("debug_traceTransaction", json!([transaction, {"tracer": "callTracer"}])),
        ]
    };
    let is_answered = |node: &Running, height| questions(node, height).iter().all(|it| !it["result"].is_null());
    assert!(is_answered(&sealer, PARTED - 1));
    for answer in questions(&sealer, PARTED) {
        assert!(
            answer["error"].to_string().contains("has forked at block 2"),
            "{answer}"
        );
        assert_eq!(answer["error"]["data"], "Forked");
    }
    let listing = sealer.ask("althing_getTransactions", json!([{}]));
    assert_eq!(listing["error"]["data"], "Forked", "{listing}");

    folders[0].write("data/group1/fork-2.settled", "");
    sealer.until("ready", |node| node.page("/readyz") == "ready\n");
    assert!(is_answered(&sealer, PARTED));
    // The member finds the fork anew, so the sealer has verified the other block again.
    folders[1].remove("data/group1/fork-2.json");
    let mut member = run(&folders[1]);
    member.until_said("has forked");
    assert_eq!(group(&sealer)["forkedAt"], Value::Null);
}
