//! A node that encrypts its disk under a key from a file.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use alloy_primitives::{Address, B256, TxKind, hex, keccak256};
use serde_json::{Value, json};

use super::account::Account;
use super::folder::Folder;
use super::running::Running;
use super::voted::{receipt, start, two_sealers_with};

/// Stores the first word of its call data, emits the second with the third as a topic, and ignores the rest.
const CONTRACT: [u8; 25] = hex!("6f5f355f556020355f5260403560205fa1" "5f5260106010f300");
const KNOWN: [&str; 5] = ["value", "event", "topic", "call data", "waiting call data"];

/// Nothing compresses these, so RocksDB's files have them as they are.
fn known(name: &str) -> B256 {
    keccak256(name)
}

fn set_key(folder: &Folder, entry: &str, digit: &str) {
    folder.write("key.new", digit.repeat(64) + "\n");
    fs::rename(folder.file("key.new"), folder.file("encryption").join(entry)).unwrap();
}

pub(crate) fn encrypt(folder: &Folder) {
    fs::create_dir(folder.file("encryption")).unwrap();
    set_key(folder, "key", "a");
    folder.replace("config.ini", "[log]", "[storage_security]\nenable=true\n[log]");
}

/// The known words that the files below a folder have, as bytes or in hex, each with the file's name.
fn search(folder: &Path, found: &mut BTreeSet<(&str, String)>) {
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        if entry.path().is_dir() {
            search(&entry.path(), found);
            continue;
        }
        let bytes = fs::read(entry.path()).unwrap();
        let has = |word: &[u8]| bytes.windows(word.len()).any(|it| it == word);
        // Half a word is enough.
        let names = KNOWN.into_iter().filter(|name| {
            let half = &known(name)[8..24];
            has(half) || has(hex::encode(half).as_bytes())
        });
        found.extend(names.map(|name| (name, entry.file_name().to_string_lossy().into_owned())));
    }
}

fn status(node: &Running) -> Value {
    node.ask("althing_status", json!([]))["result"]["encryption"].take()
}

fn restart(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

#[test]
fn a_search_of_the_disk_finds_no_value_call_data_or_event() {
    let (folders, [encrypted, plain]) = two_sealers_with(|[one, _]| encrypt(one));
    let mut account = Account::new(&encrypted, 1);
    let created = account.send_to(TxKind::Create, CONTRACT.into(), 200_000).unwrap();
    let contract: Address = serde_json::from_value(receipt(&encrypted, &created)["contractAddress"].take()).unwrap();
    let input = KNOWN[..4].iter().flat_map(|name| known(name).0).collect();
    let called = account.send(contract, input, 200_000).unwrap();
    let expected = receipt(&plain, &called);
    assert_eq!(expected["logs"][0]["data"], json!(known("event")));
    assert_eq!(expected["logs"][0]["topics"][0], json!(known("topic")));
    assert_eq!(receipt(&encrypted, &called), expected);
    // Without the second sealer, this one stays in the pool.
    plain.stop();
    let waiting_input = [KNOWN[0], KNOWN[1], KNOWN[2], KNOWN[4]]
        .map(|name| known(name).0)
        .concat();
    let waiting = account.send(contract, waiting_input, 200_000).unwrap();
    encrypted.stop();
    assert!(folders[0].file("data/group1/pool.rlp").exists());

    let search_both = || {
        folders.each_ref().map(|folder| {
            let mut found = BTreeSet::new();
            search(folder.path.path(), &mut found);
            found
        })
    };
    let [secret, open] = search_both();
    assert_eq!(secret, BTreeSet::new());
    assert!(open.contains(&("call data", "votes.log".to_owned())), "{open:?}");

    // An opening moves RocksDB's log into sorted files.
    let [encrypted, plain] = folders.each_ref().map(restart);
    receipt(&plain, &waiting);
    assert_eq!(receipt(&encrypted, &called), expected);
    let stored = encrypted.ask("eth_getStorageAt", json!([contract, "0x0", "latest"]));
    assert_eq!(stored["result"], json!(known("value")));
    drop((encrypted, plain));
    let [secret, open] = search_both();
    assert_eq!(secret, BTreeSet::new());
    let names: BTreeSet<_> = open.iter().map(|(name, _)| *name).collect();
    assert_eq!(names, BTreeSet::from(KNOWN), "the search can find them");
}

#[test]
fn node_waits_for_its_key_and_follows_a_rotation() {
    let folder = Folder::new();
    encrypt(&folder);
    folder.remove("encryption/key");
    let node = restart(&folder);
    assert!(node.page("/readyz").contains("waits for its data key"));
    assert!(!folder.file("data/group1").exists());
    set_key(&folder, "key", "a");
    node.until("ready", |node| node.page("/readyz") == "ready\n");
    let hash = Account::new(&node, 1).send(Address::ZERO, vec![], 21_000).unwrap();
    let expected = receipt(&node, &hash);
    let first = status(&node);

    set_key(&folder, "key", "b");
    node.until("it is wrapped anew", |node| {
        status(node)["wrappedBy"] != first["wrappedBy"]
    });
    let second = status(&node)["wrappedBy"].as_str().unwrap().to_owned();
    folder.remove("encryption/key");
    node.until("it warns", |node| {
        node.page("/metrics").contains("althing_encryption_key_failing 1")
    });
    assert_eq!(node.page("/readyz"), "ready\n");
    drop(node);

    set_key(&folder, "key", "c");
    let mut node = restart(&folder);
    assert!(node.until_said("key_unavailable").contains(&second));
    set_key(&folder, "previous", "b");
    node.until("ready", |node| node.page("/readyz") == "ready\n");
    node.until("it has no problem", |node| status(node)["problem"].is_null());
    drop(node);
    folder.remove("encryption/previous");
    assert_eq!(receipt(&start(&folder), &hash), expected);

    let file = folder.file("data/disk.key");
    let copy = folder.file("copy");
    fs::rename(&file, &copy).unwrap();
    let mut node = restart(&folder);
    assert!(node.until_said("key_unavailable").contains("disk.key is missing"));
    assert!(!file.exists());
    fs::rename(&copy, &file).unwrap();
    node.until("ready", |node| node.page("/readyz") == "ready\n");
    drop(node);
    folder.replace("config.ini", "[storage_security]\nenable=true", "");
    assert!(
        folder
            .start()
            .line
            .contains("it is encrypted, but encryption is off for this node")
    );
}

/// A group of two needs every vote of both, and would stop for good if this cost a vote log.
#[test]
fn sealer_becomes_encrypted_without_losing_its_votes() {
    let (folders, [one, other]) = two_sealers_with(|_| ());
    let mut account = Account::new(&other, 1);
    let mut block = || receipt(&other, &account.send(Address::ZERO, vec![], 21_000).unwrap());
    let first = block();
    one.stop();
    encrypt(&folders[0]);
    assert!(folders[0].start().line.contains("it is not encrypted"));
    fs::remove_dir_all(folders[0].file("data/group1/block")).unwrap();
    let one = start(&folders[0]);
    block();
    assert_eq!(receipt(&one, &first["transactionHash"]), first);
}
