//! The secret salt with which log topics are hashed into keys of the log index (ADR 0096).
//!
//! Disk encryption leaves database keys in the clear, and a topic such as an amount is easy to guess from an unsalted
//! hash. Unencrypted ledgers have a salt too, because their rows may later reach an encrypted disk through a backup or
//! an external database.

use althing_types::{B256, HashFn};

use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::{LedgerError, keys};

#[derive(Clone, Copy)]
pub(super) struct TopicSalt {
    /// A ledger's secret salt, with the hash function that turns log topics into index keys.
    pub(super) salt: [u8; 16],
    hash: HashFn,
}

impl std::fmt::Debug for TopicSalt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TopicSalt")
    }
}

impl TopicSalt {
    /// Creates a salt from the `given` bytes, or from random bytes if there are none.
    pub(super) fn new(given: Option<[u8; 16]>, hash: HashFn) -> Result<Self, getrandom::Error> {
        let mut salt = given.unwrap_or_default();
        if given.is_none() {
            getrandom::fill(&mut salt)?;
        }
        Ok(Self { salt, hash })
    }

    /// Decodes a stored salt. Returns `None` if its length or checksum is wrong.
    pub(super) fn of_row(row: &[u8], hash: HashFn) -> Option<Self> {
        let salt = *row.first_chunk()?;
        Some(Self { salt, hash }).filter(|it| it.row() == row)
    }

    pub(super) fn read(storage: &dyn Storage, hash: HashFn) -> Result<Self, LedgerError> {
        let row = storage.get(Column::Meta, keys::TOPIC_SALT);
        let row = row.during("read the salt of topics")?;
        let salt = row.and_then(|row| Self::of_row(&row, hash));
        salt.ok_or_else(|| LedgerError::corrupt("salt of topics", "it is missing or damaged"))
    }

    pub(super) fn write(&self, batch: &mut Batch) {
        batch.put(Column::Meta, keys::TOPIC_SALT, self.row());
    }

    /// Encodes the salt with a checksum, because a corrupted salt would make log searches silently find nothing.
    fn row(&self) -> Vec<u8> {
        [&self.salt, &(self.hash)(&self.salt)[..4]].concat()
    }

    pub(super) fn fingerprint(&self, topic: &B256) -> [u8; 8] {
        let mut salted = [0; 48];
        let (salt, rest) = salted.split_at_mut(self.salt.len());
        salt.copy_from_slice(&self.salt);
        rest.copy_from_slice(topic.as_slice());
        (self.hash)(&salted).0.first_chunk().copied().unwrap_or_default()
    }
}
