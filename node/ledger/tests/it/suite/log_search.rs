//! `eth_getLogs` semantics.

use althing_ledger::storage::{Batch, Column, Engine};
use althing_ledger::{Ledger, LedgerError, RocksDb};
use althing_types::genesis::StateKind;
use althing_types::json_size;
use althing_types::query::{LogFilter, LogQuery, PageEnd};
use althing_types::{Address, B256, Log};

use super::support::{Content, HAS_STORE, commit, open, pay, receipt, transaction};

fn log(emitter: u8, topics: &[u8]) -> Log {
    let topics = topics.iter().map(|byte| B256::repeat_byte(*byte)).collect();
    Log::new_unchecked(Address::repeat_byte(emitter), topics, vec![emitter].into())
}

fn query(addresses: &[u8], topics: &[&[u8]]) -> LogQuery {
    let topics = topics
        .iter()
        .map(|any| any.iter().map(|byte| B256::repeat_byte(*byte)).collect())
        .collect();
    let addresses = addresses.iter().map(|byte| Address::repeat_byte(*byte)).collect();
    LogQuery {
        from: 0,
        to: u64::MAX,
        filter: LogFilter { addresses, topics },
        bytes_max: 100 << 10,
        work: 1_000,
    }
}

/// Commits a block with a transaction for each list of logs.
fn block(ledger: &Ledger, logs: Vec<Vec<Log>>) {
    let numbered = (ledger.head().transactions_total + 100..).zip(logs);
    let content = Content {
        transactions: numbered.map(|(n, logs)| (transaction(n), receipt(logs))).collect(),
        ..Content::default()
    };
    commit(ledger, content);
}

/// Blocks 1 and 3 have logs, block 2 has none.
fn chain(ledger: &Ledger) {
    block(
        ledger,
        vec![vec![log(1, &[10, 20])], vec![log(2, &[10]), log(1, &[11, 21])]],
    );
    pay(ledger, 1);
    block(ledger, vec![vec![], vec![log(3, &[10, 20, 30])]]);
}

/// The height of the block, and the indexes of the transaction and the log.
type Place = (u64, u32, u64);

fn page(ledger: &Ledger, query: &LogQuery) -> (Vec<Place>, PageEnd) {
    let page = ledger.logs(query, || false).unwrap();
    let places = page.entries.iter().map(|it| {
        (
            it.location.height,
            u32::try_from(it.location.index).unwrap(),
            it.log_index,
        )
    });
    (places.collect(), page.end)
}

fn search(ledger: &Ledger, query: &LogQuery) -> Vec<Place> {
    let (places, end) = page(ledger, query);
    assert_eq!(end, PageEnd::Complete);
    places
}

#[test]
fn logs_match_any_address_and_any_topic_per_position() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    chain(&ledger);
    let all = vec![(1, 0, 0), (1, 1, 1), (1, 1, 2), (3, 1, 0)];
    assert_eq!(search(&ledger, &query(&[], &[])), all);
    assert_eq!(search(&ledger, &query(&[1], &[])), [(1, 0, 0), (1, 1, 2)]);
    assert_eq!(search(&ledger, &query(&[2, 3], &[])), [(1, 1, 1), (3, 1, 0)]);
    assert_eq!(
        search(&ledger, &query(&[], &[&[10]])),
        [(1, 0, 0), (1, 1, 1), (3, 1, 0)]
    );
    assert_eq!(
        search(&ledger, &query(&[], &[&[], &[20, 21]])),
        [(1, 0, 0), (1, 1, 2), (3, 1, 0)]
    );
    assert_eq!(
        search(&ledger, &query(&[], &[&[], &[], &[]])),
        [(3, 1, 0)],
        "fewer topics than positions"
    );
    assert_eq!(search(&ledger, &query(&[1], &[&[10], &[21]])), []);
    assert_eq!(search(&ledger, &query(&[9], &[])), []);
}

