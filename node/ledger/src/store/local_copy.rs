//! The `Storage` of a group that uses an external database. Writes go to the database and then to the local disk. Reads
//! use the database only for old blocks that the disk has dropped.

use std::sync::Arc;

use parking_lot::Mutex;

use super::changes::{Changes, writes_record};
use super::link::{Claim, Link};
use super::proven;
use super::reader::{height_of, required};
use crate::keys;
use crate::records::StoredHeader;
use crate::storage::{Batch, Column, Entries, Entry, Storage, StorageError};

/// A storage that writes through to an external database and serves recent data from the local disk.
#[derive(Debug)]
pub(super) struct LocalCopy {
    pub(super) link: Arc<Link>,
    /// The right to write blocks. The lock is held until both the external database and the disk have a block.
    pub(super) blocks: Mutex<Blocks>,
}

/// Whether blocks can currently be written to the external database.
#[derive(Debug)]
pub(super) enum Blocks {
    Claimed(Claim),
    /// A write to the local disk failed. The external database may be one block ahead until the group is reopened.
    Failed(StorageError),
    /// The local disk is catching up with the external database, so writes go only to the disk.
    Joining,
}

impl Blocks {
    pub(super) fn claim(&mut self) -> Result<&mut Claim, StorageError> {
        match self {
            Self::Claimed(claim) => Ok(claim),
            Self::Failed(error) => Err(error.clone()),
            Self::Joining => Err(StorageError::Refused("the group has not started".into())),
        }
    }
}

impl LocalCopy {
    pub(super) fn local(&self) -> &dyn Storage {
        &*self.link.disk.storage
    }

    /// Runs `read` on the external database. Fails immediately if the database is known to be unavailable, so that
    /// readers do not wait for a timeout.
    fn ask<T>(&self, read: impl FnOnce(&dyn Storage) -> Result<T, StorageError>) -> Result<T, StorageError> {
        let monitor = &self.link.monitor;
        let answer = match monitor.silence() {
            Some(error) => Err(error),
            None => read(&self.link.reader).inspect_err(|_| monitor.read_failed()),
        };
        answer.map_err(unreadable)
    }

    fn header(&self, height: u64) -> Result<StoredHeader, StorageError> {
        let row = required(self, Column::Headers, &keys::height(height))?;
        Ok(StoredHeader::read(height, &row)?.verify(self.link.suite.hash_fn())?)
    }

    /// Reads a row from the external database. A block body is verified against its header, and code or a trie node
    /// against its hash.
    fn stored_row(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        let found = self.link.reader.get(column, key)?;
        if let (Column::Bodies, Some(row), Some(height)) = (column, &found, keys::leading_height(key)) {
            proven::body(&*self.link.suite, &self.header(height)?, row)?;
        }
        if let (Column::Code | Column::Trie, Some(row)) = (column, &found)
            && !proven::has_its_hash(&*self.link.suite, column, key, row)
        {
            let key = alloy_primitives::hex::encode_prefixed(key);
            let why = format!("row {key} of {} does not have that hash", column.name());
            return Err(StorageError::Corrupt(why));
        }
        Ok(found)
    }

    /// Reads a block's receipts from the external database, and verifies them against its header.
    fn stored_receipts(&self, height: u64) -> Result<Vec<Entry>, StorageError> {
        let reader = &self.link.reader;
        let key = keys::height(height);
        let header = self.header(height)?;
        let body = required(reader, Column::Bodies, &key)?;
        let mut rows = reader.entries(Column::Receipts, &key, &key);
        proven::receipts(&*self.link.suite, &header, &body, &mut rows)
    }

    fn is_dropped(&self, height: Option<u64>) -> bool {
        height.is_some_and(|height| height < self.link.disk.floor())
    }
}

/// Converts a failed database read into an error that is safe to show to any client, without the database's address or
/// user.
fn unreadable(error: StorageError) -> StorageError {
    tracing::debug!("the database cannot be read: {error}");
    if let StorageError::Corrupt(why) = error {
        return StorageError::Unavailable(format!(
            "this node's database is damaged: {why}; ask another node. Its administrator finds the rows with `althing store verify`"
        ));
    }
    StorageError::Unavailable(
        "old blocks are in this node's database, which cannot be read now; try again, or ask another node".into(),
    )
}

impl Storage for LocalCopy {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        let found = self.local().get(column, key)?;
        // A row that is looked up by hash may belong to any block, so assume height 0.
        let height = match column {
            Column::Code | Column::Trie => Some(0),
            _ => height_of(column, key, &keys::height(0)),
        };
        if found.is_none() && self.is_dropped(height) {
            return self.ask(|_| self.stored_row(column, key));
        }
        Ok(found)
    }

    fn get_local(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.local().get(column, key)
    }

    /// Iterates over the local disk, or over the external database if `from` belongs to an old block that the disk no
    /// longer has.
    ///
    /// The state history is always read locally, because the part needed for hashing the state is never dropped.
    /// Receipts from the database end with their block, which is verified as a whole.
    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        let height = if column == Column::History {
            None
        } else {
            height_of(column, from, &[])
        };
        if !self.is_dropped(height) {
            let entries = self.local().iterate(column, from);
            if !self.is_dropped(height) {
                return entries;
            }
        }
        if let (Column::Receipts, Some(height)) = (column, height) {
            return match self.ask(|_| self.stored_receipts(height)) {
                Ok(mut rows) => {
                    rows.retain(|(key, _)| key[..] >= *from);
                    Box::new(rows.into_iter().map(Ok))
                }
                Err(error) => Box::new(std::iter::once(Err(error))),
            };
        }
        match self.ask(|_| Ok(())) {
            Ok(()) => Box::new(
                self.link
                    .reader
                    .iterate(column, from)
                    .map(|entry| entry.map_err(unreadable)),
            ),
            Err(error) => Box::new(std::iter::once(Err(error))),
        }
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        let found = self.local().seek(column, from, prefix)?;
        // The lowest height that the seek has passed over. In the index of accounts, heights descend.
        let lowest = match &found {
            _ if column != Column::Meta || !from.starts_with(keys::ACCOUNT_INDEX) => height_of(column, from, &[]),
            Some((key, _)) => keys::indexed_height(key),
            None => Some(0),
        };
        if self.is_dropped(lowest) {
            return self.ask(|store| store.seek(column, from, prefix));
        }
        Ok(found)
    }

    fn write(&self, mut batch: Batch) -> Result<(), StorageError> {
        let mut blocks = self.blocks.lock();
        Changes::add_to(&mut batch);
        if matches!(*blocks, Blocks::Joining) {
            return self.local().write(batch);
        }
        let local_rows = batch.extract(|it| it.column.is_local());
        blocks.claim()?.write(&batch)?;
        batch.append(local_rows);
        if writes_record(&batch, keys::OLDEST) {
            // This batch backfills blocks from before a snapshot, which the local disk does not keep.
            batch.retain(|it| it.key == keys::OLDEST);
        }
        let written = self.local().write(batch);
        written.inspect_err(|error| *blocks = Blocks::Failed(error.clone()))
    }
}
