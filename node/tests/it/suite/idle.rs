//! A group without transactions: its heartbeat, and questions about its next block.

use std::collections::BTreeSet;
use std::time::{SystemTime, UNIX_EPOCH};

use alloy_primitives::{TxKind, hex};
use serde_json::{Value, json};

use super::account::Account;
use super::folder::Folder;
use super::running::Running;
use super::voted::{number, receipt, set_value, start, two_sealers};

fn height(running: &Running) -> u64 {
    number(&running.ask("eth_blockNumber", json!([]))["result"])
}

/// Deploys code of up to 32 bytes.
fn deploy(account: &mut Account<'_>, code: &[u8]) -> Value {
    let length = u8::try_from(code.len()).unwrap();
    let init = [
        &[0x5f + length],
        code,
        &[0x5f, 0x52, 0x60, length, 0x60, 32 - length, 0xf3],
    ]
    .concat();
    let hash = account.send_to(TxKind::Create, init, 1_000_000).unwrap();
    receipt(account.running, &hash)["contractAddress"].clone()
}

#[test]
fn estimate_suffices_when_each_block_or_second_is_a_new_word() {
    let folder = Folder::new();
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    // NUMBER, then TIMESTAMP: it writes the word with that key, which is new in a new block or second.
    for code in [hex!("600143550000"), hex!("600142550000")] {
        let to = deploy(&mut account, &code);
        for _ in 0..3 {
            let gas = number(&running.ask("eth_estimateGas", json!([{"to": to}]))["result"]);
            assert!(gas > 43_000, "{gas} gas is too little for a new word");
            let hash = account.send(to.as_str().unwrap().parse().unwrap(), vec![], gas);
            receipt(&running, &hash.unwrap());
        }
    }
}

#[test]
fn pending_call_sees_the_next_number_and_the_present_time() {
    let folder = Folder::new();
    let running = start(&folder);
    let read = |opcode: &str, tag: &str| {
        let call = json!({"data": format!("0x{opcode}5f5260205ff3")});
        number(&running.ask("eth_call", json!([call, tag]))["result"])
    };
    assert_eq!((read("43", "latest"), read("42", "latest")), (0, 1_767_225_600));
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    assert_eq!(read("43", "pending"), 1);
    assert!(read("42", "pending") >= now);
}

#[test]
fn group_makes_empty_blocks_when_genesis_has_a_heartbeat() {
    let folder = Folder::new();
    folder.replace("conf/group.1.genesis", "[state]", "[block]\nheartbeat_ms=100\n[state]");
    let running = start(&folder);
    running.until("three empty blocks", |running| height(running) >= 3);
    assert_eq!(
        running.ask("getSystemConfigByKey", json!([1, "heartbeat"]))["result"],
        "0.1"
    );
}

#[test]
fn every_leader_makes_empty_blocks_when_a_heartbeat_is_voted() {
    let (_folders, nodes) = two_sealers();
    let voted = set_value(&mut Account::new(&nodes[0], 1), "heartbeat", "1");
    let voted = number(&voted["blockNumber"]);
    nodes[1].until("three more blocks", |node| height(node) >= voted + 3);
    let block =
        |height: u64| nodes[1].ask("getBlockByNumber", json!([1, format!("{height:#x}"), false]))["result"].clone();
    let mut leaders = BTreeSet::new();
    for height in voted + 1..=voted + 3 {
        let parent = block(height - 1);
        let block = block(height);
        assert_eq!(block["transactions"], json!([]));
        leaders.insert(block["sealer"].to_string());
        let pause = number(&block["timestamp"]) - number(&parent["timestamp"]);
        assert!(pause >= 990, "block {height} came after {pause} ms");
    }
    assert_eq!(leaders.len(), 2);
}

#[test]
fn group_makes_blocks_when_its_head_is_ahead_of_the_clocks() {
    let folder = Folder::new();
    let other = folder.beside();
    let genesis =
        super::folder::genesis(&[&folder.node_id, &other.node_id], 1).replace("1767225600000", "4102444800000");
    for (folder, peer) in [(&folder, &other), (&other, &folder)] {
        folder.write("conf/group.1.genesis", &genesis);
        folder.write(
            "nodes.json",
            format!("{{\"nodes\": [\"127.0.0.1:{}\"]}}", peer.ports.p2p),
        );
    }
    let nodes = [&folder, &other].map(|folder| Running::start(&folder.file("config.ini"), folder.ports));
    for node in &nodes {
        node.until("ready", |node| node.page("/readyz") == "ready\n");
    }
    let mut account = Account::new(&nodes[0], 1);
    for value in ["7", "8"] {
        set_value(&mut account, "tx_count_limit", value);
    }
}

#[test]
fn views_move_for_fisco_s_monitors_only_while_a_quorum_lives() {
    let (_folders, [running, other]) = two_sealers();
    let views = |running: &Running| {
        let status = running.ask("getConsensusStatus", json!([1]))["result"].take();
        let own = number(&running.ask("getPbftView", json!([1]))["result"]);
        let of_sealer = |index: usize| status[1][index]["view"].as_u64().unwrap();
        [own, of_sealer(0), of_sealer(1)]
    };
    let mut before = [0; 3];
    for _ in 0..2 {
        running.until("every view has risen", |running| {
            views(running).iter().zip(before).all(|(now, before)| *now > before)
        });
        before = views(&running);
    }
    let real = running.ask("althing_status", json!([]))["result"]["groups"]["1"].take();
    assert_eq!((&real["view"], &real["height"]), (&json!(0), &json!(0)));
    drop(other);
    running.until("no view moves", |running| views(running) == [0; 3]);
}
