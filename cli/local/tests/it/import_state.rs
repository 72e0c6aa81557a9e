//! `althing import fisco` with the nodes' databases: the snapshots that it writes, and the databases that it refuses.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use alloy_primitives::{Address, Bytes, U256, address, hex};
use althing_crypto::{SmSuite, Suite};
use althing_execution::genesis_snapshot::{
    Entry, KeyRows, Options, Reader, TableSchema, frozen_count, managers, name_version,
};
use althing_types::genesis::EvmHash;
use serde_json::Value;
use tempfile::TempDir;

use crate::fisco_folders::{build_chain, generator, replace, write};
use crate::fisco_ledger::{Ledger, block_hash};
use crate::{Outcome, althing};

const ALICE: Address = address!("00000000000000000000000000000000a11ce000");
const BOB: Address = address!("00000000000000000000000000000000b0b00000");
const CONTRACT: Address = address!("00000000000000000000000000000000c0de0000");
const DESTROYED: Address = address!("00000000000000000000000000000000dead0000");
/// It is valid as hex too, so only the layout tells how it is stored.
const CODE: &[u8] = b"3030";
const HEIGHT: u64 = 2_000;
const DATABASE: &str = "data/group1/block/RocksDB";

/// The folders of four nodes, and room for the results.
struct Site {
    folder: TempDir,
    ids: [String; 4],
}

impl Site {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let ids = build_chain(&folder.path().join("old"), "pbft");
        Self { folder, ids }
    }

    fn path(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    fn node(&self, number: usize) -> PathBuf {
        self.path(&format!("old/10.0.0.{}/node{}", number / 2 + 1, number % 2))
    }

    /// Returns a ledger without accounts, in which node 0 has left, node 2 observes, and nodes 1 and 3 seal.
    fn ledger(&self, minor: u32, height: u64) -> Ledger {
        let [_, one, two, three] = self.ids.each_ref().map(String::as_str);
        Ledger::new(minor, height, &[(one, "sealer"), (two, "observer"), (three, "wSealer")])
    }

    /// Imports, and lets the groups 2 and 3 start empty if they have no database.
    fn import(&self, options: &[&str]) -> Outcome {
        self.import_exactly(&[&["--start-empty", "2", "--start-empty", "3"], options].concat())
    }

    fn import_exactly(&self, options: &[&str]) -> Outcome {
        let [old, out, snapshots] =
            ["old", "new/manifests", "new/snapshots"].map(|it| self.path(it).display().to_string());
        let arguments = [
            "import",
            "fisco",
            &old,
            "-f",
            &out,
            "--snapshots",
            &snapshots,
            "-o",
            "json",
        ];
        let before = files_below(&self.path("old"));
        let outcome = althing(&self.path("state"), &[&arguments, options].concat());
        assert!(files_below(&self.path("old")) == before, "the source has changed");
        outcome
    }

    /// Imports, and returns the entries of a group's snapshot without the id and the block of its source, and the warnings.
    fn entries(&self, group: &str) -> (Vec<Entry>, String) {
        let outcome = self.import(&[]);
        assert_eq!(outcome.code, Some(0), "{}", outcome.err);
        let report: Value = serde_json::from_str(&outcome.out).unwrap();
        let hash = report["snapshots"][group]["snapshot"]["hash"].as_str().unwrap();
        assert!(self.manifest("groups").contains(&format!("hash: \"{hash}\"")));
        let file = fs::read(self.path(&format!("new/snapshots/group-{group}.snapshot"))).unwrap();
        let reader = Reader::open(&file[..], hash.parse().unwrap()).unwrap();
        let mut entries = Vec::new();
        for index in 0..reader.count() {
            let call = reader.call(index).unwrap();
            let Ok(alloy_rlp::PayloadView::List(fields)) = alloy_rlp::Header::decode_raw(&mut &call[..]) else {
                panic!("a call is a list");
            };
            let chunk: Bytes = alloy_rlp::decode_exact(fields.last().unwrap()).unwrap();
            let mut rest = &chunk[..];
            while !rest.is_empty() {
                entries.push(Entry::decode(&mut rest).unwrap());
            }
        }
        let sources = entries.extract_if(.., |entry| {
            matches!(entry, Entry::Source(_) | Entry::SourceBlock { .. })
        });
        assert_eq!(sources.count(), 2);
        (entries, outcome.err)
    }

    fn manifest(&self, name: &str) -> String {
        fs::read_to_string(self.path(&format!("new/manifests/{name}.yaml"))).unwrap()
    }

    #[track_caller]
    fn assert_refused(&self, options: &[&str], words: &str) {
        let Outcome { code, err, .. } = self.import(options);
        assert!(code == Some(1) && err.contains(words), "no {words:?} in {err}");
        assert!(!self.path("new").exists(), "{err}");
    }
}

