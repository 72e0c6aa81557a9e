//! The last phase of opening an external database: this process has exclusive write access, but the group has not
//! started yet.

use std::sync::Arc;

use althing_types::store::StoreState;

use super::disk::Binding;
use super::link::{Claim, Link};
use super::local_copy::{Blocks, LocalCopy};
use super::maintenance::PendingMaintenance;
use super::move_state::MoveState;
use super::open::Opening;
use super::reader::head;
use super::votes::{StoredVotes, Votes, file_error};
use crate::storage::{Batches, Column, Engine, Storage, StorageError};
use crate::vote_log::Record;
use crate::{Ledger, OpenError, VoteLog, format, keys};

/// An external database that only this process can write to, and that has every block of the local disk.
///
/// If the disk [is behind](Self::is_disk_behind), the caller verifies and executes the blocks of [`Self::stored`] on
/// [`Self::disk`], and calls [`Self::adopt`]. Then it calls [`Self::run`]. To move out of the database, it builds
/// another ledger instead, and calls [`Self::release`].
pub struct Claimed<'a> {
    pub(super) opening: &'a Opening<'a>,
    pub(super) link: Arc<Link>,
    pub(super) votes: StoredVotes,
    pub(super) blocks: Claim,
    pub(super) is_disk_behind: bool,
}

/// Everything that a group needs to run on an external database and its local copy.
#[derive(Debug)]
pub struct OpenedCopy {
    /// The storage to pass to [`Ledger::open_storage`]. It writes to both the external database and the local disk.
    pub storage: Arc<dyn Storage>,
    pub votes: Votes,
    /// The consensus vote log's records, in the order they were appended.
    pub records: Vec<Record>,
    pub maintenance: PendingMaintenance,
}

impl Claimed<'_> {
    /// Returns whether the external database has blocks that the local disk lacks. This happens if the disk is empty,
    /// or if the node crashed after writing a block to the database but before writing it to the disk.
    pub const fn is_disk_behind(&self) -> bool {
        self.is_disk_behind
    }

    /// Opens the external database's ledger for reading. Nothing in it is verified. Returns `None` if the database has
    /// no ledger.
    pub fn stored(&self) -> Result<Option<Ledger>, StorageError> {
        let Opening {
            genesis, node, suite, ..
        } = self.opening;
        let open = |_| Ledger::open_reader(Arc::new(self.link.reader.clone()), genesis, *node, Arc::clone(suite));
        head(&self.link.reader)?
            .map(open)
            .transpose()
            .map_err(|error| match error {
                OpenError::Storage { source, .. } => source,
                OpenError::Damaged { source, .. } => source.into(),
                other => StorageError::Corrupt(other.to_string()),
            })
    }

    /// Returns the storage of the ledger's copy on the local disk. Its writes do not reach the external database.
    pub fn disk(&self) -> Arc<dyn Storage> {
        Arc::new(LocalCopy {
            link: Arc::clone(&self.link),
            blocks: Blocks::Joining.into(),
        })
    }

    /// Records the ledger that was rebuilt on [`Self::disk`] as a valid local copy of the external database. After a
    /// crash before this call, the rebuild starts again. Does nothing if the copy was already valid.
    pub fn adopt(&self, built: &Ledger) -> Result<(), StorageError> {
        let link = &*self.link;
        if !link.disk.binding().is_copying {
            return Ok(());
        }
        let stored_format = format::of(&link.reader)?;
        while built.due_format()?.is_some_and(|due| due <= stored_format) {
            built.migrate()?;
        }
        copy_records(link, &[keys::MIGRATION, keys::OLDEST, keys::INDEXED_BLOCKS])?;
        self.opening
            .horizon()
            .begin(&link.disk, built.head().height, built.oldest().header)
    }

    /// Returns the storage and the consensus vote log on which the group runs.
    pub fn run(self) -> OpenedCopy {
        self.link.monitor.settled(StoreState::Ready);
        let records = self.votes.records();
        let votes = Votes::in_store(self.votes);
        let copy = Arc::new(LocalCopy {
            link: self.link,
            blocks: Blocks::Claimed(self.blocks).into(),
        });
        let maintenance = PendingMaintenance {
            copy: Arc::clone(&copy),
            votes: votes.clone(),
            horizon: self.opening.horizon(),
        };
        OpenedCopy {
            storage: copy,
            votes,
            records,
            maintenance,
        }
    }

    /// Prepares the node to stop using the external database. Copies its recorded consensus votes to the local file,
    /// and marks the database as out of date, so that no other process resumes from the votes in it. The move is
    /// complete once the caller has replaced the local copy with the standalone ledger `successor`.
    pub fn release(mut self, successor: &dyn Storage) -> Result<(), StorageError> {
        let Opening {
            engines, votes_file, ..
        } = self.opening;
        let mut log = VoteLog::open_in(engines.files(), votes_file, engines.cipher())
            .map_err(file_error)?
            .log;
        for record in self.votes.records() {
            log.append(record.height, &record.payload).map_err(file_error)?;
        }
        log.sync().map_err(file_error)?;
        self.blocks.write(&MoveState::MovedOut.batch())?;
        Binding {
            epoch: self.link.disk.binding().epoch,
            ..Binding::default()
        }
        .write(successor)
    }
}

/// Copies the metadata rows with these keys from the external database to the local disk, and deletes those that the
/// database lacks.
pub(super) fn copy_records(link: &Link, keys: &[&[u8]]) -> Result<(), StorageError> {
    let local = &*link.disk.storage;
    let mut batches = Batches::new(|batch| local.write(batch));
    for key in keys {
        let stored = link.reader.get(Column::Meta, key)?;
        if stored != local.get(Column::Meta, key)? {
            batches.add(Column::Meta, key, stored.as_deref())?;
        }
    }
    batches.flush()
}
