//! `althing state convert`, on good and bad files.

use serde_json::{Value, json};

use crate::{Outcome, althing};

const ALICE: &str = "0x00000000000000000000000000000000000a11ce";
const CONTRACT: &str = "0x000000000000000000000000000000000000c0de";
const MISTYPED: &str = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92267";
/// The output of `geth dump` 1.17.10 for the genesis that [`genesis`] returns.
const DUMP: &str = include_str!("testdata/geth-dump.json");

fn genesis() -> String {
    let contract = json!({"balance": "0", "code": "0x5f545f5260205ff3", "storage": {"0x00": "0x64", "0x10": "0x01"}});
    json!({"alloc": {ALICE: {"balance": "1000", "nonce": "0x2"}, CONTRACT: contract}}).to_string()
}

/// Imports a file with this text as the state after block 7 of the chain with the id 1337.
fn import(text: &str, options: &[&str]) -> Outcome {
    let hash = format!("0x{:064x}", 7);
    let source = ["--height", "7", "--block-hash", &hash, "--evm-chain-id", "1337"];
    convert(text, &[&source, options].concat())
}

/// Converts a file with this text, and checks that a snapshot exists only after a success.
fn convert(text: &str, options: &[&str]) -> Outcome {
    let folder = tempfile::tempdir().unwrap();
    let [file, out] = ["state.json", "out"].map(|name| folder.path().join(name).to_str().unwrap().to_owned());
    std::fs::write(&file, text).unwrap();
    let arguments = [&["state", "convert", "-o", "json", &file, "--out", &out], options].concat();
    let outcome = althing(folder.path(), &arguments);
    let files = std::fs::read_dir(folder.path()).unwrap().count();
    assert_eq!(files, if outcome.code == Some(0) { 2 } else { 1 }, "{}", outcome.err);
    outcome
}

#[track_caller]
fn report(text: &str) -> Value {
    let outcome = import(text, &[]);
    assert_eq!(outcome.code, Some(0), "{}", outcome.err);
    serde_json::from_str(&outcome.out).unwrap()
}

#[track_caller]
fn assert_refused(text: &str, words: &[&str]) {
    let outcome = import(text, &[]);
    assert_eq!(outcome.code, Some(1), "{text}");
    assert!(words.iter().all(|it| outcome.err.contains(it)), "{}", outcome.err);
}

/// Returns a file of JSON Lines with these records.
fn lines(records: &[Value]) -> String {
    let end = json!({"type": "end", "records": records.len()});
    let all = [&[json!({"format": "althing-state/1"})], records, &[end]].concat();
    Vec::from_iter(all.iter().map(Value::to_string)).join("\n")
}

#[test]
fn every_format_gives_the_same_hash_for_the_same_state() {
    let [root, first, second] = Vec::from_iter(DUMP.lines())[..] else {
        panic!("the dump has two accounts")
    };
    // The constructor stores the two slots, and returns the code.
    let constructor = "0x60645f556001601055675f545f5260205ff35f5260086018f3";
    let parity = json!({"accounts": {
        ALICE: {"balance": "1000", "nonce": "2"},
        CONTRACT: {"constructor": constructor},
    }});
    let records = |nonce: u64| {
        lines(&[
            json!({"type": "slot", "address": CONTRACT, "slot": "0x10", "value": "0x1"}),
            json!({"type": "account", "address": CONTRACT, "code": "0x5f545f5260205ff3", "nonce": nonce}),
            json!({"type": "slot", "address": CONTRACT, "slot": "0x0", "value": "0x64"}),
            json!({"type": "account", "address": ALICE, "balance": "1000", "nonce": 2}),
        ])
    };
    let expected = report(&genesis())["snapshot"].take();
    for text in [DUMP, &[root, second, first].join("\n"), &records(0)] {
        assert_eq!(report(text)["snapshot"], expected, "{text}");
    }
    // A created contract has the nonce 1.
    assert_eq!(report(&parity.to_string())["snapshot"], report(&records(1))["snapshot"]);
    assert_ne!(report(&records(1))["snapshot"], expected);
}

#[test]
fn dump_that_is_truncated_repeated_or_changed_is_refused_with_its_line() {
    let lines = Vec::from_iter(DUMP.lines());
    assert_refused(&lines[..2].join("\n"), &["line 2", "truncated"]);
    assert_refused("", &["empty"]);
    assert_refused(&lines[1..].join("\n"), &["lacks the line with the state root"]);
    assert_refused(&DUMP.repeat(2), &["line 4", "second dump"]);
    assert_refused(&DUMP[..DUMP.len() - 20], &["line 3"]);
    assert_refused(&format!("{DUMP}{}", lines[1]), &["twice", "lines 2 and 4"]);
    assert_refused(
        &DUMP.replace("\"64\"", "\"65\""),
        &["line ", CONTRACT, "does not match its storage root"],
    );
    assert_refused(&DUMP.replace("\"1000\"", "\"1001\""), &["state root"]);
}

