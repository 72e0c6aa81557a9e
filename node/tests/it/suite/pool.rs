//! Waiting transactions in a group without a quorum: how they reach a member that comes back, and a restart.

use alloy_primitives::Address;
use serde_json::json;

use super::account::Account;
use super::folder::Folder;
use super::running::Running;
use super::voted::{receipt, start, two_sealers};

pub(super) fn metric(running: &Running, series: &str) -> u64 {
    let page = running.page("/metrics");
    let value = page.lines().find_map(|line| line.strip_prefix(series));
    value.unwrap().trim().parse().unwrap()
}

#[test]
fn waiting_transaction_is_fetched_once_when_announced_often() {
    const BYTES: u64 = 100_000;
    let (folders, [running, other]) = two_sealers();
    drop(other);
    let hash = Account::new(&running, 1).send(Address::ZERO, vec![1; BYTES as usize], 5_000_000);
    // It abstains without its vote log, so the transaction keeps waiting.
    folders[1].remove("data/group1/votes.log");
    running.until("it has voted", |node| {
        node.ask("althing_status", json!([]))["result"]["groups"]["1"]["view"] != 0
    });
    let other = Running::start(&folders[1].file("config.ini"), folders[1].ports);
    other.until("the transaction is fetched", |node| {
        !node.ask("eth_getTransactionByHash", json!([hash.as_ref().unwrap()]))["result"].is_null()
    });
    let bulk = |name: &str| {
        metric(
            &other,
            &format!("althing_network_{name}_total{{direction=\"received\",lane=\"bulk\"}}"),
        )
    };
    let frames = bulk("frames");
    other.until("further frames have come", |_| bulk("frames") >= frames + 8);
    assert!(bulk("bytes") < 2 * BYTES, "{} bytes", bulk("bytes"));
}

#[test]
fn barrier_transaction_differs_from_that_of_an_earlier_process_at_the_same_block() {
    let (folders, [running, other]) = two_sealers();
    let hash = Account::new(&running, 1).send(Address::ZERO, vec![], 21_000).unwrap();
    receipt(&running, &hash);
    receipt(&other, &hash);
    drop(other);
    folders[1].remove("data/group1/votes.log");
    // One of two sealers abstains, so both barrier transactions stay in the other's pool.
    for barriers in 1..=2 {
        let _abstaining = Running::start(&folders[1].file("config.ini"), folders[1].ports);
        running.until("a new barrier transaction waits", |node| {
            let pending = node.ask("getPendingTransactions", json!([1]));
            pending["result"].as_array().unwrap().len() >= barriers
        });
    }
}

#[test]
fn accepted_transactions_are_included_after_an_orderly_restart() {
    let (folders, [running, other]) = two_sealers();
    drop(other);
    let mut account = Account::new(&running, 1);
    let hashes: Vec<_> = (0..20)
        .map(|_| account.send(Address::ZERO, vec![], 21_000).unwrap())
        .collect();
    running.stop();
    // A start that fails after it has read the pool must not cost it.
    let holder = std::net::TcpListener::bind(("127.0.0.1", folders[0].ports.rpc)).unwrap();
    assert_eq!(folders[0].start().code, Some(1));
    drop(holder);
    let [running, _other] = folders
        .each_ref()
        .map(|folder| Running::start(&folder.file("config.ini"), folder.ports));
    for hash in &hashes {
        receipt(&running, hash);
    }
    assert!(!folders[0].file("data/group1/pool.rlp").exists());
}

#[test]
fn group_starts_and_warns_when_its_saved_pool_is_damaged() {
    let folder = Folder::new();
    start(&folder).stop();
    folder.write("data/group1/pool.rlp", [0xf8, 0xff, 1]);
    let mut running = start(&folder);
    assert!(running.until_said("pending transactions are lost").contains("pool.rlp"));
    let hash = Account::new(&running, 1).send(Address::ZERO, vec![], 21_000).unwrap();
    receipt(&running, &hash);
}
