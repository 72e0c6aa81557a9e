//! The record in an external database that shows whether a ledger is moving into it, is complete, or has moved out.

use std::sync::Arc;

use super::reader::{StoreReader, head, record};
use crate::storage::{Batch, Column, Storage, StorageError, Store};

const KEY: &[u8] = b"own/standing";

/// The stage of a ledger's move into or out of an external database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MoveState {
    /// No move is in progress: the database holds the current ledger and consensus vote log, or is empty.
    Whole,
    /// A ledger is being uploaded from a disk, which still holds the authoritative consensus vote log.
    MovingIn,
    /// The ledger's rows in the external database are being replaced and are not valid. The consensus votes recorded
    /// there remain valid, because no local disk has newer ones.
    Replacing,
    /// The ledger and the consensus vote log have moved to a local disk, so the database is out of date.
    MovedOut,
}

impl MoveState {
    /// Returns whether a database in this state holds a current ledger, or an unfinished first upload of one.
    /// `has_head` says whether it has a latest block.
    pub(super) const fn is_occupied(self, has_head: bool) -> bool {
        match self {
            Self::Whole => has_head,
            Self::MovingIn => true,
            Self::Replacing | Self::MovedOut => false,
        }
    }

    pub(super) fn read(store: &dyn Storage) -> Result<Self, StorageError> {
        let number: u8 = record(store, KEY)?.unwrap_or_default();
        let known = [Self::Whole, Self::MovingIn, Self::Replacing, Self::MovedOut]
            .into_iter()
            .find(|it| *it as u8 == number);
        known.ok_or_else(|| {
            StorageError::Corrupt(format!(
                "the database's record of the ledger's move (own/standing) has the unknown \
            value {number}"
            ))
        })
    }

    /// Returns the batch that records this stage of the ledger's move in the external database.
    pub(super) fn batch(self) -> Batch {
        let mut batch = Batch::default();
        batch.put(Column::Meta, KEY, alloy_rlp::encode(self as u8));
        batch
    }
}

/// Returns whether the external database's contents are current. This is false while a ledger is being uploaded, and
/// after it has moved out.
pub fn is_whole(store: &dyn Storage) -> Result<bool, StorageError> {
    Ok(MoveState::read(store)? == MoveState::Whole)
}

/// Returns whether an external database holds a current ledger, or an unfinished first upload of one from a node's
/// disk.
pub fn is_occupied(store: Arc<dyn Store>) -> Result<bool, StorageError> {
    let reader = StoreReader::new(store);
    Ok(MoveState::read(&reader)?.is_occupied(head(&reader)?.is_some()))
}
