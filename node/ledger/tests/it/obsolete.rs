//! Pruning of the code, table rows and trie nodes that only old states have.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use alloy_primitives::keccak256;
use althing_ledger::storage::{Column, InMemory, Storage};
use althing_ledger::{Ledger, LedgerError, OpenOptions, Staging};
use althing_types::genesis::StateKind;
use althing_types::state::VALUE_ACCOUNTS;
use althing_types::{Account, Address, B256, Bytes, ChangeSet, Part, StateReader, U256};

use crate::suite::snapshots::{chunks, old_blocks};
use crate::suite::support::*;

const INTERVAL: u64 = 50;
const ROWS: Address = VALUE_ACCOUNTS[0];

fn open_over(storage: &Arc<InMemory>, state: StateKind) -> Ledger {
    let mut genesis = genesis(state);
    genesis.snapshot_interval = INTERVAL;
    let options = OpenOptions::default();
    let changes = genesis_changes();
    let opened = Ledger::open_storage(
        storage.clone(),
        "m".as_ref(),
        &genesis,
        &changes,
        node(1),
        suite(),
        options,
    );
    opened.unwrap().ledger
}

/// Returns changes that draw from few values, so that the same bytes are code and row, are shared, vanish and return. Accounts
/// have equal slots, and are deleted with them.
fn random_changes(height: u64) -> ChangeSet {
    let random = keccak256(height.to_be_bytes()).0;
    let mut changes = ChangeSet::default();
    let mut value = |byte: u8| {
        // The choice moves on slowly, so that values become obsolete for good.
        let value = Bytes::from((height / 8 + u64::from(byte % 4)).to_be_bytes());
        changes.code.insert(keccak256(&value), value.clone());
        keccak256(&value)
    };
    let (row, code_hash) = (value(random[0]), value(random[1]));
    let owner = address(10 + u64::from(random[2] % 3));
    let word = if random[3] < 200 { row.into() } else { U256::ZERO };
    changes.accounts.insert(ROWS, Some(account(1, 0)));
    changes.storage.insert((ROWS, U256::from(random[4] % 3)), word);
    if random[5] < 40 {
        changes.accounts.insert(owner, None);
    } else {
        changes.accounts.insert(
            owner,
            Some(Account {
                code_hash,
                ..account(1, 0)
            }),
        );
        let slot = U256::from(random[6] % 3);
        changes.storage.insert((owner, slot), U256::from(random[7] % 3) << 200);
    }
    changes
}

fn advance(ledger: &Ledger, last: u64) {
    for height in ledger.head().height + 1..=last {
        let changes = random_changes(height);
        commit(
            ledger,
            Content {
                changes,
                ..Content::default()
            },
        );
    }
}

fn prune(ledger: &Ledger) {
    ledger.prune_below(u64::MAX).unwrap();
    let mut sweep = ledger.sweep();
    while sweep.step().unwrap() {}
}

fn keys(storage: &InMemory, column: Column) -> BTreeSet<Box<[u8]>> {
    storage.iterate(column, &[]).map(|row| row.unwrap().0).collect()
}

/// Reads every value and proves every slot of a state, and adds the keys of the rows that this takes to `used`.
fn read_state(ledger: &Ledger, height: u64, used: &mut BTreeMap<Column, BTreeSet<Box<[u8]>>>) {
    let state = ledger.state_at(height).unwrap();
    let slots = [0, 1, 2].map(U256::from);
    for owner in [address(0), contract(), ROWS, address(10), address(11), address(12)] {
        let code = state.account(&owner).unwrap().map(|it| it.code_hash);
        let rows = slots.map(|slot| B256::from(state.storage(&owner, &slot).unwrap()));
        for hash in code
            .into_iter()
            .chain(rows.into_iter().filter(|it| owner == ROWS && !it.is_zero()))
        {
            // The state would answer from its cache.
            if hash != keccak256([]) {
                assert!(ledger.value(&hash).unwrap().is_some(), "block {height} lacks {hash}");
                used.entry(Column::Code).or_default().insert(hash.0.into());
            }
        }
        if ledger.genesis().state == StateKind::Mpt {
            let proof = ledger.proof(&owner, &slots, height).unwrap();
            let key = |prefix: &[u8], node: &Bytes| [prefix, suite().hash_fn()(node).as_slice()].concat().into();
            let nodes = used.entry(Column::Trie).or_default();
            nodes.extend(proof.account_proof.iter().map(|node| key(&[], node)));
            let of_slots = proof.storage_proof.iter().flat_map(|it| &it.proof);
            nodes.extend(of_slots.map(|node| key(owner.as_slice(), node)));
        }
    }
}

