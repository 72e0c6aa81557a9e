//! `ALTHING_SLOTS` sets the size of the large state.

use std::process::Command;
use std::time::Instant;

use alloy_primitives::hex;
use althing_governance::fisco_abi::{CRUD, Crud, TABLE_FACTORY, TableFactory};

use super::*;
use crate::suite::running::names_in;

sol! {
    function remove(string node) returns (int256);
}

const BEGUN: &str = "joins from the snapshot";

/// Makes blocks up to this height. The input of each is a number of its own.
fn advance(account: &mut Account<'_>, to: Address, last: u64) {
    while let left @ 1.. = last.saturating_sub(height(account.running)) {
        let request = |id: u64| {
            let input = U256::from(account.nonce << 16).to_be_bytes_vec();
            let raw = account.sign(TxKind::Call(to), input, 12_000_000);
            account.nonce += 1;
            json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendRawTransaction", "params": [raw]})
        };
        let batch = (0..left.min(100)).rev().map(request).collect();
        let answers = account.running.ask_together(&batch);
        let last = answers.as_array().unwrap().iter().find(|answer| answer["id"] == 0);
        receipt(account.running, &last.unwrap()["result"]);
    }
}

/// Makes the second node the only sealer, in place of the first.
fn hand_over(account: &mut Account<'_>, folders: &[Folder], successor: &Running) {
    is_ready(successor);
    promote(account, &folders[1], successor);
    admit(account, &folders[0]);
    successor.until("it seals alone", |it| {
        status(it)["sealers"] == json!([folders[1].node_id])
    });
}

/// A former sealer with 100 blocks of its own, its successor at this height, and a third node that dials both.
fn fork(height: u64) -> ([Running; 3], Vec<Folder>) {
    let folders = folders(3, "storage", 20);
    let former = start(&folders[0]);
    is_ready(&former);
    let mut account = Account::new(&former, 1);
    folders[1..].iter().for_each(|it| admit(&mut account, it));
    let nonce = account.nonce;
    former.stop();
    let data = folders[0].file("data");
    let kept = folders[0].file("kept");
    assert!(
        Command::new("cp")
            .arg("-a")
            .args([&data, &kept])
            .status()
            .unwrap()
            .success()
    );

    let former = start(&folders[0]);
    let successor = start(&folders[1]);
    let mut account = Account::new(&former, 1);
    account.nonce = nonce;
    hand_over(&mut account, &folders, &successor);
    drop(former);
    advance(&mut Account::new(&successor, 2), Address::ZERO, height);
    successor.stop();

    // With its old ledger it knows of no successor, and goes on alone.
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&kept, &data).unwrap();
    folders[0].remove("conf/group.1.checkpoint");
    dial(&folders[1], &[]);
    let former = start(&folders[0]);
    let successor = start(&folders[1]);
    is_ready(&former);
    advance(&mut Account::new(&former, 3), Address::ZERO, 100);

    let joiner = start(&folders[2]);
    ([former, successor, joiner], folders)
}

#[test]
fn chain_without_a_snapshot_still_refutes_a_former_sealer() {
    let (nodes, folders) = fork(15);
    let [_former, successor, mut joiner] = nodes;
    let alarm = joiner.until_said("alarm=");
    if alarm.contains("snapshot_refused") {
        assert!(alarm.contains(&folders[0].node_id[..8]), "{alarm}");
        joiner.until_said("joining from a snapshot failed");
    } else {
        // If the successor connects first, the joiner has its blocks before the former sealer can offer a snapshot.
        assert!(alarm.contains("the group has forked"), "{alarm}");
        agree(&joiner, &successor, "getBlockHashByNumber", json!([1, "0x3"]));
    }
    assert_eq!(joiner.times_said(BEGUN), 0);
}

#[test]
fn former_sealer_with_a_longer_chain_is_refused_and_named() {
    let (nodes, folders) = fork(50);
    let [_former, successor, mut joiner] = nodes;
    let alarm = joiner.until_said("snapshot_refused");
    assert!(alarm.contains(&folders[0].node_id[..8]), "{alarm}");
    joiner.until_said("joins from the snapshot of block 40");
    reaches(&joiner, 50);
    agree(&joiner, &successor, "getBlockHashByNumber", json!([1, "0x32"]));
}

#[test]
fn removed_member_offers_nothing_and_the_joiner_says_so() {
    let folders = folders(3, "storage", 10);
    let sealer = start(&folders[0]);
    let removed = start(&folders[1]);
    is_ready(&sealer);
    let mut account = Account::new(&sealer, 1);
    folders[1..].iter().for_each(|it| admit(&mut account, it));
    advance(&mut account, Address::ZERO, 20);
    let node = folders[1].node_id.clone();
    call(&mut account, CONSENSUS, removeCall { node }.abi_encode());
    removed.until("it is removed", |it| status(it)["role"] == "removed");

    dial(&folders[2], &folders[1..2]);
    let mut joiner = start(&folders[2]);
    joiner.until("it says why", |it| {
        status(it)["notReady"]
            .to_string()
            .contains("no connected member offers a snapshot")
    });
    dial(&folders[2], &folders[..1]);
    joiner.until_said(STORED);
    reaches(&joiner, 21);
}

