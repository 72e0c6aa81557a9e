//! The store's record of whether it holds its node's ledger.

use std::sync::Arc;

use super::reader::{StoreReader, head, record};
use crate::storage::{Batch, Column, Storage, StorageError, Store};

const KEY: &[u8] = b"own/standing";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MoveState {
    /// The store holds the ledger and the vote log, if it holds anything.
    Whole,
    /// A disk uploads its ledger, and still has the vote log.
    MovingIn,
    /// The rows of the ledger are being replaced, and count for nothing. No disk has a newer vote log.
    Replacing,
    /// The ledger and the vote log have gone on on a disk.
    MovedOut,
}

impl MoveState {
    pub(super) fn read(store: &dyn Storage) -> Result<Self, StorageError> {
        let number: u8 = record(store, KEY)?.unwrap_or_default();
        let known = [Self::Whole, Self::MovingIn, Self::Replacing, Self::MovedOut]
            .into_iter()
            .find(|it| *it as u8 == number);
        known.ok_or_else(|| StorageError::Corrupt(format!("the record own/standing of the store is {number}")))
    }

    /// Returns the batch that writes this record.
    pub(super) fn batch(self) -> Batch {
        let mut batch = Batch::default();
        batch.put(Column::Meta, KEY, alloy_rlp::encode(self as u8));
        batch
    }
}

/// Returns false while a ledger is uploaded into this store, and after it has moved out.
pub fn is_whole(store: &dyn Storage) -> Result<bool, StorageError> {
    Ok(MoveState::read(store)? == MoveState::Whole)
}

/// Returns whether a store has a ledger, or waits for the disk that has begun to upload one.
pub fn is_occupied(store: Arc<dyn Store>) -> Result<bool, StorageError> {
    let reader = StoreReader::new(store);
    Ok(match MoveState::read(&reader)? {
        MoveState::Whole => head(&reader)?.is_some(),
        MoveState::MovingIn => true,
        MoveState::Replacing | MoveState::MovedOut => false,
    })
}
