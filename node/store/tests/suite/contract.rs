//! The sentences in the documentation of [`Store`].

use std::collections::BTreeMap;
use std::sync::{Arc, Barrier};

use althing_ledger::storage::{Batch, Column, Entry, Lane, Store, StoreError};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::{append, owner, put};

/// All pages.
fn entries(store: &Arc<dyn Store>, column: Column, from: &[u8], prefix: &[u8], limit: usize) -> Vec<Entry> {
    let mut all = Vec::new();
    let mut from = from.to_vec();
    loop {
        let page = store.scan(column, &from, prefix, limit).unwrap();
        assert!(page.len() <= limit);
        let Some((last, _)) = page.last() else { return all };
        from = [&last[..], &[0]].concat();
        all.extend(page);
    }
}

pub(crate) fn reads_find_nothing_before_the_first_write(store: &Arc<dyn Store>) {
    let server = store.check().unwrap();
    for _ in 0..2 {
        assert_eq!(store.owner(Lane::Blocks), Ok(None));
        for column in Column::stored() {
            assert_eq!(store.get(column, b"key"), Ok(None));
            assert_eq!(store.scan(column, b"", b"", 10), Ok(Vec::new()));
        }
        store.create().unwrap();
    }
    append(store, Lane::Blocks, &put(Column::Meta, b"key", b"value")).unwrap();
    store.create().unwrap();
    assert_eq!(store.get(Column::Meta, b"key"), Ok(Some(b"value".to_vec())));
    assert_eq!(store.scan(Column::Meta, b"", b"", 0), Ok(Vec::new()));
    assert_eq!(store.check(), Ok(server));
}

pub(crate) fn a_write_needs_the_exact_owner_record(store: &Arc<dyn Store>) {
    store.create().unwrap();
    let first = owner(1, 5, "a");
    let last = owner(i64::MAX as u64, i64::MAX as u64, "$b'");
    let mut late = put(Column::Slots, b"late", b"late");
    late.delete(Column::Slots, *b"key");
    assert_eq!(
        store.write(Lane::Blocks, Some(&first), &last, &late),
        Err(StoreError::OwnerChanged)
    );
    store
        .write(Lane::Blocks, None, &first, &put(Column::Slots, b"key", b"value"))
        .unwrap();
    for wrong in [
        None,
        Some(owner(2, 5, "a")),
        Some(owner(1, 4, "a")),
        Some(owner(1, 5, "b")),
    ] {
        assert_eq!(
            store.write(Lane::Blocks, wrong.as_ref(), &last, &late),
            Err(StoreError::OwnerChanged)
        );
    }
    assert_eq!(
        entries(store, Column::Slots, b"", b"", 9),
        [(b"key"[..].into(), b"value"[..].into())]
    );
    assert_eq!(store.owner(Lane::Votes), Ok(None));
    store.write(Lane::Votes, None, &last, &Batch::default()).unwrap();
    assert_eq!(
        (store.owner(Lane::Blocks), store.owner(Lane::Votes)),
        (Ok(Some(first)), Ok(Some(last)))
    );
}

pub(crate) fn one_of_many_claims_wins(store: &Arc<dyn Store>) {
    store.create().unwrap();
    for epoch in 1..=5 {
        let from = store.owner(Lane::Votes).unwrap();
        let start = Barrier::new(4);
        let claim = |name: &'static str| {
            let batch = put(Column::Votes, &[&[epoch], name.as_bytes()].concat(), b"");
            start.wait();
            match store.write(Lane::Votes, from.as_ref(), &owner(epoch.into(), 0, name), &batch) {
                Err(StoreError::OwnerChanged) => None,
                other => other.map(|()| Some(name)).unwrap(),
            }
        };
        let winners: Vec<_> = std::thread::scope(|scope| {
            let claims = ["a", "b", "c", "d"].map(|name| scope.spawn(move || claim(name)));
            claims.into_iter().filter_map(|claim| claim.join().unwrap()).collect()
        });
        assert_eq!(winners, [store.owner(Lane::Votes).unwrap().unwrap().holder]);
        assert_eq!(entries(store, Column::Votes, b"", &[epoch], 9).len(), 1);
    }
}

