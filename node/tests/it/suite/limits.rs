//! Settings that conflict, and searches for events that reach a limit.

use alloy_primitives::{Address, TxKind, hex};
use serde_json::json;

use super::account::Account;
use super::folder::{Folder, genesis};
use super::running::Running;
use super::voted::{number, receipt, set_value, start};

#[test]
fn group_does_not_start_when_settings_conflict_with_genesis() {
    for (file, from, to, words) in [
        (
            "conf/group.1.ini",
            "=100",
            "=3000",
            ["min_block_generation_time is 3000 ms", "timeout 3000 ms"],
        ),
        (
            "config.ini",
            "[p2p]",
            "[p2p]\nmax_nodes_limit=1",
            ["max_nodes_limit is 1", "2 other sealers"],
        ),
    ] {
        let folder = Folder::new();
        let others = [folder.beside(), folder.beside()];
        let sealers = [&folder, &others[0], &others[1]].map(|it| it.node_id.as_str());
        folder.write("conf/group.1.genesis", genesis(&sealers, 1));
        folder.replace(file, from, to);
        let said = folder.start();
        for word in words.into_iter().chain(["group 1 does not start"]) {
            assert!(said.line.contains(word), "no {word:?} in: {}", said.line);
        }
        assert!(!folder.file("data/group1").exists());
    }
}

#[test]
fn node_warns_and_still_starts_when_a_vote_causes_a_conflict() {
    const WARNING: &str =
        "after a committee vote changed the group, two settings conflict: tx_pool.txs_expiration_time is 60 s";
    let one = Folder::new();
    let other = one.beside();
    one.write("conf/group.1.ini", "[tx_pool]\ntxs_expiration_time=60\n");
    for (folder, peer) in [(&one, &other), (&other, &one)] {
        folder.write("conf/group.1.genesis", genesis(&[&one.node_id, &other.node_id], 1));
        folder.write(
            "nodes.json",
            format!("{{\"nodes\": [\"127.0.0.1:{}\"]}}", peer.ports.p2p),
        );
    }
    let _other = Running::start(&other.file("config.ini"), other.ports);
    let mut running = start(&one);
    set_value(&mut Account::new(&running, 1), "consensus_timeout", "60");
    running.until_said(WARNING);
    drop(running);
    start(&one).until_said(WARNING);
}

/// Returns a node's folder in which responses are limited to 9 MB.
fn with_small_responses() -> Folder {
    let folder = Folder::new();
    folder.replace("config.ini", "[rpc]\n", "[rpc]\nmax_response_bytes=9000000\n");
    folder
}

#[test]
fn events_come_from_the_ledger_up_to_the_block_that_is_named() {
    let folder = with_small_responses();
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    // A call of this contract emits 12,000 events, which take 4.8 MB.
    let code = hex!("71 612ee0 5b 5f5fa0 60019003 80 600357 00 0000 5f52 6012 600e f3");
    let deployed = account.send_to(TxKind::Create, code.to_vec(), 500_000).unwrap();
    let emitter: Address = serde_json::from_value(receipt(&running, &deployed)["contractAddress"].clone()).unwrap();
    let [_, second] = [(); 2].map(|()| {
        let hash = account.send(emitter, vec![], 10_000_000).unwrap();
        number(&receipt(&running, &hash)["blockNumber"])
    });
    let last = format!("{:#x}", second - 1);
    let ask = |to: &str| {
        running.ask(
            "eth_getLogs",
            json!([{"address": emitter, "fromBlock": last, "toBlock": to}]),
        )
    };
    let message = ask("latest")["error"]["message"].take();
    let advice = format!("with this block range [{last}, {last}]");
    assert!(message.as_str().unwrap().ends_with(&advice), "{message}");
    assert_eq!(ask(&last)["result"].as_array().unwrap().len(), 12_000);
}

#[test]
fn filter_gets_all_events_of_a_crowded_block_in_one_poll() {
    let folder = Folder::new();
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    // A call of this contract emits as many events as its input has bytes.
    let code = hex!("6f 36 5b 5f5fa0 60019003 80 600157 00 0000 5f52 6010 6010 f3");
    let deployed = account.send_to(TxKind::Create, code.to_vec(), 500_000).unwrap();
    let emitter: Address = serde_json::from_value(receipt(&running, &deployed)["contractAddress"].clone()).unwrap();
    let polled = running.ask("eth_newFilter", json!([{"address": emitter}]))["result"].take();
    let mut expected = Vec::new();
    for count in [5, 10_001, 5] {
        let hash = account.send(emitter, vec![0; count], 10_000_000).unwrap();
        let height = number(&receipt(&running, &hash)["blockNumber"]);
        expected.extend((0..count as u64).map(|index| (height, index)));
    }
    let mut found = Vec::new();
    for count in [10_011, 0] {
        let answer = running.ask("eth_getFilterChanges", json!([polled]));
        assert_eq!(
            answer["result"].as_array().map(Vec::len),
            Some(count),
            "{}",
            answer["error"]
        );
        let events = answer["result"].as_array().unwrap().iter();
        found.extend(events.map(|event| (number(&event["blockNumber"]), number(&event["logIndex"]))));
    }
    assert_eq!(found, expected);
}
