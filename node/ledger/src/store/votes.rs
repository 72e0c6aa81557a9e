//! The vote log of a running group, which is kept in a local file or in an external database.
//!
//! In a database, each record is a numbered row. A summary row counts them, so that a missing row is detected.
//!
//! ```text
//! row:     number u64 → CRC-32C of key and rest ‖ height u64 ‖ payload
//! summary: 2^64 - 1   → CRC-32C of key and rest ‖ rows u64 ‖ `restored` u64       (big-endian)
//! ```

use std::sync::Arc;

use parking_lot::Mutex;

use super::link::Claim;
use crate::storage::{Batch, Column, Owner, Storage, StorageError};
use crate::vote_log::{RECORD_BYTES_MAX, Record, VoteLog, VoteLogError};

const SUMMARY: u64 = u64::MAX;

/// A shared handle to a group's consensus vote log, which is either a [`VoteLog`] file or in an external database.
#[derive(Clone, Debug)]
pub struct Votes(Arc<Mutex<Location>>);

#[derive(Debug)]
enum Location {
    File(VoteLog),
    Store(StoredVotes),
}

/// A consensus vote log in an external database. Changes are buffered until the next sync.
#[derive(Debug)]
pub(super) struct StoredVotes {
    claim: Claim,
    /// The vote records that are still needed, each with its row number.
    live: Vec<(u64, Record)>,
    next: u64,
    restored: u64,
    unsynced: Batch,
}

fn put(batch: &mut Batch, number: u64, first: u64, rest: &[u8]) {
    let key = number.to_be_bytes();
    let body = [&first.to_be_bytes(), rest].concat();
    let checksum = crc32c::crc32c_append(crc32c::crc32c(&key), &body);
    batch.put(Column::Votes, key, [&checksum.to_be_bytes(), body.as_slice()].concat());
}

/// Decodes a row written by [`put`] into its number, its first integer (a height or a row count) and the remaining
/// bytes. Returns `None` if the row is damaged.
fn read<'a>(key: &[u8], value: &'a [u8]) -> Option<(u64, u64, &'a [u8])> {
    let (checksum, body) = value.split_first_chunk()?;
    let (first, rest) = body.split_first_chunk()?;
    let number = u64::from_be_bytes(key.try_into().ok()?);
    let is_intact = crc32c::crc32c_append(crc32c::crc32c(key), body) == u32::from_be_bytes(*checksum);
    is_intact.then_some((number, u64::from_be_bytes(*first), rest))
}

/// Returns whether a row of [`Column::Votes`] matches its checksum.
pub fn is_intact_vote(key: &[u8], value: &[u8]) -> bool {
    read(key, value).is_some()
}

/// The consensus vote log as read from an external database, before it is checked for completeness.
#[derive(Debug, Default)]
pub(super) struct FoundVotes {
    keys: Vec<Box<[u8]>>,
    records: Vec<(u64, Record)>,
    /// The number of vote records that the external database should hold, according to a separate summary row. `None`
    /// if that row is missing or damaged.
    count: Option<u64>,
    /// The highest value of `[storage] restored` that the external database has recorded. An administrator raises that
    /// setting after restoring the database from a backup.
    pub(super) restored: Option<u64>,
}

impl FoundVotes {
    pub(super) fn read(store: &dyn Storage) -> Result<Self, StorageError> {
        let mut found = Self::default();
        for entry in store.iterate(Column::Votes, &[]) {
            let (key, value) = entry?;
            match read(&key, &value) {
                Some((SUMMARY, count, restored)) => {
                    found.count = Some(count);
                    found.restored = restored.try_into().ok().map(u64::from_be_bytes);
                }
                Some((number, height, payload)) => {
                    let payload = payload.to_vec();
                    found.records.push((number, Record { height, payload }));
                }
                None => {}
            }
            found.keys.push(key);
        }
        Ok(found)
    }

    /// Returns whether all stored vote records are intact, and their number matches the separately stored count.
    pub(super) fn is_complete(&self) -> bool {
        let rows = self.records.len();
        self.count == Some(rows as u64) && self.keys.len() == rows + 1
    }

    /// Opens the consensus vote log for appending, keeping its records. Fails if a row is damaged or missing.
    pub(super) fn resume(self, claim: Claim) -> Result<StoredVotes, StorageError> {
        if !self.is_complete() {
            return Err(StorageError::Corrupt(
                "a row of the vote log in the database is changed or missing; raise [storage] restored: the node then abstains until it is safe".into(),
            ));
        }
        Ok(StoredVotes {
            claim,
            next: self.records.last().map_or(0, |(number, _)| number + 1),
            live: self.records,
            restored: self.restored.unwrap_or(0),
            unsynced: Batch::default(),
        })
    }

