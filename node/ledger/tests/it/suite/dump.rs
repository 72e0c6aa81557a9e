//! The rows of a ledger for a backup, and the check of a ledger that was made from them.

use std::sync::Arc;

use althing_ledger::copy::audit;
use althing_ledger::storage::{Batch, Column, InMemory, Storage};
use althing_ledger::{Dump, Engines, Ledger, OpenOptions};
use althing_types::Genesis;
use althing_types::genesis::StateKind;

use super::support::{genesis, genesis_changes, node, pay, suite};

fn open(storage: Arc<dyn Storage>, genesis: &Genesis) -> Ledger {
    let (changes, options) = (genesis_changes(), OpenOptions::default());
    let opened = Ledger::open_storage(storage, "m".as_ref(), genesis, &changes, node(1), suite(), options);
    opened.unwrap().ledger
}

/// The pages of a ledger with so many blocks. It gets one more after each page.
fn pages(genesis: &Genesis, blocks: u64) -> Vec<Vec<u8>> {
    let (folder, engines) = (tempfile::tempdir().unwrap(), Engines::default());
    let storage = Ledger::open_folder(folder.path(), engines.select(&Default::default()));
    let ledger = open(storage.unwrap(), genesis);
    (0..blocks).for_each(|number| drop(pay(&ledger, 1 + number % 7)));
    let mut dump = ledger.dump().unwrap();
    let pages = std::iter::from_fn(|| dump.page(2_000).unwrap());
    pages.inspect(|_| drop(pay(&ledger, 3))).collect()
}

fn loaded(pages: &[Vec<u8>]) -> Arc<InMemory> {
    let storage = Arc::new(InMemory::default());
    pages.iter().for_each(|page| Dump::load(&*storage, page).unwrap());
    storage
}

#[test]
fn dump_is_of_one_block_and_a_changed_row_is_found() {
    for (state, blocks) in [(StateKind::Storage, 5), (StateKind::Storage, 25), (StateKind::Mpt, 5)] {
        let mut genesis = genesis(state);
        genesis.snapshot_interval = 10;
        let pages = pages(&genesis, blocks);
        let ledger = open(loaded(&pages), &genesis);
        assert_eq!(ledger.head().height, blocks);
        audit(&ledger).unwrap();
        for column in [Column::Accounts, Column::Slots, Column::Code, Column::Receipts] {
            for is_added in [false, true].into_iter().filter(|it| !it || column == Column::Slots) {
                let (storage, mut batch) = (loaded(&pages), Batch::default());
                let (mut key, mut value) = storage.iterate(column, &[]).last().unwrap().unwrap();
                *(if is_added { &mut key } else { &mut value }).last_mut().unwrap() ^= 0x40;
                batch.put(column, key, value);
                storage.write(batch).unwrap();
                let audited = audit(&open(storage, &genesis));
                assert!(audited.is_err(), "{state:?} at {blocks}: {column:?}, added: {is_added}");
            }
        }
    }
}
