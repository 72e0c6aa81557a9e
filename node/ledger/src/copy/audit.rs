//! Compares a ledger that was restored into a scratch folder with its head.

use std::sync::atomic::AtomicBool;

use althing_types::genesis::StateKind;
use althing_types::{B256, Bytes};

use super::changes::{Changes, StateChange, state_column};
use super::check::{check_row, check_trie, wrong};
use super::proven;
use super::reader::{prefixed, required};
use crate::records::StoredHeader;
use crate::state::full_state_hash;
use crate::storage::{Batch, Column, Storage, StorageError};
use crate::{Ledger, keys};

const BATCH_ROWS: usize = 50_000;

/// Requires that the headers lead to the head, that bodies and receipts are those of their headers, and that the latest state is the one
/// of the head's root. It checks neither the head's certificate, nor indexes, nor the history before the newest snapshot.
///
/// It leaves rows of its own behind, so the ledger must be discarded.
pub fn audit(ledger: &Ledger) -> Result<(), StorageError> {
    let (local, hash) = (ledger.storage(), ledger.suite().hash_fn());
    check_blocks(ledger)?;
    let mut rows = 0;
    for column in [Column::Code, Column::Trie, Column::Accounts, Column::Slots] {
        for entry in local.iterate(column, &[]) {
            let (key, value) = entry?;
            check_row(local, hash, column, &key, &value)?;
            rows += u64::from(matches!(column, Column::Accounts | Column::Slots));
        }
    }
    match ledger.genesis().state {
        StateKind::Mpt => check_trie(local, ledger.head().state_root(), hash, &|| Ok(())),
        StateKind::Storage => check_digests(ledger, rows),
    }
}

fn header(ledger: &Ledger, height: u64) -> Result<StoredHeader, StorageError> {
    let found = ledger.header(height)?;
    found.ok_or_else(|| wrong(format!("block {height} is missing")))
}

fn check_blocks(ledger: &Ledger) -> Result<(), StorageError> {
    let (local, oldest, mut parent) = (ledger.storage(), ledger.oldest(), None);
    // Block 0 has Ethereum's empty roots in both editions.
    let whole_from = oldest.body.max(oldest.receipt).max(1);
    let mut receipts = local.iterate(Column::Receipts, &keys::position(whole_from, 0));
    for height in oldest.header..=ledger.head().height {
        let header = header(ledger, height)?;
        if parent
            .replace(header.hash)
            .is_some_and(|it| it != header.header.parent_hash)
        {
            return Err(wrong(format!("block {height} does not follow the block before it")));
        }
        if height >= whole_from {
            let body = required(local, Column::Bodies, &keys::height(height))?;
            proven::receipts(&**ledger.suite(), &header, &body, &mut receipts)?;
        }
    }
    Ok(())
}

/// The latest state is right if the state of a snapshot is, and the changes of each block since lead to that block's root.
fn check_digests(ledger: &Ledger, state_rows: u64) -> Result<(), StorageError> {
    let (local, hash, head) = (ledger.storage(), ledger.suite().hash_fn(), ledger.head().height);
    let snapshots = ledger.genesis().snapshots();
    let base = snapshots.newest(head);
    if base.unwrap_or(0) < ledger.oldest().state {
        return Err(wrong(
            "it ends before the block that marks its snapshot; check a later backup",
        ));
    }
    let first = base.map_or(0, |base| base + 1);
    if sort_changes(local, first)? != state_rows && base.is_none() {
        return Err(wrong("it has accounts or slots that no block has written"));
    }
    let mut parent_root = base.map_or(Ok(B256::ZERO), |base| {
        header(ledger, base).map(|it| it.header.state_root)
    })?;
    for height in first..=head {
        let (prefix, mut changes) = (keys::height(height), Changes::default());
        for entry in prefixed(local, Column::Changes, &[], &prefix) {
            let (key, new) = entry?;
            changes.state.push(StateChange {
                key: Bytes::copy_from_slice(key.get(prefix.len()..).unwrap_or_default()),
                old: Bytes::new(),
                new: new.into(),
            });
        }
        let whole = match snapshots.marked_by(height) {
            Some(base) => full_state_hash(local, base, hash, &AtomicBool::new(false))?,
            None => None,
        };
        let StoredHeader { header, section, .. } = header(ledger, height)?;
        if changes.digest(hash, section.protocol_version, parent_root, whole)? != header.state_root {
            return Err(wrong(format!("its state does not lead to the root of block {height}")));
        }
        parent_root = header.state_root;
    }
    Ok(())
}

/// Writes the new values of each block from `first` on under its height, in a column that only a store uses otherwise. The history is
/// sorted by key, and memory could not hold them. Returns how many of their keys have a row in the latest state.
fn sort_changes(local: &dyn Storage, first: u64) -> Result<u64, StorageError> {
    let (mut history, mut batch, mut rows) = (local.iterate(Column::History, &[]), Batch::default(), 0);
    let mut current = history.next().transpose()?;
    while let Some((at, _)) = current {
        let (key, height) = keys::parse_history(&at).ok_or_else(|| wrong("a changed key is malformed"))?;
        current = history.next().transpose()?;
        if height < first {
            continue;
        }
        let new = match &current {
            Some((next, old)) if keys::parse_history(next).is_some_and(|(next, _)| next == key) => old.to_vec(),
            _ => {
                let latest = local.get(state_column(key), key)?;
                rows += u64::from(latest.is_some());
                latest.unwrap_or_default()
            }
        };
        batch.put(Column::Changes, [&keys::height(height)[..], key].concat(), new);
        if batch.len() == BATCH_ROWS {
            local.write(std::mem::take(&mut batch))?;
        }
    }
    local.write(batch).map(|()| rows)
}
