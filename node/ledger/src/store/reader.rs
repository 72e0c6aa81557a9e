//! A read-only `Storage` over an external database, and helpers that read rows from either the database or the local
//! disk.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_rlp::Decodable;
use althing_types::Snapshots;

use super::changes::{Changes, state_column};
use crate::keys;
use crate::records::{self, HeadRecord};
use crate::storage::{Batch, Column, Entries, Entry, Storage, StorageError, Store};

/// The number of rows in the first page of a scan. Later pages grow, because most readers need only one small block's
/// receipts, whereas rebuilding a ledger from the external database reads everything.
const FIRST_PAGE: usize = 32;
const PAGE_MAX: usize = 16_384;

/// A read-only `Storage` over an external database. Its iterators fetch page by page, so they may see later writes,
/// except in the columns of accounts and slots.
#[derive(Clone, Debug)]
pub struct StoreReader(Arc<dyn Store>);

impl StoreReader {
    pub fn new(store: Arc<dyn Store>) -> Self {
        Self(store)
    }

    /// Iterates over the entries at or after `from` whose keys start with `prefix`.
    pub(super) fn entries<'a>(&'a self, column: Column, from: &[u8], prefix: &[u8]) -> Entries<'a> {
        let mut scan = Scan {
            reader: self,
            column,
            prefix: prefix.to_vec(),
            next: Some(from.to_vec()),
            limit: FIRST_PAGE,
            undone_through: None,
            former: BTreeMap::new(),
        };
        let mut page = Vec::new().into_iter();
        Box::new(std::iter::from_fn(move || {
            while page.len() == 0 {
                let from = scan.next.take()?;
                match scan.page(&from) {
                    Ok(entries) => page = entries.into_iter(),
                    Err(error) => return Some(Err(error)),
                }
            }
            page.next().map(Ok)
        }))
    }
}

/// A paged scan of one column of an external database.
///
/// Accounts and slots appear as they were when the scan began. A reader reconstructs an old state by undoing the
/// changes in the state history, and the history that it has already fetched cannot undo later writes.
struct Scan<'a> {
    reader: &'a StoreReader,
    column: Column,
    prefix: Vec<u8>,
    /// The key at which the next page begins; `None` after the last page or an error.
    next: Option<Vec<u8>>,
    limit: usize,
    /// The newest block whose changes the scan undoes, by keeping the replaced values in `former`.
    undone_through: Option<u64>,
    /// The original values of the unread rows that have changed since the scan began. An empty value means that the row
    /// did not exist.
    former: BTreeMap<Box<[u8]>, Box<[u8]>>,
}

impl Scan<'_> {
    fn page(&mut self, from: &[u8]) -> Result<Vec<Entry>, StorageError> {
        let is_state = matches!(self.column, Column::Accounts | Column::Slots);
        if is_state && self.undone_through.is_none() {
            self.note_changes(from)?;
        }
        let mut entries = self.reader.0.scan(self.column, from, &self.prefix, self.limit)?;
        if is_state {
            self.note_changes(from)?;
        }
        self.next = entries.last().map(|(key, _)| after(key));
        self.limit = (self.limit * 8).min(PAGE_MAX);
        let later = self.next.as_deref().map(|next| self.former.split_off(next));
        let former = std::mem::replace(&mut self.former, later.unwrap_or_default());
        if !former.is_empty() {
            entries.retain(|(key, _)| !former.contains_key(key));
            entries.extend(former.into_iter().filter(|(_, value)| !value.is_empty()));
            entries.sort();
        }
        Ok(entries)
    }

    /// Records the values that new blocks have replaced, for the keys at or after `from`.
    fn note_changes(&mut self, from: &[u8]) -> Result<(), StorageError> {
        let newest = head(self.reader)?.map_or(0, |head| head.height);
        for parent in self.undone_through.replace(newest).unwrap_or(newest)..newest {
            let row = required(self.reader, Column::Changes, &keys::height(parent + 1))?;
            for change in Changes::read(parent + 1, &row)?.state {
                let key = &change.key[..];
                if state_column(key) == self.column && key >= from && key.starts_with(&self.prefix) {
                    self.former.entry(key.into()).or_insert_with(|| change.old[..].into());
                }
            }
        }
        Ok(())
    }
}

impl Storage for StoreReader {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.0.get(column, key)?)
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        self.entries(column, from, &[])
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        Ok(self.0.scan(column, from, prefix, 1)?.pop())
    }

    fn write(&self, _: Batch) -> Result<(), StorageError> {
        Err(StorageError::Refused("the database is open only for reading".into()))
    }
}

/// Returns the smallest key that is greater than `key`.
pub(super) fn after(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}

/// Iterates over a local storage's entries at or after `from` whose keys start with `prefix`.
pub(super) fn prefixed<'a>(storage: &'a dyn Storage, column: Column, from: &[u8], prefix: &'a [u8]) -> Entries<'a> {
    let entries = storage.iterate(column, from.max(prefix));
    Box::new(entries.take_while(move |entry| !matches!(entry, Ok((key, _)) if !key.starts_with(prefix))))
}

/// Reads and decodes an RLP record of `Column::Meta`. Returns `None` if it does not exist.
pub(super) fn record<T: Decodable>(storage: &dyn Storage, key: &[u8]) -> Result<Option<T>, StorageError> {
    let what = || format!("record {}", String::from_utf8_lossy(key));
    let stored = storage.get(Column::Meta, key)?;
    Ok(stored.map(|bytes| records::decode(what, &bytes)).transpose()?)
}

/// Reads the record of the newest block. Returns `None` if block 0 has not been written yet.
pub(super) fn head(storage: &dyn Storage) -> Result<Option<HeadRecord>, StorageError> {
    record(storage, keys::HEAD)
}

/// Reads the schedule of snapshots that applies at block `height`. `initial` is that of the genesis.
pub(super) fn snapshots_at(storage: &dyn Storage, height: u64, initial: Snapshots) -> Result<Snapshots, StorageError> {
    let header = required(storage, Column::Headers, &keys::height(height))?;
    let section = records::StoredHeader::read(height, &header)?.section;
    Ok(section.snapshot_schedule.unwrap_or(initial))
}

/// Reads a row, and fails with `Corrupt` if it does not exist.
pub(super) fn required(storage: &dyn Storage, column: Column, key: &[u8]) -> Result<Vec<u8>, StorageError> {
    storage.get(column, key)?.ok_or_else(|| missing(column, key))
}

pub(super) fn missing(column: Column, key: &[u8]) -> StorageError {
    let key = alloy_primitives::hex::encode_prefixed(key);
    StorageError::Corrupt(format!("row {key} of {} is missing", column.name()))
}

/// Returns the height of the block to which a row belongs, or `None` for rows such as the latest state, which belong to
/// no single block.
pub(crate) fn height_of(column: Column, key: &[u8], value: &[u8]) -> Option<u64> {
    match column {
        Column::Headers | Column::Bodies | Column::Receipts | Column::Certificates | Column::Changes => {
            keys::leading_height(key)
        }
        Column::Transactions | Column::BlockHashes => keys::leading_height(value),
        Column::History => keys::parse_history(key).map(|(_, height)| height),
        Column::Meta => keys::indexed_height(key),
        Column::Accounts | Column::Slots | Column::Code | Column::Trie | Column::Votes => None,
        Column::References | Column::Obsolete => None,
    }
}