/// Requires that the storage has exactly the trie nodes of the kept states, and no value that only earlier blocks wrote.
fn assert_exact(storage: &InMemory, ledger: &Ledger) {
    let mut used = BTreeMap::new();
    let first = ledger.oldest().state;
    for height in first..=ledger.head().height {
        read_state(ledger, height, &mut used);
    }
    assert!(keys(storage, Column::Trie) == used.remove(&Column::Trie).unwrap_or_default());
    let mut allowed = used.remove(&Column::Code).unwrap();
    let written = (first + 1..=ledger.head().height).flat_map(|height| random_changes(height).code.into_keys());
    allowed.extend(written.map(|hash| Box::from(hash.0)));
    assert!(keys(storage, Column::Code) == allowed);
    assert!(keys(storage, Column::References) == allowed);
}

#[test]
fn pruned_ledger_has_exactly_the_rows_of_its_states() {
    for state in [StateKind::Storage, StateKind::Mpt] {
        let storage = Arc::default();
        let ledger = open_over(&storage, state);
        for head in [1_110, 1_160, 1_310] {
            advance(&ledger, head);
            prune(&ledger);
            assert_eq!(ledger.oldest().state, head - 1_010);
            assert_exact(&storage, &ledger);
        }
    }
}

#[test]
fn ledger_from_a_snapshot_is_pruned_alike() {
    let peer = open_over(&Arc::default(), StateKind::Mpt);
    advance(&peer, INTERVAL + 10);
    let storage = Arc::<InMemory>::default();
    let staging = Staging::new(peer.clone(), storage.clone(), INTERVAL);
    staging.put_chunks(&chunks(&peer, INTERVAL)).unwrap();
    for hash in staging.named_values().map(Result::unwrap) {
        staging
            .put_values(&[hash], &[peer.value(&hash).unwrap().unwrap()])
            .unwrap();
    }
    staging.put_blocks(old_blocks(&peer, 1, INTERVAL)).unwrap();
    assert!(staging.build_trie(&InMemory::new(), &AtomicBool::new(false)).unwrap());
    let commitment = peer.commitment_to(INTERVAL).unwrap().unwrap();
    staging.finish(commitment.state, &[], 1).unwrap();

    let ledger = open_over(&storage, StateKind::Mpt);
    advance(&ledger, 1_160);
    prune(&ledger);
    assert_exact(&storage, &ledger);
}

#[test]
fn backup_of_a_snapshot_leaves_out_the_values_of_earlier_states() {
    let ledger = open_over(&Arc::default(), StateKind::Storage);
    advance(&ledger, 210);
    let listed: BTreeSet<Box<[u8]>> = ledger.values_from(200).map(|it| it.unwrap().0.0.into()).collect();
    let mut used = BTreeMap::new();
    read_state(&ledger, 200, &mut used);
    assert!(listed.is_superset(&used[&Column::Code]));
    assert!(listed.len() < 10, "{} of 30 values", listed.len());
}

#[test]
fn reader_that_pruning_has_overtaken_is_told_so() {
    let storage = Arc::default();
    let ledger = open_over(&storage, StateKind::Mpt);
    advance(&ledger, 1_110);
    let overtaken = ledger.state_at(1).unwrap();
    prune(&ledger);
    let hash = random_changes(1).code.into_keys().next().unwrap();
    let pruned = LedgerError::Pruned {
        part: Part::State,
        height: 1,
        oldest: 100,
    };
    assert_eq!(
        overtaken.code(&hash).unwrap_err().to_string(),
        althing_types::StateError::from(pruned).to_string()
    );
}
