//! The conformance suite of the engines of a local disk. Database servers have theirs in `node/store`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use althing_ledger::storage::{Batch, Column, Engines, Entry, InMemory, Storage, StorageError};
use althing_types::config::GroupConfig;
use proptest::prelude::*;

/// A key without a value is deleted.
type Write = (Column, Vec<u8>, Option<Vec<u8>>);

fn open(folder: &Path) -> Result<Arc<dyn Storage>, StorageError> {
    Engines::default().select(&GroupConfig::default()).open(folder)
}

fn for_each_storage(check: impl Fn(&dyn Storage)) {
    check(&InMemory::new());
    let folder = tempfile::tempdir().unwrap();
    check(&*open(folder.path()).unwrap());
}

fn write(storage: &dyn Storage, writes: &[Write]) {
    let mut batch = Batch::default();
    for (column, key, value) in writes.iter().cloned() {
        match value {
            Some(value) => batch.put(column, key, value),
            None => batch.delete(column, key),
        }
    }
    storage.write(batch).unwrap();
}

/// Gives two keys the same value.
fn write_pair(storage: &dyn Storage, value: u8) {
    write(
        storage,
        &[1, 2].map(|key| (Column::Slots, vec![key], Some(vec![value]))),
    );
}

fn first_bytes(entries: impl Iterator<Item = Result<Entry, StorageError>>) -> Vec<u8> {
    entries.map(|entry| entry.unwrap().1[0]).collect()
}

/// Few and short, so that keys repeat and are prefixes of each other.
fn bytes() -> impl Strategy<Value = Vec<u8>> {
    prop::collection::vec(prop::sample::select(vec![0, 1, 0xff]), 0..4)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(8))]
    #[test]
    fn reads_equal_those_of_an_ordered_map(
        writes in prop::collection::vec((prop::sample::select(Column::ALL.to_vec()), bytes(), prop::option::of(bytes())), 300),
        keys in prop::collection::vec(bytes(), 20),
    ) {
        for_each_storage(|storage| {
            writes.chunks(100).for_each(|batch| write(storage, batch));
            for column in Column::ALL {
                compare(storage, column, &writes, &keys);
            }
        });
    }
}

fn compare(storage: &dyn Storage, column: Column, writes: &[Write], keys: &[Vec<u8>]) {
    let mut model = BTreeMap::new();
    model.extend(
        writes
            .iter()
            .filter(|write| write.0 == column)
            .map(|(_, key, value)| (key, value)),
    );
    let values: Vec<_> = keys.iter().map(|key| model.get(key).copied()?.clone()).collect();
    for (key, value) in keys.iter().zip(values) {
        assert_eq!(storage.get(column, key).unwrap(), value);
        let from_key = model.iter().filter(|(other, _)| **other >= key);
        let expected: Vec<Entry> = from_key
            .filter_map(|(key, value)| Some((key.as_slice().into(), value.as_deref()?.into())))
            .collect();
        assert_eq!(
            storage.iterate(column, key).map(Result::unwrap).collect::<Vec<_>>(),
            expected
        );
        for length in 0..=key.len() {
            let first = expected.first().filter(|entry| entry.0.starts_with(&key[..length]));
            assert_eq!(storage.seek(column, key, &key[..length]).unwrap().as_ref(), first);
        }
    }
}

#[test]
fn iterator_ignores_later_writes() {
    for_each_storage(|storage| {
        write_pair(storage, 1);
        let entries = storage.iterate(Column::Slots, &[]);
        write_pair(storage, 2);
        assert_eq!(first_bytes(entries), [1, 1]);
    });
}

#[test]
fn reader_never_sees_half_of_a_batch() {
    for_each_storage(|storage| {
        write_pair(storage, 0);
        std::thread::scope(|scope| {
            // The writer runs until the reader has seen many different batches, so the two overlap on any scheduler.
            let reader = scope.spawn(|| {
                let mut seen = BTreeSet::new();
                let began = Instant::now();
                while seen.len() < 50 {
                    let pair = first_bytes(storage.iterate(Column::Slots, &[]));
                    assert_eq!(pair[0], pair[1]);
                    seen.insert(pair[0]);
                    assert!(began.elapsed().as_secs() < 120, "the writer has stopped");
                }
            });
            for value in (0..=u8::MAX).cycle().take_while(|_| !reader.is_finished()) {
                write_pair(storage, value);
            }
        });
    });
}

#[test]
fn folder_is_locked_while_open_and_keeps_its_data() {
    let folder = tempfile::tempdir().unwrap();
    let storage = open(folder.path()).unwrap();
    write_pair(&*storage, 7);
    assert!(matches!(open(folder.path()), Err(StorageError::Locked(_))));
    drop(storage);
    let storage = open(folder.path()).unwrap();
    assert_eq!(first_bytes(storage.iterate(Column::Slots, &[])), [7, 7]);
}

#[test]
fn cache_has_the_largest_size_that_a_group_asks_for() {
    let engines = Engines::default();
    for storage_cache_mb in [900, 700] {
        let engine = engines.select(&GroupConfig {
            storage_cache_mb,
            ..GroupConfig::default()
        });
        assert_eq!(engine.cache_bytes(), 900 << 20);
    }
}

#[test]
fn folder_is_refused_when_it_has_only_unknown_files() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("other.db"), "blocks").unwrap();
    assert!(open(folder.path()).is_err());
    assert_eq!(folder.path().read_dir().unwrap().count(), 1);
}
