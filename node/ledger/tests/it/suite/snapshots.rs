//! A ledger that is made of another's snapshot.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use alloy_primitives::keccak256;
use althing_ledger::storage::{Batch, Column, InMemory, Storage};
use althing_ledger::{Ledger, LedgerError, OldBlock, OpenOptions, ProvenSealers, Staging};
use althing_types::genesis::StateKind;
use althing_types::{Bytes, ChangeSet, SealerSet, StateReader, U256};

use super::roots::in_memory;
use super::support::{Content, commit, contract, genesis_changes, node, pay, suite};

static NEVER: AtomicBool = AtomicBool::new(false);

/// A block that sets so many slots, and changes the sealers.
fn fill(ledger: &Ledger, slots: u64) {
    let mut changes = ChangeSet::default();
    let slot = |number: u64| {
        (
            (contract(), keccak256(number.to_be_bytes()).into()),
            U256::from(number + 1),
        )
    };
    changes.storage.extend((0..slots).map(slot));
    let content = Content {
        changes,
        next_sealers: Some(SealerSet::new(vec![node(7)])),
        ..Content::default()
    };
    commit(ledger, content);
}

/// Each block changes old accounts and slots.
fn advance(ledger: &Ledger, last: u64) {
    (ledger.head().height + 1..=last).for_each(|height| drop(pay(ledger, 1 + height % 7)));
}

pub(crate) fn old_blocks(ledger: &Ledger, first: u64, last: u64) -> Vec<OldBlock> {
    let old = |height| {
        let stored = ledger.block(height).unwrap().unwrap();
        let receipts = ledger.receipts(height);
        OldBlock {
            hash: stored.hash,
            block: stored.block.clone(),
            certificate: ledger.certificate(height).unwrap().unwrap(),
            receipts: receipts.unwrap().unwrap().iter().map(|it| it.receipt.clone()).collect(),
            senders: stored.senders.clone(),
        }
    };
    (first..=last).rev().map(old).collect()
}

pub(crate) fn chunks(ledger: &Ledger, base: u64) -> Vec<Bytes> {
    let index = ledger.index_snapshot(base, &NEVER).unwrap().unwrap();
    let chunk = |number| ledger.snapshot_chunk(&index, number).unwrap().map(Bytes::from);
    (0..).map_while(chunk).collect()
}

fn join(source: &Ledger, base: u64, chunks: &[Bytes]) -> Result<Ledger, LedgerError> {
    let genesis = source.genesis();
    let storage = Arc::new(InMemory::new());
    let (_, origin) = in_memory(genesis.state, genesis.snapshot_interval);
    let staging = Staging::new(origin, storage.clone(), base);
    staging.put_chunks(chunks)?;
    for hash in staging.named_values().collect::<Result<Vec<_>, _>>()? {
        staging.put_values(&[hash], &[source.state_latest().code(&hash).unwrap()])?;
    }
    staging.put_blocks(old_blocks(source, source.genesis().first_needed_with(base), base))?;
    if staging.needs_trie() {
        assert!(staging.build_trie(&InMemory::new(), &NEVER)?);
    }
    let committing = source.header(base + genesis.snapshots().delay())?.unwrap();
    let change = ProvenSealers {
        first: 2,
        sealers: source.sealers(2)?.unwrap(),
        proof: b"proof".into(),
    };
    staging.finish(
        committing.section.snapshot.unwrap().state,
        &[change],
        source.genesis().first_needed_with(base),
    )?;
    let changes = genesis_changes();
    let options = OpenOptions::default();
    let opened = Ledger::open_storage(storage, "m".as_ref(), genesis, &changes, node(1), suite(), options);
    Ok(opened.unwrap().ledger)
}

#[test]
fn joined_ledger_makes_the_same_blocks_and_serves_the_next_node() {
    for state in [StateKind::Storage, StateKind::Mpt] {
        let (_, source) = in_memory(state, 10);
        // More than the leaves of one part of a trie.
        fill(&source, 21_000);
        advance(&source, 19);
        let sent = chunks(&source, 10);
        assert!(sent.len() > 20);
        let joined = join(&source, 10, &sent).unwrap();
        for ledger in [&source, &joined] {
            advance(ledger, 23);
        }
        assert_eq!(joined.head(), source.head());
        assert!(chunks(&joined, 10) == sent);
        assert_eq!(joined.state_latest().code(&keccak256([0x60, 0])), Ok([0x60, 0].into()));
        assert_eq!(joined.sealer_changes(0), Ok(vec![1, 2]));
        assert_eq!(joined.sealer_proof(2), Ok(Some(b"proof".into())));
        assert!(matches!(joined.state_at(9), Err(LedgerError::Pruned { .. })));
    }
}

#[test]
fn older_blocks_are_added_below_those_of_the_snapshot() {
    let (_, source) = in_memory(StateKind::Storage, 505);
    fill(&source, 1);
    advance(&source, 1_111);
    let joined = join(&source, 1_010, &chunks(&source, 1_010)).unwrap();
    assert!(matches!(joined.block(10), Err(LedgerError::Pruned { .. })));
    let tenth = source.header(10).unwrap().unwrap().hash;
    assert_eq!(joined.missing_block(), Ok(Some((10, tenth))));
    joined.prepend(old_blocks(&source, 1, 10)).unwrap();
    assert_eq!(joined.missing_block(), Ok(None));
    assert_eq!(
        (joined.block(10), joined.receipts(10)),
        (source.block(10), source.receipts(10))
    );
    assert_eq!(joined.height_of(&tenth), Ok(Some(10)));
}

#[test]
fn a_changed_slot_is_not_served_and_builds_no_trie() {
    let (storage, source) = in_memory(StateKind::Mpt, 10);
    fill(&source, 1);
    advance(&source, 12);
    let mut sent = chunks(&source, 10);
    let mut slots = sent.pop().unwrap().to_vec();
    *slots.last_mut().unwrap() ^= 2;
    sent.push(slots.into());
    assert!(join(&source, 10, &sent).unwrap_err().to_string().contains("state root"));

    let index = source.index_snapshot(10, &NEVER).unwrap().unwrap();
    let mut batch = Batch::default();
    batch.put(Column::Slots, [contract().as_slice(), &[0xff; 32]].concat(), [1]);
    storage.write(batch).unwrap();
    assert!(source.snapshot_chunk(&index, 1).is_err() && source.index_snapshot(10, &NEVER).is_err());
}
