//! Pruning: the rows that go, those that stay, and what readers are told.

use std::sync::Arc;

use alloy_primitives::keccak256;
use althing_ledger::storage::{Batch, Column, Engine, InMemory, Storage};
use althing_ledger::{Ledger, LedgerError, OldBlock, OpenOptions, RocksDb};
use althing_types::genesis::StateKind;
use althing_types::query::{LogFilter, LogQuery, TransactionQuery};
use althing_types::{ChangeSet, Log, Oldest, Part, SealerSet, StateReader, U256};

use crate::suite::support::*;

/// The sealers change with this block.
const CHANGE: u64 = 20;
/// It marks the snapshot of block 1,100, which comes with the blocks from 101 on.
const HEAD: u64 = 1_120;
const PRUNED: Oldest = Oldest {
    header: 0,
    body: 101,
    receipt: 101,
    state: 100,
};

fn reopen(storage: &Arc<InMemory>) -> Ledger {
    let mut genesis = genesis(StateKind::Storage);
    let options = OpenOptions::default();
    genesis.snapshot_interval = 100;
    let storage = storage.clone();
    let changes = genesis_changes();
    let opened = Ledger::open_storage(storage, "m".as_ref(), &genesis, &changes, node(1), suite(), options);
    let ledger = opened.unwrap().ledger;
    ledger.set_account_index(true);
    ledger
}

/// Each block has a transaction with an event, and writes its height into four slots, so that the history has several pages.
fn advance(ledger: &Ledger, last: u64) {
    for height in ledger.head().height + 1..=last {
        let mut changes = ChangeSet::default();
        let slots = (1..=4_u64).map(|slot| ((contract(), U256::from(slot)), U256::from(height)));
        changes.storage.extend(slots);
        let log = Log::new_unchecked(contract(), vec![], Default::default());
        let content = Content {
            changes,
            transactions: vec![(transaction(height), receipt(vec![log]))],
            next_sealers: (height == CHANGE).then(|| SealerSet::new((1..=5).map(node).collect())),
        };
        commit(ledger, content);
    }
}

fn chain(last: u64) -> (Arc<InMemory>, Ledger) {
    let storage = Arc::default();
    let ledger = reopen(&storage);
    advance(&ledger, last);
    (storage, ledger)
}

fn sweep(ledger: &Ledger) {
    let mut sweep = ledger.sweep();
    while sweep.step().unwrap() {}
}

fn pruned<T>(part: Part, height: u64) -> Result<T, LedgerError> {
    let oldest = PRUNED.of(part);
    Err(LedgerError::Pruned { part, height, oldest })
}

#[test]
fn pruning_spares_the_newest_snapshot_and_held_blocks() {
    let (_, ledger) = chain(HEAD - 1);
    assert_eq!(ledger.prune_below(u64::MAX), Ok(Oldest::default()));
    advance(&ledger, HEAD);
    assert_eq!(ledger.prune_below(30).unwrap().body, 30);
    let guard = ledger.protect_from_pruning(40);
    assert_eq!(ledger.prune_below(u64::MAX).unwrap().body, 40);
    drop(guard);
    assert_eq!(ledger.prune_below(u64::MAX), Ok(PRUNED));
    assert_eq!(ledger.prune_below(5), Ok(PRUNED));

    let ms = |height| ledger.header(height).unwrap().unwrap().section.unix_ms;
    let found = [0, ms(77), u64::MAX].map(|ms| ledger.first_since(ms).unwrap());
    assert_eq!(found, [0, 77, HEAD]);
}

#[test]
fn old_rows_go_and_roots_stay_when_a_sweep_is_cut_anywhere() {
    let (storage, mut ledger) = chain(HEAD);
    ledger.prune_below(u64::MAX).unwrap();
    for steps in 0.. {
        ledger = reopen(&storage);
        assert_eq!(ledger.oldest(), PRUNED);
        let mut sweep = ledger.sweep();
        if !(0..steps).all(|_| sweep.step().unwrap()) {
            break;
        }
    }
    let rows = |column| storage.iterate(column, &[]).count() as u64;
    let kept = HEAD - 100;
    let columns = [Column::Bodies, Column::Receipts, Column::Transactions, Column::History];
    // Also the bodies of block 0, and of the two at which sealer sets begin.
    assert_eq!(columns.map(rows), [kept + 3, kept, kept, 4 * kept]);
    let keys = storage.iterate(Column::Meta, &[]).map(|row| row.unwrap().0);
    let indexed = keys.filter(|key| key.starts_with(b"logs/")).count() as u64;
    assert_eq!(indexed, 3 * kept + 1, "any event, the emitter and the sender");

    let (_, whole) = chain(HEAD + 100);
    advance(&ledger, HEAD + 100);
    assert_eq!(ledger.head(), whole.head());
}

#[test]
fn old_headers_go_except_those_that_prove_sealers() {
    let (storage, ledger) = chain(HEAD + 400);
    let hash = ledger.header(7).unwrap().unwrap().hash;
    let oldest = ledger.prune_below(u64::MAX).unwrap();
    assert_eq!((oldest.body, oldest.header), (501, 244));
    sweep(&ledger);
    drop(ledger);
    let ledger = reopen(&storage);

    let kept = Vec::from_iter((0..=HEAD + 400).filter(|height| ledger.header(*height).is_ok()));
    let of_sealers = [0, 1, CHANGE, CHANGE + 1];
    assert_eq!(kept, Vec::from_iter(of_sealers.into_iter().chain(244..=HEAD + 400)));
    let rows = |column| storage.iterate(column, &[]).count();
    // Block 0 has no certificate.
    assert_eq!(rows(Column::Certificates), kept.len() - 1);
    assert_eq!(rows(Column::BlockHashes), kept.len());
    assert_eq!(ledger.height_of(&hash), Ok(None));
    assert!(matches!(ledger.certificate(7), Err(LedgerError::Pruned { .. })));
    let oldest_state = ledger.state_at(oldest.state).unwrap();
    assert!(oldest_state.block_hash(244).unwrap().is_some());
}

