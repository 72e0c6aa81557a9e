//! Committing and reading blocks.

use std::sync::{Arc, Mutex};

use althing_ledger::storage::{Batch, Column, Entries, Entry, InMemory, Storage, StorageError};
use althing_ledger::{Ledger, LedgerError};
use althing_types::genesis::{PROTOCOL_VERSION_DEFAULT, StateKind};
use althing_types::{ChangeSet, SealerSet, StateReader, U256};

use super::support::{
    Content, account, address, assemble, commit, fisco_transaction, genesis, genesis_changes, node, open, pay, receipt,
    suite, transaction,
};

#[test]
fn transaction_lookups_succeed_in_recent_and_old_blocks() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    let transactions: Vec<_> = (100..103).map(|n| (transaction(n), receipt(Vec::new()))).collect();
    let mut failed = transactions.clone();
    failed[1].1.status = 22;
    let hash = transactions[1].0.hash();
    let head = commit(
        &ledger,
        Content {
            transactions: failed,
            ..Content::default()
        },
    );
    assert_eq!((head.transactions_total, head.failed_total), (3, 1));
    for _ in 0..2 {
        assert_eq!(ledger.transaction_position(&hash).unwrap(), Some((1, 1)));
        let found = ledger.transaction(1, 1).unwrap().unwrap();
        assert_eq!((found.transaction.hash(), found.sender), (hash, address(1)));
        assert_eq!(ledger.receipt(1, 1).unwrap().unwrap().receipt.status, 22);
        assert_eq!(ledger.receipts(1).unwrap().unwrap().len(), 3);
        assert_eq!(ledger.header(1).unwrap().unwrap().transactions, 3);
        assert_eq!(ledger.block(1).unwrap().unwrap().senders.len(), 3);
        assert_eq!(ledger.transaction(1, 3).unwrap(), None);
        assert_eq!(ledger.receipt(1, 3).unwrap(), None);
        // The second turn reads from disk: the block is no longer among the recent ones.
        (1..=20).for_each(|number| drop(pay(&ledger, number)));
    }
    assert_eq!(ledger.transaction(99, 0).unwrap(), None);
    assert_eq!(ledger.receipts(99).unwrap(), None);
}

#[test]
fn the_sealers_of_every_height_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    let fewer = SealerSet::new((1..=3).map(node).collect());
    pay(&ledger, 1);
    commit(
        &ledger,
        Content {
            next_sealers: Some(fewer.clone()),
            ..Content::default()
        },
    );
    pay(&ledger, 2);
    drop(ledger);
    let ledger = open(folder.path(), StateKind::Storage);
    let at = |height| ledger.sealers(height).unwrap().map(|set| set.len());
    assert_eq!(
        [at(0), at(1), at(2), at(3), at(4), at(5)],
        [None, Some(4), Some(4), Some(3), Some(3), None]
    );
    assert_eq!(ledger.head().next_sealers, fewer);
}

#[test]
fn mismatched_block_is_refused_with_reason_and_not_written() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    let head = ledger.head();
    let good = || {
        let prepared = ledger
            .tip()
            .prepare(PROTOCOL_VERSION_DEFAULT, &ChangeSet::default())
            .unwrap();
        assemble(&ledger, &head, prepared, Content::default())
    };
    type Spoil = fn(&mut althing_ledger::BlockCommit);
    let cases: [(&str, Spoil); 6] = [
        ("its height", |c| Arc::make_mut(&mut c.block).header.number += 1),
        ("its parent hash", |c| {
            Arc::make_mut(&mut c.block).header.parent_hash = Default::default()
        }),
        ("its hash", |c| c.hash = Default::default()),
        ("number of its receipts", |c| c.receipts.push(receipt(Vec::new()))),
        ("hash of its next sealers", |c| {
            c.next_sealers = SealerSet::new(vec![node(9)])
        }),
        ("block of its certificate", |c| c.certificate.block = Default::default()),
    ];
    for (what, corrupt) in cases {
        let mut spoiled = good();
        corrupt(&mut spoiled);
        let error = ledger.commit(spoiled).unwrap_err();
        assert!(
            matches!(error, LedgerError::Mismatch { .. }) && error.to_string().contains(what),
            "{what}: {error}"
        );
    }
    let mut changes = ChangeSet::default();
    changes.accounts.insert(address(5), Some(account(1, 1)));
    let other = ledger.tip().prepare(PROTOCOL_VERSION_DEFAULT, &changes).unwrap();
    let error = ledger
        .commit(althing_ledger::BlockCommit {
            prepared: other,
            ..good()
        })
        .unwrap_err();
    assert!(error.to_string().contains("state root"), "{error}");
    assert_eq!(ledger.head(), head);
    ledger.commit(good()).unwrap();
    assert_eq!(ledger.head().height, 1);
}

#[test]
fn candidates_coexist_until_one_is_committed() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    let change = |balance: u64| {
        let mut changes = ChangeSet::default();
        changes.accounts.insert(address(1), Some(account(0, balance)));
        changes
    };
    let tip = ledger.tip();
    let first = tip.prepare(PROTOCOL_VERSION_DEFAULT, &change(7)).unwrap();
    let rival = tip.prepare(PROTOCOL_VERSION_DEFAULT, &change(8)).unwrap();
    assert_ne!(first.state_root(), rival.state_root());
    let block = assemble(&ledger, tip.head(), first, Content::default());
    ledger.commit(block).unwrap();
    assert_eq!(ledger.state_latest().account(&address(1)), Ok(Some(account(0, 7))));
    let late = tip.prepare(PROTOCOL_VERSION_DEFAULT, &change(8));
    assert!(matches!(late, Err(LedgerError::Stale { base: 0, head: 1 })));
}