/// Returns the content of every file below `folder`. Closing a lock file would release this process's lock on it.
fn files_below(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files.extend(files_below(&path));
        } else if !path.ends_with("LOCK") {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

fn account(address: Address, nonce: u64, balance: u64, code: &'static [u8]) -> Entry {
    Entry::Account {
        address,
        nonce,
        balance: U256::from(balance),
        code: code.into(),
    }
}

const fn options(evm_hash: EvmHash) -> Entry {
    Entry::Options(Options {
        fisco_semantics: true,
        evm_hash,
    })
}

/// Returns the entries of a table with the fields `shelf` and `name`, and with these names under one key.
fn table(name: &str, key: &str, names: &[&'static [u8]]) -> Vec<Entry> {
    let (schema, mut entries) = TableSchema::new(name, "shelf", "name", None).unwrap();
    let mut rows = schema.rows(key.as_bytes());
    for name in names {
        let fields = [(Bytes::from_static(b"name"), Bytes::from_static(name))];
        entries.extend(rows.push(&schema.row(key.as_bytes(), fields.into()).unwrap()));
    }
    [entries, rows.finish()].concat()
}

#[track_caller]
fn assert_has(text: &str, words: &[&str]) {
    for word in words {
        assert!(text.contains(word), "no {word:?} in\n{text}");
    }
}

#[test]
fn every_layout_gives_the_accounts_slots_tables_names_and_writers() {
    let mut versions = KeyRows::of_name("Shop");
    let mut expected = vec![
        options(EvmHash::Keccak256),
        account(ALICE, 3, 1_000, b""),
        account(CONTRACT, 0, 0, CODE),
        account(DESTROYED, 0, 5, b""),
        Entry::Slot {
            address: CONTRACT,
            slot: U256::from(10),
            value: U256::MAX,
        },
        frozen_count(1),
        Entry::ContractWriters {
            contract: CONTRACT,
            accounts: vec![BOB],
        },
        Entry::TableWriters {
            table: "goods".to_owned(),
            accounts: vec![ALICE, BOB],
        },
    ];
    expected.extend(managers(CONTRACT, &[BOB, ALICE], true).unwrap());
    expected.extend(table("goods", "old_top", &[b"milk", b"tea", b"\xff"]));
    expected.extend(table("goods_old", "top", &[b"rice"]));
    for version in ["2.0", "1.0"] {
        expected.extend(versions.push_version(&name_version("Shop", version, CONTRACT, "[]").unwrap()));
    }
    expected.extend(versions.finish());
    expected.retain(|entry| !matches!(entry, Entry::Slot { value, .. } if value.is_zero()));
    expected.sort_by_key(Entry::key);

    for minor in [0, 1, 2, 4, 5, 11] {
        let site = Site::new();
        let mut ledger = site.ledger(minor, HEIGHT);
        ledger.account(ALICE, 3, 1_000, b"");
        let contract = ledger.account(CONTRACT, 0, 0, CODE);
        ledger.set(&contract, "10", U256::MAX.to_string());
        ledger.set(&contract, "11", "0");
        ledger.set(&contract, "frozen", "true");
        for manager in [BOB, ALICE] {
            ledger.insert(
                &contract,
                ("key", "authority"),
                &[("value", hex::encode(manager).as_bytes())],
            );
        }
        ledger.grant(&contract, BOB);
        let destroyed = ledger.account(DESTROYED, 0, 5, b"");
        ledger.set(&destroyed, "alive", "false");
        ledger.set(&destroyed, "0", "7");

        // The rows of both tables are under one key of the database.
        let goods = ledger.table("goods", "shelf", "name");
        let old_goods = ledger.table("goods_old", "shelf", "name");
        ledger.insert(&goods, ("shelf", "old_top"), &[("name", b"tea")]);
        ledger.insert(&old_goods, ("shelf", "top"), &[("name", b"rice")]);
        ledger.insert(
            &goods,
            ("shelf", "old_top"),
            &[("name", b"removed"), ("_status_", b"1")],
        );
        ledger.insert(&goods, ("shelf", "old_top"), &[("name", b"\xff")]);
        ledger.insert(&goods, ("shelf", "old_top"), &[("name", b"milk"), ("_id_", b"99")]);
        ledger.insert(&goods, ("shelf", "bare"), &[("name", b"removed"), ("_status_", b"1")]);
        ledger.grant(&goods, BOB);
        ledger.grant(&goods, ALICE);
        for version in [b"2.0", b"1.0"] {
            let address = CONTRACT.to_string();
            let fields = [
                ("version", &version[..]),
                ("address", address.as_bytes()),
                ("abi", b"[]"),
            ];
            ledger.insert("_sys_cns_", ("name", "Shop"), &fields);
        }
        ledger.store(&site.node(1), 1);
        assert_eq!(site.entries("1").0, expected, "2.{minor}");
    }
}

#[test]
fn manifests_have_the_last_block_and_the_current_members_and_limits() {
    let site = Site::new();
    let mut ledger = site.ledger(9, HEIGHT);
    for (key, value) in [
        ("tx_count_limit", "77"),
        ("tx_gas_limit", "400000000"),
        ("consensus_timeout", "9"),
        ("enable_charge_mgr", "on"),
    ] {
        ledger.set("_sys_config_", key, value);
    }
    ledger.store(&site.node(1), 1);
    ledger.store(&site.node(2), 1);
    // This node has left the group, so it may be behind.
    site.ledger(9, 5).store(&site.node(0), 1);
    let (_, warnings) = site.entries("1");
    assert_has(&warnings, &["is ignored, because its node is no member of group 1"]);
    let groups = site.manifest("groups");
    assert_has(
        &groups,
        &[
            "sealers: [node-1, node-3]",
            "members:\n      - {node: node-2, role: Observer, change: 1}\n  local:",
            "maxTransactions: 77\n      timeout: 9000ms",
            "gasLimit: 400000000",
            "enable_charge_mgr=on of the ledger",
            &format!("sourceBlock: 2000\n      sourceBlockHash: \"{}\"", block_hash(HEIGHT)),
        ],
    );
    assert_eq!(groups.matches("snapshot:").count(), 1);
}

#[test]
fn sm_ledger_is_checked_with_sm3_and_needs_that_evm_hash() {
    let site = Site::new();
    fs::remove_dir_all(site.path("old")).unwrap();
    let id = generator(&site.path("old"));
    let mut ledger = Ledger::new(4, HEIGHT, &[(&id, "sealer")]);
    ledger.hash = SmSuite.hash_fn();
    ledger.account(CONTRACT, 0, 0, CODE);
    ledger.store(&site.path("old/nodeA/node_10.0.0.1_30300"), 3);
    assert_eq!(
        site.entries("3").0,
        [options(EvmHash::Sm3), account(CONTRACT, 0, 0, CODE)]
    );
}

#[test]
fn what_cannot_move_is_named_in_warnings_and_manifests() {
    let site = Site::new();
    let mut ledger = site.ledger(1, HEIGHT);
    let alice = ledger.account(ALICE, 1, 0, b"");
    ledger.set(&alice, "frozen", "true");
    ledger.set(&alice, "remain_gas", "5");
    ledger.account(address!("0000000000000000000000000000000000005001"), 0, 1, b"");
    let contract = ledger.account(CONTRACT, 0, 0, &hex!("615007"));
    ledger.set(&contract, "0", 0x5001.to_string());
    ledger.grant("_sys_tables_", BOB);
    ledger.grant("_sys_consensus_", ALICE);
    ledger.grant("_user_missing", BOB);
    ledger.define("_ext_hello_", "key", "value");
    let odd = ledger.table("odd\nname", "shelf", "name");
    ledger.insert(&odd, ("shelf", "top"), &[]);
    let goods = ledger.table("goods", "shelf", "name");
    ledger.insert(&goods, ("shelf", "huge"), &[("name", &vec![1; 1 << 20])]);
    ledger.insert(
        "_sys_cns_",
        ("name", "Shop"),
        &[("version", b"1"), ("address", b"soon")],
    );
    ledger.store(&site.node(1), 1);
    let (_, warnings) = site.entries("1");
    for text in [warnings, site.manifest("groups")] {
        let text = text.replace(":\n#   ", ": ");
        assert_has(
            &text,
            &[
                &format!("{CONTRACT:#x} calls 0x5001"),
                &format!("{CONTRACT:#x} calls 0x5007"),
                &format!("frozen them again: {ALICE:#x}"),
                &format!("spec.genesis.permissions: {BOB:#x}"),
                &format!("{ALICE:#x} (_sys_consensus_)"),
                &format!("{BOB:#x} (_user_missing)"),
                &format!("remain_gas of {ALICE:#x}"),
                "0x0000000000000000000000000000000000005001 (",
                "_ext_hello_ (",
                "odd\\nname (",
                "goods_huge (",
                "Shop:1 (its address is malformed)",
            ],
        );
    }
}

/// Returns the file with this extension in the database of `node`.
fn database_file(node: &Path, extension: &str) -> PathBuf {
    let mut files = files_below(&node.join(DATABASE)).into_keys();
    files
        .rfind(|file| file.extension().is_some_and(|it| it == extension))
        .unwrap()
}

fn truncate(file: &Path) {
    let bytes = fs::read(file).unwrap();
    fs::write(file, &bytes[..bytes.len() - 10]).unwrap();
}

fn put(node: &Path, key: &str, value: &[u8]) {
    let database = rocksdb::DB::open_default(node.join(DATABASE)).unwrap();
    database.put(key, value).unwrap();
}

#[test]
fn bad_database_is_refused_and_leaves_no_output() {
    type Damage = fn(&Path);
    let cases: [(Damage, &str); 13] = [
        (|node| truncate(&database_file(node, "sst")), "is truncated"),
        (|node| truncate(&database_file(node, "log")), "is truncated"),
        (
            |node| fs::remove_file(database_file(node, "sst")).unwrap(),
            "is truncated",
        ),
        (
            |node| fs::remove_file(database_file(node, "log")).unwrap(),
            "write-ahead log",
        ),
        (
            |node| replace(&node.join("config.ini"), "enable=false", "enable=true"),
            "is encrypted; ",
        ),
        (
            |node| put(node, "_sys_current_state__current_number", &[7; 48]),
            "is encrypted or damaged",
        ),
        // This one is found only after the conversion has begun.
        (|node| put(node, "_sys_cns__Shop", b""), "the key _sys_cns__Shop"),
        (
            |node| put(node, "s_current_state:current_number", b""),
            "database of FISCO BCOS 3.x",
        ),
        (
            |node| replace(&node.join("config.ini"), "=2.9.0", "=3.7.0"),
            "node of FISCO BCOS 3.x",
        ),
        (
            |node| replace(&node.join("config.ini"), "=2.9.0", "=2.1.0"),
            "another supported_version",
        ),
        (
            |node| replace(&node.join("conf/group.1.genesis"), "=storage", "=mpt"),
            "state type mpt",
        ),
        (
            |node| write(&node.join("data/group1/block/Scalable/state/CURRENT"), ""),
            "Scalable",
        ),
        (
            |node| fs::rename(node.join(DATABASE), node.join("data/group1/block/other")).unwrap(),
            "no folder RocksDB",
        ),
    ];
    for (damage, words) in cases {
        let site = Site::new();
        let mut ledger = site.ledger(9, HEIGHT);
        ledger.account(CONTRACT, 0, 0, CODE);
        ledger.store(&site.node(1), 1);
        damage(&site.node(1));
        site.assert_refused(&[], words);
    }
}

#[test]
fn wrong_code_in_the_second_group_also_removes_the_first_snapshot() {
    let site = Site::new();
    site.ledger(9, HEIGHT).store(&site.node(1), 1);
    let mut ledger = Ledger::new(9, HEIGHT, &[(&site.ids[2], "sealer")]);
    let contract = ledger.account(CONTRACT, 0, 0, CODE);
    ledger.set(&contract, "code", "other");
    ledger.store(&site.node(2), 2);
    site.assert_refused(&[], "does not have the stored codeHash");
}

#[test]
fn database_of_a_running_node_is_refused() {
    let site = Site::new();
    let running = site.ledger(9, HEIGHT).store(&site.node(1), 1);
    site.assert_refused(&[], "RocksDB: the database is in use; stop the node");
    drop(running);
    site.entries("1");
}

#[test]
fn members_at_different_heights_are_refused() {
    let site = Site::new();
    site.ledger(9, HEIGHT - 1).store(&site.node(1), 1);
    site.ledger(9, HEIGHT).store(&site.node(2), 1);
    site.assert_refused(&[], "node1/data/group1/block/RocksDB ends with block 1999");
}

#[test]
fn no_single_database_decides_the_state_or_the_members() {
    let altered = |words: &str, alter: fn(&Site) -> Ledger| {
        let site = Site::new();
        alter(&site).store(&site.node(1), 1);
        let mut honest = site.ledger(9, HEIGHT);
        honest.account(ALICE, 0, 1, b"");
        honest.store(&site.node(3), 1);
        site.assert_refused(&[], words);
    };
    altered("have different states", |site| {
        let mut ledger = site.ledger(9, HEIGHT);
        ledger.account(ALICE, 0, 1_000, b"");
        ledger
    });
    altered("different members or limits", |site| {
        Ledger::new(9, HEIGHT, &[(&site.ids[1], "sealer")])
    });
    altered("disagree", |site| {
        Ledger::new(9, HEIGHT + 1, &[(&site.ids[1], "sealer")])
    });
}

#[test]
fn overlong_lists_of_managers_and_writers_are_cut_and_named() {
    let site = Site::new();
    let mut ledger = site.ledger(9, HEIGHT);
    let contract = ledger.account(CONTRACT, 0, 0, CODE);
    for account in (1..=65).map(Address::repeat_byte) {
        let manager = hex::encode(account);
        ledger.insert(&contract, ("key", "authority"), &[("value", manager.as_bytes())]);
        ledger.grant(&contract, account);
    }
    ledger.store(&site.node(1), 1);
    site.entries("1");
    let last = Address::repeat_byte(65);
    let named = [format!("{last:#x} (a manager of"), format!("{last:#x} (a writer of")];
    assert_has(&site.manifest("groups"), &named.each_ref().map(String::as_str));
}

#[test]
fn group_without_a_database_starts_empty_only_on_request() {
    let site = Site::new();
    site.ledger(9, HEIGHT).store(&site.node(1), 1);
    let refusal = site.import_exactly(&[]).err;
    assert!(
        refusal.contains("add --start-empty 2") && !site.path("new").exists(),
        "{refusal}"
    );
}

#[test]
fn trial_and_real_import_get_different_chain_ids() {
    let [trial, real] = [(); 2].map(|()| {
        let site = Site::new();
        site.ledger(9, HEIGHT).store(&site.node(1), 1);
        serde_json::from_str::<Value>(&site.import(&[]).out).unwrap()["chainId"].take()
    });
    assert_ne!(trial, real);
}

#[test]
fn state_is_never_moved_under_the_old_chain_id() {
    let site = Site::new();
    site.ledger(9, HEIGHT).store(&site.node(1), 1);
    site.assert_refused(&["--chain-id", "7"], "choose another --chain-id");
    assert_eq!(site.import(&["--chain-id", "8"]).code, Some(0));
    assert_has(&site.manifest("consortium"), &["chainId: 8\n"]);
}
