//! Finds the contract code, byte values and trie nodes that only old states need, so that they can be deleted (ADR 0131).
//!
//! These rows are stored under their hash, so a later block may need an obsolete one again. Each block lists the rows that
//! it makes obsolete. A listed row is deleted when no state before that block is kept, unless it has been in use since.

use std::collections::BTreeMap;
use std::ops::Range;

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::{B256, Bytes};

use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::{LedgerError, keys, records};

/// The maximum number of keys in one row of [`Column::Obsolete`]. It also bounds the time for which a deletion delays a commit.
const KEYS_MAX: usize = 1_024;

/// A row of [`Column::References`].
#[derive(Default, RlpEncodable, RlpDecodable)]
struct References {
    /// The number of accounts and slots of the latest state that refer to the value.
    count: u64,
    /// The height of the last block that has changed `count`.
    changed: u64,
}

impl References {
    fn read(storage: &dyn Storage, hash: &[u8]) -> Result<Option<Self>, LedgerError> {
        let row = storage.get(Column::References, hash);
        let row = row.during("read the references to code or a table row")?;
        let what = || {
            format!(
                "count of references to {}",
                alloy_primitives::hex::encode_prefixed(hash)
            )
        };
        row.map(|row| records::decode(what, &row)).transpose()
    }
}

/// A row of [`Column::Obsolete`].
#[derive(Default, RlpEncodable, RlpDecodable)]
struct ObsoleteKeys {
    values: Vec<B256>,
    nodes: Vec<Bytes>,
}

/// Adds the new counts of references to `batch`, for the `changes` of the block at `height`. Returns the hashes that have no
/// reference left.
pub(crate) fn count_references(
    storage: &dyn Storage,
    height: u64,
    changes: BTreeMap<B256, i64>,
    batch: &mut Batch,
) -> Result<Vec<B256>, LedgerError> {
    let mut released = Vec::new();
    for (hash, change) in changes {
        let before = References::read(storage, hash.as_slice())?.unwrap_or_default();
        let too_low = || LedgerError::corrupt(format!("count of references to {hash}"), "it is too low");
        let count = before.count.checked_add_signed(change).ok_or_else(too_low)?;
        let after = References { count, changed: height };
        batch.put(Column::References, hash.as_slice(), alloy_rlp::encode(after));
        released.extend((count == 0).then_some(hash));
    }
    Ok(released)
}

/// Adds the lists of the values and trie nodes that the block at `height` makes obsolete to `batch`.
pub(super) fn record(height: u64, values: &[B256], nodes: &[Vec<u8>], batch: &mut Batch) {
    let of_values = values.chunks(KEYS_MAX).map(|values| ObsoleteKeys {
        values: values.to_vec(),
        nodes: Vec::new(),
    });
    let of_nodes = nodes.chunks(KEYS_MAX).map(|nodes| ObsoleteKeys {
        values: Vec::new(),
        nodes: nodes.iter().cloned().map(Bytes::from).collect(),
    });
    for (number, list) in (0..).zip(of_values.chain(of_nodes)) {
        batch.put(
            Column::Obsolete,
            keys::position(height, number),
            alloy_rlp::encode(list),
        );
    }
}

/// Returns whether it is known that no state after the block at `height`, or after a later one, has the value with this hash.
pub(crate) fn is_unused_from(storage: &dyn Storage, hash: &B256, height: u64) -> Result<bool, LedgerError> {
    let references = References::read(storage, hash.as_slice())?;
    Ok(references.is_some_and(|it| it.count == 0 && it.changed <= height))
}

/// Returns the deletions of the next rows that the blocks in `heights` have made obsolete, and advances the range. The batch is
/// empty when none is left.
///
/// No block may be written to `storage` between this call and the write of the batch, because it might use one of these rows.
pub(crate) fn next_deletions(storage: &dyn Storage, heights: &mut Range<u64>) -> Result<Batch, LedgerError> {
    let mut batch = Batch::default();
    let mut examined = 0;
    for entry in storage.iterate(Column::Obsolete, &keys::height(heights.start)) {
        let (key, row) = entry.during("look for obsolete rows")?;
        let Some(height) = keys::leading_height(&key).filter(|height| *height < heights.end) else {
            break;
        };
        if examined >= KEYS_MAX {
            heights.start = height;
            return Ok(batch);
        }
        let list: ObsoleteKeys = records::decode(|| format!("list of obsolete rows of block {height}"), &row)?;
        examined += list.values.len() + list.nodes.len();
        for hash in &list.values {
            if is_unused_from(storage, hash, height)? {
                batch.delete(Column::Code, hash.as_slice());
                batch.delete(Column::References, hash.as_slice());
            }
        }
        for node in list.nodes {
            if let Some(row) = storage.get(Column::Trie, &node).during("read a trie node")?
                && records::decode_trie_node(&row)?.0 < height
            {
                batch.delete(Column::Trie, node);
            }
        }
        batch.delete(Column::Obsolete, key);
    }
    heights.start = heights.start.max(heights.end);
    Ok(batch)
}