/// An engine whose writes can be made to fail, or be watched.
#[derive(Debug, Default)]
struct TestDisk {
    inner: InMemory,
    full: std::sync::atomic::AtomicBool,
    /// A ledger that must not show its next block when that has just been written.
    watched: Mutex<Option<Ledger>>,
}

impl Storage for TestDisk {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.inner.get(column, key)
    }
    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        self.inner.iterate(column, from)
    }
    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        self.inner.seek(column, from, prefix)
    }
    fn write(&self, batch: Batch) -> Result<(), StorageError> {
        if self.full.load(std::sync::atomic::Ordering::SeqCst) {
            return Err(StorageError::Full("No space left on device".into()));
        }
        self.inner.write(batch)?;
        if let Some(ledger) = self.watched.lock().unwrap().take() {
            assert_eq!(reads_of_block_1(&ledger), [false; 7]);
        }
        Ok(())
    }
}

/// Whether each read finds the first block of [`pay`].
fn reads_of_block_1(ledger: &Ledger) -> [bool; 7] {
    [
        ledger.header(1).unwrap().is_some(),
        ledger.block(1).unwrap().is_some(),
        ledger.certificate(1).unwrap().is_some(),
        ledger.transaction(1, 0).unwrap().is_some(),
        ledger.transaction_position(&transaction(0).hash()).unwrap().is_some(),
        ledger.receipt(1, 0).unwrap().is_some(),
        ledger.receipts(1).unwrap().is_some(),
    ]
}

/// A client that has a receipt sends its next transaction, which is held to the state after the head.
#[test]
fn block_is_not_readable_before_it_is_the_head() {
    let disk = Arc::new(TestDisk::default());
    let genesis = genesis(StateKind::Storage);
    let changes = genesis_changes();
    let opened = Ledger::open_storage(
        disk.clone(),
        "watched".as_ref(),
        &genesis,
        &changes,
        node(1),
        suite(),
        Default::default(),
    );
    let ledger = opened.unwrap().ledger;
    *disk.watched.lock().unwrap() = Some(ledger.clone());
    pay(&ledger, 1);
    assert!(disk.watched.lock().unwrap().is_none(), "nothing was written");
    assert_eq!(reads_of_block_1(&ledger), [true; 7]);
}

#[test]
fn ledger_refuses_blocks_after_failed_write_until_reopened() {
    let disk = Arc::new(TestDisk::default());
    let genesis = genesis(StateKind::Storage);
    let changes = genesis_changes();
    let open = || {
        let suite = suite();
        let folder = "full-disk".as_ref();
        Ledger::open_storage(
            disk.clone(),
            folder,
            &genesis,
            &changes,
            node(1),
            suite,
            Default::default(),
        )
    };
    let ledger = open().unwrap().ledger;
    pay(&ledger, 1);
    let content = || {
        ledger
            .tip()
            .prepare(PROTOCOL_VERSION_DEFAULT, &ChangeSet::default())
            .unwrap()
    };
    let block = assemble(&ledger, &ledger.head(), content(), Content::default());
    disk.full.store(true, std::sync::atomic::Ordering::SeqCst);
    let error = ledger.commit(block.clone()).unwrap_err().to_string();
    assert!(
        error.contains("disk is full") && error.contains("free space"),
        "{error}"
    );
    disk.full.store(false, std::sync::atomic::Ordering::SeqCst);
    assert!(matches!(ledger.commit(block), Err(LedgerError::Halted(_))));
    assert_eq!(ledger.head().height, 1);
    assert_eq!(
        ledger.state_latest().account(&address(1)).unwrap().unwrap().balance,
        U256::from(1),
        "reading goes on"
    );
    let again = open().unwrap().ledger;
    pay(&again, 2);
    assert_eq!(again.head().height, 2);
}

#[test]
fn the_randomids_of_a_block_are_read_from_its_body() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = open(folder.path(), StateKind::Storage);
    let mixed = [
        transaction(100),
        fisco_transaction(7),
        transaction(101),
        fisco_transaction(9),
    ];
    let transactions = mixed.map(|transaction| (transaction, receipt(Vec::new()))).to_vec();
    let hash = transactions[3].0.hash();
    commit(
        &ledger,
        Content {
            transactions,
            ..Content::default()
        },
    );
    pay(&ledger, 1);
    assert_eq!(
        ledger.random_ids(1).unwrap(),
        [(address(1), U256::from(7)), (address(3), U256::from(9))]
    );
    assert_eq!(ledger.random_ids(2).unwrap(), []);
    assert!(ledger.random_ids(3).is_err(), "there is no such block");
    drop(ledger);
    let ledger = open(folder.path(), StateKind::Storage);
    assert_eq!(ledger.random_ids(1).unwrap().len(), 2);
    let found = ledger.transaction(1, 3).unwrap().unwrap();
    assert_eq!(found.transaction.hash(), hash);
    assert_eq!(found.transaction.fisco().unwrap().request.random_id, U256::from(9));
}