/// Short keys of few bytes collide, and are each other's prefixes.
pub(crate) fn reads_equal_those_of_an_ordered_map(store: &Arc<dyn Store>) {
    fn bytes(random: &mut StdRng) -> Vec<u8> {
        let length = random.random_range(0..4);
        (0..length)
            .map(|_| [0, b'/', 0xfe, 0xff][random.random_range(0..4)])
            .collect()
    }
    store.create().unwrap();
    let random = &mut StdRng::seed_from_u64(1);
    let mut model = BTreeMap::new();
    for _ in 0..12 {
        let mut batch = Batch::default();
        for column in Column::stored().cycle().take(400) {
            let key = bytes(random);
            let value = bytes(random);
            if random.random_ratio(1, 3) {
                model.remove(&(column, key.clone()));
                batch.delete(column, key);
            } else {
                model.insert((column, key.clone()), value.clone());
                batch.put(column, key, value);
            }
        }
        append(store, Lane::Blocks, &batch).unwrap();
        for column in Column::stored() {
            let from = bytes(random);
            let mut prefix = bytes(random);
            prefix.pop();
            assert_eq!(
                store.get(column, &from).unwrap().as_ref(),
                model.get(&(column, from.clone()))
            );
            let expected = model
                .iter()
                .filter(|((of, key), _)| *of == column && *key >= from && key.starts_with(&prefix));
            let expected: Vec<Entry> = expected
                .map(|((_, key), value)| (key[..].into(), value[..].into()))
                .collect();
            let limit = [1, 7, usize::MAX][random.random_range(0..3)];
            assert_eq!(
                entries(store, column, &from, &prefix, limit),
                expected,
                "{column:?} {from:?} {prefix:?}"
            );
        }
    }
}

pub(crate) fn large_values_are_whole_and_end_a_page(store: &Arc<dyn Store>) {
    store.create().unwrap();
    // The length of the pattern is a prime, so no two parts of a value are equal.
    let largest = &(0..251).collect::<Vec<u8>>().repeat(270_000)[..64 << 20];
    append(store, Lane::Blocks, &put(Column::Bodies, &[0], largest)).unwrap();
    assert!(store.get(Column::Bodies, &[0]).unwrap().unwrap() == largest);

    let mut batch = Batch::default();
    let value = &largest[1..9 << 20];
    (0..3).for_each(|key| batch.put(Column::Bodies, [key], value));
    append(store, Lane::Blocks, &batch).unwrap();
    assert!(store.scan(Column::Bodies, b"", b"", 10).unwrap().len() < 3);
    let all = entries(store, Column::Bodies, b"", b"", 10);
    assert!(all.len() == 3 && all.iter().all(|(_, found)| **found == *value));
}

pub(crate) fn a_large_batch_is_stored(store: &Arc<dyn Store>) {
    store.create().unwrap();
    let mut batch = Batch::default();
    (0..25_000_u32).for_each(|key| batch.put(Column::History, key.to_be_bytes(), [7; 32]));
    append(store, Lane::Blocks, &batch).unwrap();
    assert_eq!(entries(store, Column::History, b"", b"", 10_000).len(), 25_000);
}

/// More calls than tokio's budget allows a task between two of its `await`s.
pub(crate) fn calls_may_come_from_a_task(store: &Arc<dyn Store>) {
    let store = store.clone();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let task = runtime.spawn(async move {
        store.create().unwrap();
        append(&store, Lane::Votes, &put(Column::Votes, b"key", b"")).unwrap();
        (0..200).all(|_| store.get(Column::Votes, b"key") == Ok(Some(Vec::new())))
    });
    assert!(runtime.block_on(task).unwrap());
}
