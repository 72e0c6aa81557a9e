//! Storages and vote logs that are encrypted, and their meeting with a wrong key or none.

use std::path::Path;
use std::sync::Arc;

use althing_crypto::StandardSuite;
use althing_ledger::storage::{Batch, Column, Engine, Storage, StorageError};
use althing_ledger::vote_log::VoteLogError;
use althing_ledger::{Cipher, Engines, Ledger, OpenError, RocksDb, VoteLog};
use althing_types::genesis::StateKind;
use althing_types::{B256, Log};

use crate::suite::support::{Content, commit, contract, genesis, genesis_changes, node, receipt, suite, transaction};

const SECRET: &[u8] = b"a value that only the node may read";

fn cipher(key: u8) -> Cipher {
    Cipher::new(&StandardSuite, &[key; 32]).unwrap()
}

fn open(folder: &Path, key: Option<u8>) -> Result<Arc<dyn Storage>, StorageError> {
    Engines::new(Arc::new(RocksDb::default()), key.map(cipher)).open(folder)
}

fn put(storage: &dyn Storage, column: Column, key: &[u8], value: &[u8]) {
    let mut batch = Batch::default();
    batch.put(column, key, value);
    storage.write(batch).unwrap();
}

fn has_secret(bytes: &[u8]) -> bool {
    bytes.windows(SECRET.len()).any(|it| it == SECRET)
}

#[test]
fn readers_see_exactly_the_rows_and_the_disk_has_no_value() {
    let folder = tempfile::tempdir().unwrap();
    let storage = open(folder.path(), Some(1)).unwrap();
    assert_eq!(storage.seek(Column::Meta, &[], &[]), Ok(None));
    for column in Column::ALL {
        put(&*storage, column, b"a", SECRET);
        put(&*storage, column, b"b", b"");
    }
    drop(storage);
    for column in Column::ALL {
        let storage = open(folder.path(), Some(1)).unwrap();
        let rows: Vec<_> = storage.iterate(column, &[]).map(Result::unwrap).collect();
        let values: Vec<&[u8]> = rows.iter().map(|(_, value)| &value[..]).collect();
        assert_eq!(values, [SECRET, &[]]);
        assert_eq!(storage.seek(column, &[], &[]).unwrap().as_ref(), rows.first());
        assert_eq!(storage.get(column, b"a").unwrap().unwrap(), SECRET);
    }
    let disk = RocksDb::default().open(folder.path()).unwrap();
    for column in Column::ALL {
        assert!(!has_secret(&disk.get(column, b"a").unwrap().unwrap()));
    }
}

#[test]
fn a_value_in_another_row_is_corrupt() {
    let folder = tempfile::tempdir().unwrap();
    put(&*open(folder.path(), Some(1)).unwrap(), Column::Slots, b"rich", SECRET);
    let disk = RocksDb::default().open(folder.path()).unwrap();
    let sealed = disk.get(Column::Slots, b"rich").unwrap().unwrap();
    let places = [(Column::Slots, b"poor"), (Column::Accounts, b"rich")];
    for (column, key) in places {
        put(&*disk, column, key, &sealed);
    }
    drop(disk);
    let storage = open(folder.path(), Some(1)).unwrap();
    for (column, key) in places {
        assert!(matches!(storage.get(column, key), Err(StorageError::Corrupt(_))));
        assert!(matches!(storage.seek(column, key, key), Err(StorageError::Corrupt(_))));
    }
}

#[test]
fn a_folder_is_refused_unchanged_without_its_own_key() {
    for (own, other, words) in [
        (Some(1), Some(2), "another data key"),
        (Some(1), None, "it is encrypted, but encryption is off for this node"),
        (None, Some(1), "it is not encrypted"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        put(&*open(folder.path(), own).unwrap(), Column::Slots, b"a", SECRET);
        let refusal = open(folder.path(), other).unwrap_err();
        assert!(
            matches!(&refusal, StorageError::Key(why) if why.contains(words)),
            "{refusal}"
        );
        let storage = open(folder.path(), own).unwrap();
        assert_eq!(storage.get(Column::Slots, b"a").unwrap().unwrap(), SECRET);
    }
}

#[test]
fn a_vote_log_keeps_its_records_when_it_becomes_encrypted() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("votes.log");
    let own = cipher(1);
    VoteLog::open(&file).unwrap().log.append(2, SECRET).unwrap();
    let mut log = VoteLog::open_with(&file, Some(&own)).unwrap().log;
    // Enough to make it write the file anew.
    log.append(1, &vec![0; 16 << 20]).unwrap();
    log.reset_below(2).unwrap();
    log.append(3, SECRET).unwrap();
    log.append(4, b"torn").unwrap();
    let mut bytes = std::fs::read(&file).unwrap();
    assert!(bytes.len() < 1024 && !has_secret(&bytes));
    bytes.pop();
    std::fs::write(&file, &bytes).unwrap();
    for other in [None, Some(&cipher(2))] {
        assert!(matches!(
            VoteLog::open_with(&file, other),
            Err(VoteLogError::Key { .. })
        ));
        assert_eq!(std::fs::read(&file).unwrap(), bytes);
    }
    let records = VoteLog::open_with(&file, Some(&own)).unwrap().records;
    let records: Vec<_> = records.iter().map(|it| (it.height, &it.payload[..])).collect();
    assert_eq!(records, [(2, SECRET), (3, SECRET)]);
}

fn ledger(folder: &Path) -> Result<Ledger, OpenError> {
    let genesis = genesis(StateKind::Storage);
    let engines = Engines::new(Arc::new(RocksDb::default()), Some(cipher(1)));
    Ledger::open_or_create(folder, &genesis, &genesis_changes(), node(1), suite(), &engines).map(|it| it.ledger)
}

/// Otherwise anybody could compute the key of a guessed amount.
#[test]
fn the_key_of_a_topic_differs_from_disk_to_disk() {
    let key_on_disk = || {
        let folder = tempfile::tempdir().unwrap();
        let log = Log::new_unchecked(contract(), vec![B256::with_last_byte(5)], Default::default());
        let content = Content {
            transactions: vec![(transaction(1), receipt(vec![log]))],
            ..Content::default()
        };
        commit(&ledger(folder.path()).unwrap(), content);
        let disk = RocksDb::default().open(folder.path()).unwrap();
        disk.seek(Column::Meta, b"logs/\x02", b"logs/\x02").unwrap().unwrap().0
    };
    assert_ne!(key_on_disk(), key_on_disk());
}

#[test]
fn a_ledger_is_refused_when_its_salt_has_changed() {
    let folder = tempfile::tempdir().unwrap();
    drop(ledger(folder.path()).unwrap());
    put(
        &*open(folder.path(), Some(1)).unwrap(),
        Column::Meta,
        b"topic-salt",
        &[0; 20],
    );
    let refusal = ledger(folder.path()).unwrap_err().to_string();
    assert!(refusal.contains("salt of topics"), "{refusal}");
}