#[test]
fn the_range_includes_both_ends_and_entries_name_their_place() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    chain(&ledger);
    assert_eq!(
        search(
            &ledger,
            &LogQuery {
                from: 2,
                to: 3,
                ..query(&[], &[])
            }
        ),
        [(3, 1, 0)]
    );
    assert_eq!(
        search(
            &ledger,
            &LogQuery {
                from: 1,
                to: 2,
                ..query(&[], &[])
            }
        )
        .len(),
        3
    );
    assert_eq!(
        search(
            &ledger,
            &LogQuery {
                from: 3,
                to: 1,
                ..query(&[], &[])
            }
        ),
        []
    );
    assert_eq!(
        search(
            &ledger,
            &LogQuery {
                from: 9,
                to: 99,
                ..query(&[], &[])
            }
        ),
        []
    );
    let entry = ledger.logs(&query(&[3], &[]), || false).unwrap().entries.remove(0);
    let block = ledger.block(3).unwrap().unwrap();
    assert_eq!(entry.location.block_hash, block.hash);
    assert_eq!(entry.location.timestamp, block.block.header.timestamp);
    assert_eq!(entry.transaction, block.block.transactions[1].hash());
    assert_eq!(entry.log, log(3, &[10, 20, 30]));
}

#[test]
fn page_ends_before_the_block_that_exceeds_its_size() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    chain(&ledger);
    let all = ledger.logs(&query(&[], &[]), || false).unwrap().entries;
    let bytes = |count: usize| all[..count].iter().map(|it| json_size::event(&it.log)).sum::<usize>();
    for (bytes_max, count, end) in [
        (bytes(3) - 1, 0, PageEnd::Full(1)),
        (bytes(3), 3, PageEnd::Full(3)),
        (bytes(4), 4, PageEnd::Complete),
    ] {
        let (places, found) = page(
            &ledger,
            &LogQuery {
                bytes_max,
                ..query(&[], &[])
            },
        );
        assert_eq!((places.len(), found), (count, end));
    }
    let cancelled = ledger.logs(&query(&[], &[]), || true).unwrap();
    assert_eq!(cancelled.end, PageEnd::Work(0));
}

#[test]
fn single_block_is_searched_whatever_its_work() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    chain(&ledger);
    for wanted in [query(&[], &[]), query(&[1, 3], &[&[10]]), query(&[9], &[])] {
        for height in 1..=3 {
            let block = LogQuery {
                from: height,
                to: height,
                ..wanted.clone()
            };
            assert_eq!(
                search(
                    &ledger,
                    &LogQuery {
                        work: 0,
                        ..block.clone()
                    }
                ),
                search(&ledger, &block)
            );
        }
    }
}

#[test]
fn work_depends_on_the_matches_and_not_on_the_range() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    for height in 1..=200 {
        let rare = if height % 100 == 50 {
            vec![log(1, &[10, 21]), log(2, &[12])]
        } else {
            vec![]
        };
        block(&ledger, vec![vec![log(1, &[10, 20])], rare]);
    }
    for (wanted, log_index) in [
        (query(&[2], &[]), 2),
        (query(&[], &[&[12]]), 2),
        (query(&[1], &[&[10], &[21]]), 1),
    ] {
        let found = search(&ledger, &LogQuery { work: 20, ..wanted });
        assert_eq!(found, [(50, 1, log_index), (150, 1, log_index)]);
    }
    let (_, end) = page(
        &ledger,
        &LogQuery {
            work: 20,
            ..query(&[1], &[])
        },
    );
    assert!(matches!(end, PageEnd::Work(2..20)), "{end:?}");
}

