//! `althing import accounts`, on files in the formats of geth, Besu and Parity.

use serde_json::{Value, json};

use crate::{Outcome, althing};

const ALICE: &str = "a11ce00000000000000000000000000000000001";
const KEY: &str = "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2";

/// `ALICE` and `KEY` in the text stand for the constants.
fn import(text: &str) -> Outcome {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("genesis.json");
    std::fs::write(&file, text.replace("ALICE", ALICE).replace("KEY", KEY)).unwrap();
    let outcome = althing(
        folder.path(),
        &["import", "accounts", "-o", "json", file.to_str().unwrap()],
    );
    assert!(
        !outcome.out.contains(&KEY[..12]) && !outcome.err.contains(&KEY[..12]),
        "{}",
        outcome.err
    );
    outcome
}

fn accounts(outcome: &Outcome) -> Value {
    assert_eq!(outcome.code, Some(0), "{}", outcome.err);
    serde_json::from_str::<Value>(&outcome.out).unwrap()["accounts"].take()
}

#[test]
fn the_three_formats_give_the_same_accounts() {
    let geth = r#"{"config": {"chainId": 5}, "alloc": {
        "0000000000000000000000000000000000000001": {"balance": "0x1"},
        "0000000000000000000000000000000000000002": {"balance": "0x0"},
        "ALICE": {"balance": 90000000000000000000001, "nonce": "0x2", "code": "0x00", "storage": {"10": "0x0b"}}}}"#;
    let besu = r#"{"blockchain": {}, "genesis": {"alloc": {
        "0xALICE": {"privateKey": "KEY", "comment": "KEY", "balance": "0x130EE8E7179044400001", "nonce": 2, "code": "00",
            "storage": {"0x0000000000000000000000000000000000000000000000000000000000000010": "b"}},
        "0x0000000000000000000000000000000000000001": {"balance": "1", "code": null}}}}"#;
    let parity = r#"{"name": "home", "genesis": {"gasLimit": "0x5B8D80"}, "accounts": {
        "0x0000000000000000000000000000000000000001": {"balance": "1", "nonce": "1048576", "builtin": {"name": "ecrecover"}},
        "0x0000000000000000000000000000000000000005": {"builtin": {"name": "modexp", "activate_at": 0}},
        "0xALICE": {"balance": "90000000000000000000001", "nonce": "2", "code": "0x00", "storage": {"16": "11"}}}}"#;
    let expected = json!([
        {"address": format!("0x{:040}", 1), "balance": "1"},
        {"address": format!("0x{ALICE}"), "balance": "90000000000000000000001", "nonce": 2, "code": "0x00",
            "storage": {format!("0x{:064x}", 16): format!("0x{:064x}", 11)}},
    ]);
    for file in [geth, besu, parity] {
        let outcome = import(file);
        assert_eq!(accounts(&outcome), expected);
        assert_eq!(outcome.err.contains("has the private key of 0xa11ce"), file == besu);
        assert_eq!(outcome.err.is_empty(), file != besu, "{}", outcome.err);
    }
}

#[test]
fn empty_accounts_are_left_out_with_a_warning() {
    let bob = "b0".repeat(20);
    let carol = "ca".repeat(20);
    let file = json!({"alloc": {"ALICE": {"balance": "1"}, &bob: {"balance": "0x0"}, &carol: {}}});
    let outcome = import(&file.to_string());
    assert_eq!(
        accounts(&outcome),
        json!([{"address": format!("0x{ALICE}"), "balance": "1"}])
    );
    assert!(
        outcome.err.contains(&format!("left out: 0x{bob}, 0x{carol}")),
        "{}",
        outcome.err
    );
}

#[test]
fn well_known_keys_get_a_warning() {
    // The first of Hardhat, the first of Ganache, Parity's, and that of the key 1.
    for address in [
        "f39Fd6e51aad88F6F4ce6aB8827279cffFb92266",
        "90F8bf6A479f320ead074411a4B0e7944Ea8c9C1",
        "00a329c0648769A73afAc7F9381E08FB43dBEA72",
        "7E5F4552091A69125d5DfCb7b8C2659029395Bdf",
    ] {
        let outcome = import(&json!({"alloc": {address: {"balance": "1"}}}).to_string());
        assert_eq!(outcome.code, Some(0));
        assert!(outcome.err.contains("well-known private key"), "{address}");
    }
}

#[test]
fn malformed_file_is_refused_without_repeating_a_key() {
    let alice = |account: &str| format!(r#"{{"alloc": {{"ALICE": {account}}}}}"#);
    for (file, words) in [
        ("KEY".to_owned(), "not JSON"),
        ("[".repeat(1 << 20), "not a JSON object"),
        (" ".repeat(5 << 20), "exceeds 4 MiB"),
        (r#""KEY""#.to_owned(), "not a JSON object"),
        ("{}".to_owned(), "neither"),
        (r#"{"alloc": ["KEY"]}"#.to_owned(), "from addresses to accounts"),
        (r#"{"alloc": {}}"#.to_owned(), "gives no account"),
        (r#"{"alloc": {"KEY": {}}}"#.to_owned(), "entry 1: the address"),
        (alice(r#"{"nonce": 1}, "ALICE": {"nonce": 1}"#), "listed twice"),
        (alice(r#""KEY""#), "not a JSON object"),
        (alice("{}"), "gives no account"),
        (alice(r#"{"nonce": 1}, "ALICE": {}"#), "listed twice"),
        (alice(r#"{"balance": "KEY"}"#), "its balance"),
        (alice(r#"{"balance": 1e18}"#), "its balance"),
        (alice(r#"{"balance": "1", "balance": "2"}"#), "a field twice"),
        (alice(r#"{"nonce": "0x10000000000000000"}"#), "nonce exceeds"),
        (alice(r#"{"KEY": 1}"#), "unknown field"),
        (alice(r#"{"constructor": "0xfe"}"#), "its constructor fails"),
        (r#"{"root": "0x00", "accounts": {}}"#.to_owned(), "a dump of geth"),
        (
            r#"{"accounts": {"ALICE": {"codeHash": "0x00"}}}"#.to_owned(),
            "a dump of geth",
        ),
        (
            alice(r#"{"code": "0x00", "storage": {"0x1": "0x1", "01": "0x2"}}"#),
            "listed twice",
        ),
    ] {
        let outcome = import(&file);
        assert_eq!((outcome.code, outcome.out.as_str()), (Some(1), ""), "{words}");
        assert!(outcome.err.contains(words), "{words}: {}", outcome.err);
    }
}