#[test]
fn readers_get_an_error_and_never_a_part_of_the_past() {
    let (_, ledger) = chain(HEAD);
    let overtaken = ledger.state_at(50).unwrap();
    ledger.prune_below(u64::MAX).unwrap();
    sweep(&ledger);

    assert_eq!(ledger.block(100), pruned(Part::Body, 100));
    assert_eq!(ledger.receipts(100), pruned(Part::Receipt, 100));
    assert_eq!(ledger.receipt(100, 0), pruned(Part::Receipt, 100));
    assert_eq!(ledger.unchecked_receipt(100, 0), pruned(Part::Receipt, 100));
    assert_eq!(ledger.state_at(99).map(drop), pruned(Part::State, 99));
    assert!(overtaken.storage(&contract(), &U256::from(1)).is_err());
    let slot = ledger.state_at(100).unwrap().storage(&contract(), &U256::from(1));
    assert_eq!(slot.unwrap(), U256::from(100));
    for height in [0, CHANGE + 1, 101] {
        assert!(ledger.block(height).unwrap().is_some(), "{height}");
    }
    assert!(ledger.header(7).unwrap().is_some() && ledger.certificate(7).unwrap().is_some());

    let logs = |from| {
        let query = LogQuery {
            from,
            to: 110,
            filter: LogFilter::default(),
            bytes_max: usize::MAX,
            work: u64::MAX,
        };
        ledger.logs(&query, || false).map(|page| page.entries.len())
    };
    assert_eq!((logs(100), logs(101)), (pruned(Part::Receipt, 100), Ok(10)));
    for account in [None, Some(address(0))] {
        let query = TransactionQuery {
            account,
            before: (104, 0),
            limit: 50,
            work: u64::MAX,
        };
        let page = ledger.transactions(&query, || false).unwrap();
        assert_eq!((page.entries.len(), page.next, page.indexed_from), (3, None, Some(101)));
    }
}

#[test]
fn pruned_blocks_return_with_their_indexes() {
    let (storage, ledger) = chain(HEAD);
    let rows = || {
        let columns = [Column::Bodies, Column::Receipts, Column::Transactions, Column::Meta];
        let rows = columns.into_iter().flat_map(|column| storage.iterate(column, &[]));
        let rows = rows.map(Result::unwrap).filter(|(key, _)| **key != *b"oldest");
        rows.collect::<Vec<_>>()
    };
    let old = |height| {
        let stored = ledger.block(height);
        let receipts = ledger.receipts(height);
        let stored = stored.unwrap().unwrap();
        let receipts = receipts.unwrap().unwrap();
        OldBlock {
            hash: stored.hash,
            block: stored.block.clone(),
            certificate: ledger.certificate(height).unwrap().unwrap(),
            receipts: receipts.iter().map(|it| it.receipt.clone()).collect(),
            senders: stored.senders.clone(),
        }
    };
    let before = rows();
    let blocks = (1..=100).rev().map(old).collect::<Vec<_>>();
    ledger.prune_below(u64::MAX).unwrap();
    sweep(&ledger);
    assert_eq!(ledger.missing_block(), Ok(Some((100, blocks[0].hash))));
    ledger.prepend(blocks).unwrap();
    assert_eq!((ledger.missing_block(), ledger.oldest().header), (Ok(None), 0));
    assert!(rows() == before);
}

#[test]
fn rocksdb_returns_the_space_of_deleted_rows() {
    let folder = tempfile::tempdir().unwrap();
    let storage = RocksDb::default().open(folder.path()).unwrap();
    let table_bytes = || -> u64 {
        let files = folder.path().read_dir().unwrap().map(Result::unwrap);
        let tables = files.filter(|file| file.path().extension().is_some_and(|it| it == "sst"));
        tables.map(|file| file.metadata().map_or(0, |it| it.len())).sum()
    };
    let mut written = Batch::default();
    let mut deleted = Batch::default();
    for key in (0..10_000_u64).map(u64::to_be_bytes) {
        written.put(Column::Bodies, key, keccak256(key).to_vec());
        deleted.delete(Column::Bodies, key);
    }
    let sizes = [written, deleted].map(|batch| {
        storage.write(batch).unwrap();
        storage.reclaim(Column::Bodies, &[], &[0xff]).unwrap();
        table_bytes()
    });
    assert!(sizes[0] > 320_000 && sizes[1] < 10_000, "{sizes:?}");
}

#[test]
fn rocksdb_also_returns_the_space_in_its_log() {
    let folder = tempfile::tempdir().unwrap();
    let storage = RocksDb::default().open(folder.path()).unwrap();
    let mut written = Batch::default();
    let mut deleted = Batch::default();
    // Its family has far too little to be flushed.
    written.put(Column::Headers, [1], [1]);
    written.put(Column::Bodies, [1], vec![0; 9 << 20]);
    deleted.delete(Column::Bodies, [1]);
    storage.write(written).unwrap();
    storage.write(deleted).unwrap();
    storage.reclaim(Column::Bodies, &[], &[0xff]).unwrap();
    // Files are deleted in the background, until the database is closed.
    drop(storage);
    let files = folder.path().read_dir().unwrap().map(Result::unwrap);
    let bytes: u64 = files.map(|file| file.metadata().unwrap().len()).sum();
    assert!(bytes < 1 << 20, "{bytes}");
}