#[test]
fn joiner_follows_the_sealers_and_fetches_older_blocks() {
    let folders = folders(4, "mpt", 525);
    let former = start(&folders[0]);
    let successor = start(&folders[1]);
    is_ready(&former);
    let mut account = Account::new(&former, 1);
    folders[1..].iter().for_each(|it| admit(&mut account, it));
    let entry = format!(r#"{{"a":"{}"}}"#, "v".repeat(100 << 10));
    let create = TableFactory::createTableCall::new(("t".into(), "id".into(), "a".into()));
    let insert = Crud::insertCall::new(("t".into(), "k".into(), entry, String::new()));
    call(&mut account, TABLE_FACTORY, create.abi_encode());
    let inserted = call(&mut account, CRUD, insert.abi_encode())["transactionHash"].clone();
    hand_over(&mut account, &folders, &successor);
    drop(former);
    advance(&mut Account::new(&successor, 2), Address::ZERO, 1_160);

    // With a retention it fetches no older blocks, and must still prove the changes of sealers to the next node.
    folders[2].write("conf/group.1.ini", PRUNING);
    // A kill while it fetches.
    start(&folders[2]).until_said(BEGUN);
    let mut first = start(&folders[2]);
    first.until_said(STORED);
    reaches(&first, 1_160);
    dial(&folders[3], &folders[2..3]);
    let mut second = start(&folders[3]);
    second.until_said(STORED);
    // A kill while the new ledger waits for its place.
    drop(second);
    let mut second = start(&folders[3]);
    reaches(&second, 1_160);
    assert!(!names_in(&folders[3].file("data/group1")).concat().contains("block."));
    assert_eq!(oldest(&second, "body"), 51);
    let select = Crud::selectCall::new(("t".into(), "k".into(), "{}".into(), String::new()));
    let select = json!({"to": CRUD, "data": hex::encode_prefixed(select.abi_encode())});
    agree(&second, &successor, "eth_call", json!([select, "latest"]));
    agree(&second, &successor, "eth_getProof", json!([CRUD, [], "0x41a"]));
    // The barrier transactions of the joiners may still add blocks, so the totals are compared at one height.
    second.until("both report their totals at one height", |it| {
        let [own, other] = [it, &successor].map(|node| node.ask("getTotalTransactionCount", json!([1])));
        let is_same_height = number(&own["result"]["blockNumber"]) == number(&other["result"]["blockNumber"]);
        assert!(!is_same_height || own == other, "{own}, not {other}");
        is_same_height
    });

    dial(&folders[3], &folders[1..3]);
    second.until_said("the blocks from before the snapshot are fetched");
    agree(&second, &successor, "eth_getTransactionReceipt", json!([inserted]));
    agree(&second, &successor, "getBlockByNumber", json!([1, "0x1", true]));
}

#[test]
#[allow(clippy::print_stdout, reason = "a large state is a measurement")]
fn a_large_state_comes_from_several_members() {
    // For 500 numbers from its input on, it stores the next number under the hash of each.
    const FILLER: [u8; 37] = hex!("601c8060095f395ff3 5f35806101f40190 5b805f52 60010180 60205f2055 81811060085700");
    let slots: u64 = std::env::var("ALTHING_SLOTS").map_or(200_000, |it| it.parse().unwrap());
    let base = 4 + slots / 500;
    let folders = folders(4, "storage", base);
    let members: Vec<Running> = folders[..3].iter().map(start).collect();
    is_ready(&members[0]);
    let mut account = Account::new(&members[0], 1);
    folders[1..].iter().for_each(|it| admit(&mut account, it));
    let created = account.send_to(TxKind::Create, FILLER.into(), 200_000).unwrap();
    let filler = serde_json::from_value(receipt(&members[0], &created)["contractAddress"].clone());
    members.iter().for_each(|it| reaches(it, 4));
    advance(&mut account, filler.unwrap(), base);
    advance(&mut account, Address::ZERO, base + base / 5);
    members.iter().for_each(|it| reaches(it, base + base / 5));

    let began = Instant::now();
    let mut joiner = start(&folders[3]);
    joiner.until_said(BEGUN);
    while height(&joiner) == 0 {
        let before = joiner.page("/readyz");
        joiner.until("a further step", |it| it.page("/readyz") != before || height(it) > 0);
    }
    let stored = joiner.until_said(STORED);
    assert!(!stored.contains("members=1"), "{stored}");
    reaches(&joiner, base + base / 5);
    println!("{slots} slots, at the head after {:.1?}: {stored}", began.elapsed());
}