#[test]
fn pages_add_up_to_a_scan_and_their_ranges_are_complete() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    // The bytes of a hash stand in for chance.
    let byte = |seed: [u8; 4], at: usize| alloy_primitives::keccak256(seed)[at];
    let some = |seed, at: usize, most: u8| -> Vec<u8> {
        let count = usize::from(byte(seed, at) % (most + 1));
        (1..=count).map(|next| byte(seed, at + next) % 4).collect()
    };
    for height in 1..=30 {
        let logs = |index| (0..byte([height, index, 9, 0], 0) % 3).map(move |number| [height, index, number, 0]);
        let logs = |index| {
            logs(index)
                .map(|seed| log(byte(seed, 0) % 4, &some(seed, 1, 4)))
                .collect()
        };
        block(&ledger, (0..height % 4).map(logs).collect());
    }
    for number in 0..=255 {
        let seed = [0, 0, number, 1];
        let topics = [3, 6, 9].map(|at| some(seed, at, 2));
        let topics: Vec<&[u8]> = topics.iter().map(Vec::as_slice).take(usize::from(number % 4)).collect();
        let mut rest = query(&some(seed, 0, 2), &topics);
        // A block has at most six logs.
        rest.bytes_max = 6 * json_size::event(&log(0, &[0; 4]));
        rest.work = u64::from(byte(seed, 20) % 40);
        let mut expected = Vec::new();
        for height in 0..=30 {
            for (index, stored) in (0..).zip(ledger.receipts(height).unwrap().unwrap().iter()) {
                let logs = (stored.first_log_index..).zip(&stored.receipt.logs);
                expected.extend(
                    logs.filter(|(_, log)| rest.filter.matches(log))
                        .map(|(at, _)| (height, index, at)),
                );
            }
        }
        let mut found = Vec::new();
        loop {
            let (places, end) = page(&ledger, &rest);
            found.extend_from_slice(&places);
            let (PageEnd::Full(next) | PageEnd::Work(next)) = end else {
                break;
            };
            assert!(next > rest.from, "{rest:?}");
            assert_eq!(
                search(
                    &ledger,
                    &LogQuery {
                        to: next - 1,
                        ..rest.clone()
                    }
                ),
                places
            );
            rest.from = next;
        }
        assert_eq!(found, expected, "{rest:?}");
    }
}

#[test]
fn flood_of_topics_is_found_and_adds_few_entries() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    let distinct = |number: u32| {
        let topics = vec![B256::left_padding_from(&number.to_be_bytes()); 4];
        Log::new_unchecked(Address::repeat_byte(9), topics, Default::default())
    };
    let flood = (0..10_000).map(distinct).chain([log(9, &[10])]).collect();
    block(&ledger, vec![flood, vec![log(1, &[10])]]);
    assert_eq!(search(&ledger, &query(&[], &[&[10]])), [(1, 0, 10_000), (1, 1, 10_001)]);
    drop(ledger);
    let storage = RocksDb::default().open(folder.path()).unwrap();
    assert!(storage.iterate(Column::Meta, &[]).count() < 100);
}

#[test]
fn search_skips_bodies_and_receipts_of_unmatched_blocks() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    chain(&ledger);
    (10..40).for_each(|number| drop(pay(&ledger, number)));
    drop(ledger);
    let storage = RocksDb::default().open(folder.path()).unwrap();
    let mut batch = Batch::default();
    for height in 1..=3u64 {
        batch.delete(Column::Bodies, height.to_be_bytes());
    }
    batch.delete(Column::Receipts, [&1u64.to_be_bytes()[..], &[0; 4]].concat());
    storage.write(batch).unwrap();
    drop(storage);
    let ledger = open(folder.path(), StateKind::Storage);
    assert_eq!(search(&ledger, &query(&[3], &[])), [(3, 1, 0)]);
    let is_corrupt = matches!(
        ledger.logs(&query(&[1], &[]), || false),
        Err(LedgerError::Corrupt { .. })
    );
    assert_eq!(is_corrupt, !HAS_STORE, "a missing receipt is no empty one");
}

#[test]
fn one_log_is_too_many_when_its_data_are_long() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    let long = Log::new_unchecked(Address::ZERO, vec![], vec![0; 100 << 10].into());
    block(&ledger, vec![vec![long]]);
    assert_eq!(page(&ledger, &query(&[], &[])), (vec![], PageEnd::Full(1)));
}