    /// Replaces all consensus votes stored in the external database with `records`, in one transaction.
    pub(super) fn replace(
        self,
        claim: Claim,
        records: Vec<Record>,
        restored: u64,
    ) -> Result<StoredVotes, StorageError> {
        let mut votes = StoredVotes {
            claim,
            live: Vec::new(),
            next: 0,
            restored: restored.max(self.restored.unwrap_or(0)),
            unsynced: Batch::default(),
        };
        for key in self.keys {
            votes.unsynced.delete(Column::Votes, key);
        }
        records.into_iter().for_each(|record| votes.push(record));
        votes.sync()?;
        Ok(votes)
    }

    pub(super) fn has_records(&self) -> bool {
        !self.records.is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }
}

impl StoredVotes {
    pub(super) fn records(&self) -> Vec<Record> {
        self.live.iter().map(|(_, record)| record.clone()).collect()
    }

    fn push(&mut self, record: Record) {
        put(&mut self.unsynced, self.next, record.height, &record.payload);
        self.live.push((self.next, record));
        self.next += 1;
    }

    fn append(&mut self, height: u64, payload: &[u8]) -> Result<(), VoteLogError> {
        if payload.len() > RECORD_BYTES_MAX {
            return Err(VoteLogError::TooLong { found: payload.len() });
        }
        let payload = payload.to_vec();
        self.push(Record { height, payload });
        Ok(())
    }

    /// Removes the records whose heights satisfy `is_obsolete`. Their rows are deleted with the next sync, which saves
    /// a transaction.
    fn forget(&mut self, is_obsolete: impl Fn(u64) -> bool) {
        for (number, _) in self.live.extract_if(.., |(_, record)| is_obsolete(record.height)) {
            self.unsynced.delete(Column::Votes, number.to_be_bytes());
        }
    }

    fn sync(&mut self) -> Result<(), StorageError> {
        let mut batch = std::mem::take(&mut self.unsynced);
        put(
            &mut batch,
            SUMMARY,
            self.live.len() as u64,
            &self.restored.to_be_bytes(),
        );
        self.claim.write(&batch)
    }
}

impl From<VoteLog> for Votes {
    fn from(log: VoteLog) -> Self {
        Self(Arc::new(Location::File(log).into()))
    }
}

impl Votes {
    pub(super) fn in_store(votes: StoredVotes) -> Self {
        Self(Arc::new(Location::Store(votes).into()))
    }

    /// Appends a record for `height`, which is durable after the next `sync`. Fails if the payload is too large or the
    /// write fails.
    pub fn append(&self, height: u64, payload: &[u8]) -> Result<(), VoteLogError> {
        match &mut *self.0.lock() {
            Location::File(log) => log.append(height, payload),
            Location::Store(votes) => votes.append(height, payload),
        }
    }

    /// Appends a record that makes all earlier records for `height` obsolete.
    pub fn supersede(&self, height: u64, payload: &[u8]) -> Result<(), VoteLogError> {
        match &mut *self.0.lock() {
            Location::File(log) => log.supersede(height, payload),
            Location::Store(votes) => {
                votes.forget(|of| of == height);
                votes.append(height, payload)
            }
        }
    }

    /// Marks the records below `height` as obsolete. They may be deleted only later.
    pub fn reset_below(&self, height: u64) -> Result<(), VoteLogError> {
        match &mut *self.0.lock() {
            Location::File(log) => log.reset_below(height),
            Location::Store(votes) => {
                votes.forget(|of| of < height);
                Ok(())
            }
        }
    }

    /// Makes all appended records durable. Fails if the write fails, or if another process has taken over the external
    /// database.
    pub fn sync(&self) -> Result<(), VoteLogError> {
        match &mut *self.0.lock() {
            Location::File(log) => log.sync(),
            Location::Store(votes) => Ok(votes.sync()?),
        }
    }

    /// Returns whether the log is a local file, as opposed to rows in an external database.
    pub fn is_file(&self) -> bool {
        matches!(*self.0.lock(), Location::File(_))
    }

    /// Returns the fencing token of the last write to the external database, or `None` if the log is a file.
    pub(super) fn owner(&self) -> Option<Owner> {
        match &*self.0.lock() {
            Location::File(_) => None,
            Location::Store(votes) => Some(votes.claim.owner().clone()),
        }
    }
}

pub(super) fn file_error(error: impl ToString) -> StorageError {
    StorageError::Engine(error.to_string())
}
