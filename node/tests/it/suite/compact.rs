//! Proposals that name their transactions: the bytes that cross the line, and a voter that lacks some.

use alloy_primitives::{Address, TxKind};
use serde_json::{Value, json};

use super::account::Account;
use super::pool::metric;
use super::running::Running;
use super::voted::{receipt, two_sealers_with};

/// A batch of the smallest transactions, and their bytes.
fn batch(account: &mut Account<'_>, count: usize) -> (Value, u64) {
    let mut calls = Vec::new();
    let mut bytes = 0;
    for id in 0..count {
        let raw = account.sign(TxKind::Call(Address::ZERO), vec![], 21_000);
        account.nonce += 1;
        bytes += raw.len() as u64 / 2 - 1;
        calls.push(json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendRawTransaction", "params": [raw]}));
    }
    (calls.into(), bytes)
}

/// Sends a batch to the first node, and waits until both have its transactions in blocks.
fn include(nodes: &[Running; 2], batch: &Value) {
    let answers = nodes[0].ask_together(batch);
    let last = &answers.as_array().unwrap().last().unwrap()["result"];
    for node in nodes {
        receipt(node, last);
    }
}

#[test]
fn transactions_cross_the_line_once() {
    // The pause after the first block lets gossip arrive, so that the machine's speed does not matter.
    let (_folders, nodes) = two_sealers_with(|folders| {
        for folder in folders {
            folder.replace("conf/group.1.ini", "=100", "=1500");
        }
    });
    let mut account = Account::new(&nodes[0], 1);
    let (first, _) = batch(&mut account, 1);
    let (rest, bytes) = batch(&mut account, 400);
    include(&nodes, &first);
    let received = || -> u64 {
        let series = |lane| format!("althing_network_bytes_total{{direction=\"received\",lane=\"{lane}\"}}");
        let of_node = |node| metric(node, &series("bulk")) + metric(node, &series("consensus"));
        nodes.iter().map(of_node).sum()
    };
    let before = received();
    include(&nodes, &rest);
    let received = received() - before;
    let hints_max = 400 * 96;
    assert!(
        (bytes..bytes * 3 / 2 + hints_max).contains(&received),
        "{received} for {bytes}"
    );
}

#[test]
fn voter_requests_the_transactions_that_its_pool_refused() {
    let (_folders, nodes) = two_sealers_with(|[_, voter]| voter.write("conf/group.1.ini", "[tx_pool]\nlimit=10\n"));
    // No block is made without the voter, and those that it proposes have ten transactions at most.
    include(&nodes, &batch(&mut Account::new(&nodes[0], 1), 100).0);
    let misses = metric(&nodes[1], "althing_compact_misses_total{group=\"1\"}");
    assert!((1..=100).contains(&misses), "{misses}");
}
