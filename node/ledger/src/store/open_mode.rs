//! Decides how to bring a group's local disk and its external database into agreement, once
//! [`GroupConfig::ledger_source`] has chosen where the ledger comes from. This module performs no I/O.

use althing_types::config::{Available, GroupConfig, LedgerSource};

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
pub(super) struct OpenState {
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

impl OpenState {
    /// Returns whether the local disk shows that the external database has lost writes, as after a restore from a
    /// backup.
    pub(super) fn is_restored(&self) -> bool {
        self.binding.is_bound
            && (self.binding.has_lost_votes
                || self.lineage == Lineage::Older
                || (self.local > self.stored && !self.binding.needs_upload))
    }

    /// Returns the action that gives both the disk and the database the ledger of the chosen source. Fails if that
    /// could lose blocks or votes, or if another process owns the database.
    pub(super) fn mode(&self, config: &GroupConfig) -> Result<OpenMode, StorageError> {
        if self.binding.is_bound && (self.binding.is_fenced || self.lineage == Lineage::Other) {
            return Err(fenced());
        }
        let available = Available {
            on_disk: self.local.is_some(),
            in_database: self.effective_move_state().is_occupied(self.stored.is_some()),
            // A backup is restored to the disk before the database is claimed.
            in_backups: false,
        };
        match config.ledger_source(available) {
            Ok(LedgerSource::Disk) if self.binding.is_bound => self.mode_for_copy(),
            Ok(LedgerSource::Disk) => self.mode_for_standalone_disk(),
            Ok(LedgerSource::Database) if self.is_database_complete() => Ok(OpenMode::TakeOver),
            Ok(LedgerSource::Database) => refuse(
                "the ledger has not finished moving into this database; start the node on the disk that it moves from. If that is lost, \
                 connect an empty database: the node fetches the ledger from its peers and abstains until it is safe",
            ),
            Ok(LedgerSource::Backup | LedgerSource::Snapshot | LedgerSource::Genesis) => self.mode_without_ledger(),
            Err(conflict) => refuse(&conflict.to_string()),
        }
    }

    /// Returns the database's move state, ignoring a move out that was interrupted between marking the database and
    /// unbinding the disk. No vote can have been cast since then.
    fn effective_move_state(&self) -> MoveState {
        let is_still_bound = self.binding.is_bound && self.lineage == Lineage::Own && !self.binding.needs_upload;
        match self.move_state {
            MoveState::MovedOut if is_still_bound => MoveState::Whole,
            move_state => move_state,
        }
    }

    fn is_database_complete(&self) -> bool {
        self.effective_move_state() == MoveState::Whole && self.stored.is_some()
    }

    /// Chooses the action if neither the disk nor the database has a current ledger.
    fn mode_without_ledger(&self) -> Result<OpenMode, StorageError> {
        let has_moved_out = self.effective_move_state() == MoveState::MovedOut;
        // A database without a ledger may still have the only vote log, which must move out too.
        if self.is_leaving && !self.binding.is_bound && (has_moved_out || !self.has_votes) {
            Ok(OpenMode::Apart)
        } else if has_moved_out {
            refuse(
                "the ledger has moved out of this database, which is out of date; start the node on the disk that it moved to. If that \
                 is lost, connect an empty database: the node fetches the ledger from its peers and abstains until it is safe",
            )
        } else {
            Ok(OpenMode::New)
        }
    }

    /// Chooses the action for a disk whose ledger is not a copy of any database.
    fn mode_for_standalone_disk(&self) -> Result<OpenMode, StorageError> {
        let may_replace = match self.move_state {
            MoveState::Whole => self.stored.is_none(),
            MoveState::MovingIn => self.lineage == Lineage::Own,
            MoveState::Replacing => true,
            MoveState::MovedOut => self.local >= self.stored,
        };
        if may_replace {
            Ok(OpenMode::Upload)
        } else {
            refuse(
                "this folder and the database each hold a ledger of this node, and one is out of date; to continue with the database's \
                 ledger, move the group's data folder away; to continue with the folder's ledger, connect an empty database",
            )
        }
    }

    /// Chooses the action for a disk that is the local copy of a database.
    fn mode_for_copy(&self) -> Result<OpenMode, StorageError> {
        if self.binding.needs_upload {
            Ok(OpenMode::Upload)
        } else if self.is_database_complete() {
            Ok(OpenMode::Resume)
        } else if self.binding.floor > 0 {
            // This disk has dropped old blocks, which an upload would lose.
            refuse(
                "the database does not hold this node's ledger, and this folder is a copy without the old blocks; connect the former \
                 database again, or restore it and raise [storage] restored. To change the database, move to type=rocksdb first. If it is \
                 lost for good, connect an empty database and move this folder away: the node fetches the ledger from its peers and \
                 abstains until it is safe",
            )
        } else if self.restored > self.binding.restored {
            Ok(OpenMode::Upload)
        } else {
            refuse(
                "the database does not hold this node's ledger, and this folder is a copy without the vote log; connect the former database \
                 again. To change the database, move to type=rocksdb first. If it is lost for good, raise [storage] restored: the node \
                 fills this database from the folder and abstains until it is safe",
            )
        }
    }
}

fn refuse(why: &str) -> Result<OpenMode, StorageError> {
    Err(StorageError::Refused(why.to_owned()))
}
