//! Ethereum's transactions, which only accounts of the standard edition send. They say how much gas they may use and wait for their nonce.

use alloy_primitives::{Address, TxKind};
use serde_json::json;

use crate::suite::account::Account;
use crate::suite::folder::Folder;
use crate::suite::voted::{receipt, set_value, start};

#[test]
fn transaction_is_refused_when_over_voted_gas_limit() {
    let folder = Folder::new();
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    set_value(&mut account, "tx_gas_limit", "10000000");
    let refused = account.send(Address::ZERO, vec![], 10_000_001).unwrap_err();
    assert!(refused.contains("10000000"), "{refused}");
    account.send(Address::ZERO, vec![], 10_000_000).unwrap();
}

#[test]
fn receipt_is_an_error_when_its_transaction_has_expired() {
    let folder = Folder::new();
    folder.write("conf/group.1.ini", "[tx_pool]\ntxs_expiration_time=1\n");
    let mut running = start(&folder);
    let mut account = Account::new(&running, 1);
    account.nonce = 1;
    let hash = account.send_to(TxKind::Create, vec![], 100_000).unwrap();
    running.until_said("are dropped");
    let answer = running.ask("getTransactionReceipt", json!([1, hash]));
    assert!(
        answer["error"]["message"].as_str().unwrap().contains("waited too long"),
        "{answer}"
    );
    running.until("it is counted", |running| {
        running
            .page("/metrics")
            .contains("althing_txpool_expired_total{group=\"1\"} 1")
    });
}

#[test]
fn pool_takes_a_vote_when_others_have_filled_it_behind_a_gap() {
    let folder = Folder::new();
    folder.write("conf/group.1.ini", "[tx_pool]\nlimit=200\n");
    let running = start(&folder);
    for number in 2..6 {
        let mut account = Account::new(&running, number);
        for nonce in 1..=60 {
            account.nonce = nonce;
            // The pool may refuse these; it must not refuse the vote.
            let _ = account.send(Address::ZERO, vec![], 21_000);
        }
    }
    set_value(&mut Account::new(&running, 1), "tx_count_limit", "7");
}

#[test]
fn presigned_deployment_is_taken_only_when_the_node_allows_it() {
    // The transaction of ERC-1820. Its sender follows from its bytes, so that only the right code arrives at the right address.
    let code = include_str!("../../execution/data/erc1820.hex");
    let signature = format!("1ba0{0}a0{0}", "1820".repeat(16));
    let raw = format!(
        "0xf90a388085174876e800830c35008080b909e5608060405234801561001057600080fd5b506109c5806100206000396000f3fe{code}{signature}"
    );
    let registry = json!(["0x1820a4B7618BdE71Dce8cdc73aAB6C95905faD24", "latest"]);
    let folder = Folder::new();
    let refused = start(&folder).ask("eth_sendRawTransaction", json!([raw])).to_string();
    assert!(refused.contains("allow_unprotected_txs"), "{refused}");

    let folder = Folder::new();
    folder.write("conf/group.1.ini", "[tx_pool]\nallow_unprotected_txs=true\n");
    let running = start(&folder);
    let sent = running.ask("eth_sendRawTransaction", json!([raw]));
    receipt(&running, &sent["result"]);
    assert_eq!(
        running.ask("eth_getCode", registry.clone())["result"],
        format!("0x{code}")
    );

    let folder = Folder::new();
    let genesis = std::fs::read_to_string(folder.file("conf/group.1.genesis")).unwrap();
    folder.write(
        "conf/group.1.genesis",
        format!("{genesis}\n[predeploy]\nerc1820=true\n"),
    );
    assert_eq!(
        start(&folder).ask("eth_getCode", registry)["result"],
        format!("0x{code}")
    );
}
