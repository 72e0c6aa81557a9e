//! Executing a block while its parent is still being written.

use althing_ledger::{Ledger, Tip};
use althing_types::genesis::{PROTOCOL_VERSION_DEFAULT, StateKind};
use althing_types::{ChangeSet, StateReader, U256};

use super::support::{Content, account, address, assemble, open, receipt, suite, transaction};

/// The number of accounts, and of each one's slots, that the blocks change.
const KEYS: u64 = 5;

/// Returns the changes of a block, which sets two slots of each of two accounts and deletes a third account. A later
/// block thus deletes slots that its parent has just created.
fn changes(height: u64) -> ChangeSet {
    let mut changes = ChangeSet::default();
    for number in [height, height + 2] {
        let owner = address(100 + number % KEYS);
        changes.accounts.insert(owner, Some(account(1, height)));
        for (slot, value) in [(height % KEYS, height), (height / 2 % KEYS, height % 2)] {
            changes.storage.insert((owner, U256::from(slot)), U256::from(value));
        }
    }
    changes.accounts.insert(address(100 + (height - 1) % KEYS), None);
    let code = height.to_be_bytes();
    changes.code.insert(suite().hash_fn()(&code), code.into());
    changes
}

/// Describes everything that the next block can observe or derive.
fn observed(tip: &Tip) -> String {
    let state = tip.state();
    let height = tip.head().height;
    let mut found = format!("{:?}\n", tip.head());
    for owner in (100..100 + KEYS).map(address) {
        let slots: Vec<_> = (0..KEYS).map(|slot| state.storage(&owner, &U256::from(slot))).collect();
        found += &format!("{:?} {slots:?}\n", state.account(&owner));
    }
    for height in height - 1..=height + 1 {
        found += &format!("{:?} {:?}\n", state.block_hash(height), state.block_ms(height));
    }
    let code = state.code(&suite().hash_fn()(&height.to_be_bytes())).unwrap();
    let next = tip.prepare(PROTOCOL_VERSION_DEFAULT, &changes(height + 1)).unwrap();
    found + &format!("{code} {}", next.state_root())
}

/// Commits the next block, and returns the tip that was created before the write, and what it showed then.
fn commit_next(ledger: &Ledger) -> (Tip, String) {
    let parent = ledger.tip();
    let height = parent.head().height + 1;
    let prepared = parent.prepare(PROTOCOL_VERSION_DEFAULT, &changes(height)).unwrap();
    let content = Content {
        transactions: vec![(transaction(height), receipt(Vec::new()))],
        ..Content::default()
    };
    let block = assemble(ledger, parent.head(), prepared, content);
    let early = ledger.tip_after(&block).unwrap().unwrap();
    let before = observed(&early);
    assert_eq!(*ledger.head(), *parent.head(), "readers see no unwritten block");
    ledger.commit(block).unwrap();
    (early, before)
}

#[test]
fn tip_shows_the_same_before_and_after_its_block_is_written() {
    for kind in [StateKind::Storage, StateKind::Mpt] {
        let folder = tempfile::tempdir().unwrap();
        let mut ledger = open(folder.path(), kind);
        for height in 1..=20 {
            let (early, before) = commit_next(&ledger);
            assert_eq!(observed(&early), before, "block {height}");
            assert_eq!(observed(&ledger.tip()), before, "block {height}");
            if height % 3 == 0 {
                // A ledger that was just opened has an empty cache, so it shows what the database holds.
                drop((early, ledger));
                ledger = open(folder.path(), kind);
                assert_eq!(observed(&ledger.tip()), before, "block {height}");
            }
        }
    }
}
