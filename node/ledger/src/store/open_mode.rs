//! Decides how to open a group, from the contents of its local disk and its external database. This module performs no
//! I/O.

use super::disk::Binding;
use super::link::{Lineage, fenced};
use super::move_state::MoveState;
use crate::storage::StorageError;

/// The action that reconciles the local disk and the external database when a group opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OpenMode {
    /// The group runs on its local disk and does not use the external database.
    Apart,
    /// Neither the disk nor the external database has a ledger, so a new one is created.
    New,
    /// Only the external database has a ledger, so the local copy is built from it.
    TakeOver,
    /// Both the disk and the external database have the ledger, and whichever is behind catches up.
    Resume,
    /// The disk's ledger is uploaded, replacing any ledger in the external database.
    Upload,
}

/// The observed state of the disk and the external database, from which the `OpenMode` is chosen.
#[derive(Debug)]
pub(super) struct Facts {
    pub(super) binding: Binding,
    pub(super) lineage: Lineage,
    /// The height of the ledger on the local disk, or `None` if it has none. `stored` is the height in the external
    /// database.
    pub(super) local: Option<u64>,
    pub(super) stored: Option<u64>,
    pub(super) move_state: MoveState,
    /// Whether the external database has a consensus vote log, even an empty one.
    pub(super) has_votes: bool,
    /// Whether the ledger is to move out of the external database, because `[storage] type` is RocksDB.
    pub(super) is_leaving: bool,
    /// The setting `[storage] restored`, which an administrator raises after restoring the database from a backup.
    pub(super) restored: u64,
}

impl Facts {
    /// Returns whether the local disk shows that the external database has lost writes, as after a restore from a
    /// backup.
    pub(super) fn is_restored(&self) -> bool {
        self.binding.is_bound
            && (self.binding.has_lost_votes
                || self.lineage == Lineage::Older
                || (self.local > self.stored && !self.binding.needs_upload))
    }

    pub(super) fn mode(&self) -> Result<OpenMode, StorageError> {
        let binding = &self.binding;
        if binding.is_bound && (binding.is_fenced || self.lineage == Lineage::Other) {
            return Err(fenced());
        }
        let refuse = |why: &str| Err(StorageError::Refused(why.to_owned()));
        let is_own = self.lineage == Lineage::Own;
        let move_state = match self.move_state {
            // A move out was interrupted between marking the database and unbinding the disk, so no vote has been cast
            // since.
            MoveState::MovedOut if binding.is_bound && is_own && !binding.needs_upload => MoveState::Whole,
            move_state => move_state,
        };
        let is_whole = move_state == MoveState::Whole && self.stored.is_some();
        // A store without a ledger may still have the only vote log, which must move out too.
        let has_nothing = move_state == MoveState::MovedOut || (move_state != MoveState::MovingIn && !self.has_votes);
        match self.local {
            None if is_whole => Ok(OpenMode::TakeOver),
            None if self.is_leaving && !binding.is_bound && has_nothing => Ok(OpenMode::Apart),
            None if matches!(move_state, MoveState::Whole | MoveState::Replacing) => Ok(OpenMode::New),
            None if move_state == MoveState::MovedOut => refuse(
                "the ledger has moved out of this database, which is out of date; start the node on the disk that it moved to. If that \
                 is lost, connect an empty database: the node fetches the ledger from its peers and abstains until it is safe",
            ),
            None => refuse(
                "the ledger has not finished moving into this database; start the node on the disk that it moves from. If that is lost, \
                 connect an empty database: the node fetches the ledger from its peers and abstains until it is safe",
            ),
            Some(_) if !binding.is_bound => {
                let may_replace = match move_state {
                    MoveState::Whole => !is_whole,
                    MoveState::MovingIn => is_own,
                    MoveState::Replacing => true,
                    MoveState::MovedOut => self.local >= self.stored,
                };
                if may_replace {
                    return Ok(OpenMode::Upload);
                }
                refuse(
                    "this folder and the database each hold a ledger of this node, and one is out of date; to continue with the database's, \
                     move the group's data folder away; to continue with the folder's, connect an empty database",
                )
            }
            Some(_) if binding.needs_upload => Ok(OpenMode::Upload),
            Some(_) if is_whole => Ok(OpenMode::Resume),
            // This disk has dropped old blocks, which an upload would lose.
            Some(_) if binding.floor > 0 => refuse(
                "the database does not hold this node's ledger, and this folder is a copy without the old blocks; connect the former \
                 database again, or restore it and raise [storage] restored. To change the database, move to type=rocksdb first. If it is \
                 lost for good, connect an empty database and move this folder away: the node fetches the ledger from its peers and \
                 abstains until it is safe",
            ),
            Some(_) if self.restored > binding.restored => Ok(OpenMode::Upload),
            Some(_) => refuse(
                "the database does not hold this node's ledger, and this folder is a copy without the vote log; connect the former database \
                 again. To change the database, move to type=rocksdb first. If it is lost for good, raise [storage] restored: the node \
                 fills this database from the folder and abstains until it is safe",
            ),
        }
    }
}