#[test]
fn reserved_address_is_refused_unless_it_is_skipped() {
    let reserved = format!("0x{:040x}", 0x1003);
    let text = genesis().replace(CONTRACT, &reserved);
    assert_refused(&text, &["line 1", &format!("--skip {reserved}")]);
    let outcome = import(&text, &["--skip", &reserved]);
    assert_eq!(outcome.code, Some(0), "{}", outcome.err);
    assert!(
        outcome.err.contains(&format!("{reserved} is left out")),
        "{}",
        outcome.err
    );
}

#[test]
fn skipped_account_keeps_its_nonce_so_that_its_transactions_stay_invalid() {
    let contract = json!({"type": "account", "address": CONTRACT, "code": "0x00"});
    let delegation = format!("0xef0100{}", &CONTRACT[2..]);
    let alice = json!({"type": "account", "address": ALICE, "balance": "5", "nonce": 2, "code": delegation});
    let outcome = import(&lines(&[contract.clone(), alice]), &["--skip", ALICE]);
    let skipped: Value = serde_json::from_str(&outcome.out).unwrap();
    let only_nonce = json!({"type": "account", "address": ALICE, "nonce": 2});
    assert_eq!(skipped["snapshot"], report(&lines(&[contract, only_nonce]))["snapshot"]);
}

#[test]
fn block_and_ids_of_the_source_are_required_and_part_of_the_snapshot() {
    let hash = format!("0x{:064x}", 7);
    let at = |height: &str, ids: &[&str]| {
        convert(
            &genesis(),
            &[&["--height", height, "--block-hash", &hash], ids].concat(),
        )
    };
    for (outcome, words) in [
        (convert(&genesis(), &[]), "add --height and --block-hash"),
        (
            convert(&genesis(), &["--evm-chain-id", "1"]),
            "add --height and --block-hash",
        ),
        (at("7", &[]), "add --evm-chain-id"),
        (convert(DUMP, &["--no-source"]), "replace --no-source"),
    ] {
        assert!(
            outcome.code == Some(1) && outcome.err.contains(words),
            "{}",
            outcome.err
        );
    }
    let outcomes = [
        convert(&genesis(), &["--no-source"]),
        at("7", &["--evm-chain-id", "1"]),
        at("8", &["--evm-chain-id", "1"]),
        at("7", &["--fisco-chain-id", "1"]),
    ];
    let hash_of = |it: &Outcome| serde_json::from_str::<Value>(&it.out).unwrap()["snapshot"]["hash"].to_string();
    let hashes = std::collections::BTreeSet::from_iter(outcomes.iter().map(hash_of));
    assert_eq!(hashes.len(), outcomes.len());

    let too_high = at("100000000001", &["--evm-chain-id", "1"]);
    assert!(too_high.err.contains("at most 100000000000"), "{}", too_high.err);
}

#[test]
fn permission_contract_of_parity_is_named_as_left_out() {
    let text = json!({"params": {"transactionPermissionContract": CONTRACT}, "accounts": {ALICE: {"balance": "1"}}});
    let warnings = report(&text.to_string())["summary"]["warnings"].to_string();
    assert!(
        warnings.contains("transactionPermissionContract is left out"),
        "{warnings}"
    );
}

#[test]
fn sample_of_the_reference_is_imported() {
    let page = include_str!("../../../../docs/reference/state-format.md");
    let sample = page.split("```").nth(1).unwrap().strip_prefix("json\n").unwrap();
    let summary = report(sample)["summary"].take();
    // The table's description, its row and the name each have a page.
    assert_eq!((&summary["accounts"], &summary["pagesOfRows"]), (&json!(2), &json!(3)));
    let without_end = Vec::from_iter(sample.lines().take(7)).join("\n");
    assert_refused(&without_end, &["truncated"]);
}

#[test]
fn wrong_record_is_refused_with_its_line() {
    let table = json!({"type": "table", "name": "t", "keyField": "id", "valueFields": ["a"]});
    let name = json!({"type": "name", "name": "Shop", "version": "1", "address": CONTRACT});
    let account = json!({"type": "account", "address": ALICE, "balance": "1"});
    let slot = |slot: &str| json!({"type": "slot", "address": ALICE, "slot": slot, "value": "0x1"});
    let row = |table: &str, field: &str| json!({"type": "row", "table": table, "key": "k", "fields": {field: "1"}});
    for (records, words) in [
        ([table.clone(), table.clone()], "twice"),
        (
            [
                account.clone(),
                json!({"type": "table", "name": "t", "keyField": "id", "valueFields": ["a,b"]}),
            ],
            "comma",
        ),
        (
            [
                account.clone(),
                json!({"type": "account", "address": CONTRACT, "code": "0x00", "managers": [MISTYPED]}),
            ],
            "checksum",
        ),
        (
            [
                account.clone(),
                json!({"type": "account", "address": CONTRACT, "nonce": 1, "frozen": true}),
            ],
            "frozen",
        ),
        ([name.clone(), name], "twice"),
        ([account.clone(), account.clone()], "twice"),
        ([table.clone(), row("u", "a")], "no earlier line declares"),
        ([table, row("t", "colour")], "colour"),
        ([account.clone(), slot("10")], "must begin with 0x"),
        ([account.clone(), slot("0x10")], "code"),
        (
            [account, json!({"type": "account", "address": CONTRACT, "storage": {}})],
            "storage",
        ),
    ] {
        assert_refused(&lines(&records), &["line", " 3", words]);
    }
}
