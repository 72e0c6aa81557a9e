//! Opens a group that uses an external database.
//!
//! 1. Connect, and check the database's settings, format and identity.
//! 2. Compare the database with the local disk to choose an `OpenMode`.
//! 3. Claim the database, which fences its previous owner.
//! 4. Determine which vote log is valid.
//! 5. Upload the data that only the disk has.
//!
//! The writes are ordered so that a crash at any point is harmless: the next attempt decides again.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use althing_crypto::Suite;
use althing_types::config::{GroupConfig, StorageEngine};
use althing_types::genesis::genesis_hash;
use althing_types::store::StoreState;
use althing_types::{Genesis, NodeId};
use tracing::{error, info};

use super::claimed::{Claimed, copy_records};
use super::disk::Disk;
use super::horizon::Horizon;
use super::link::{Claim, Lineage, Link, fenced, lineage};
use super::monitor::Monitor;
use super::move_state::MoveState;
use super::open_mode::{OpenMode, OpenState};
use super::reader::{StoreReader, head, record, snapshots_at};
use super::upload;
use super::votes::{FoundVotes, StoredVotes, file_error};
use crate::records::Identity;
use crate::storage::{Column, Engine, Lane, Storage, StorageError, Store, StoreError};
use crate::{Engines, OpenError, VoteLog, format, keys, read_oldest};

/// How long an external database may keep failing before its group halts. This is more than twice the failover time of
/// a MongoDB shard.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// The inputs for opening a group that uses an external database.
pub struct Opening<'a> {
    /// The storage on the local disk, which is in `folder`.
    pub local: Arc<dyn Storage>,
    pub folder: &'a Path,
    /// The file that holds the consensus vote log before it moves into the external database, and after it moves out.
    pub votes_file: &'a Path,
    /// Provides the file system and the cipher for `votes_file`.
    pub engines: &'a Engines,
    pub connect: &'a dyn Fn() -> Result<Arc<dyn Store>, StoreError>,
    pub config: &'a GroupConfig,
    pub genesis: &'a Genesis,
    pub node: NodeId,
    pub suite: Arc<dyn Suite>,
    pub monitor: Arc<Monitor>,
    pub patience: Duration,
    /// The current time in milliseconds since 1970, from which the fencing epoch for the external database is derived.
    pub unix_ms: u64,
}

impl Opening<'_> {
    /// Returns whether the ledger is to move out of the external database, because `[storage] type` is RocksDB.
    pub fn is_leaving(&self) -> bool {
        self.config.storage == StorageEngine::RocksDb
    }

    /// Takes exclusive write access to the external database, and uploads any data that only the disk has, which may
    /// take a long time. Returns `None` if the group is to run without the database.
    ///
    /// # Errors
    ///
    /// Fails if the database is unavailable, belongs to another node, has been taken over, or conflicts with the local
    /// ledger.
    pub fn claim(&self) -> Result<Option<Claimed<'_>>, OpenError> {
        let failed = |source| {
            if matches!(source, StorageError::Unavailable(_) | StorageError::Refused(_)) {
                self.monitor.read_failed();
            }
            OpenError::Storage {
                folder: self.folder.into(),
                source: self.monitor.fail(source),
            }
        };
        let disk = Disk::open(Arc::clone(&self.local)).map_err(failed)?;
        if !disk.binding().is_copying {
            format::check(&*self.local, self.folder)?;
        }
        let opened = self.open_disk(disk).map_err(failed)?;
        if opened.is_none() {
            self.monitor.settled(StoreState::MovedOut);
        }
        Ok(opened)
    }

    fn open_disk(&self, disk: Disk) -> Result<Option<Claimed<'_>>, StorageError> {
        let binding = disk.binding();
        if binding.is_fenced {
            return Err(fenced());
        }
        // Do not contact the database, so that a node can also back out of one that it could never reach.
        if self.is_leaving() && !binding.is_bound && head(&*self.local)?.is_some() {
            return Ok(None);
        }
        let link = self.connect(disk)?;
        let seen = link.store.owner(Lane::Votes)?;
        let lineage = lineage(&binding, seen.as_ref());
        let state = self.observe(&link, lineage)?;
        if state
            .mode(self.config)
            .inspect_err(|error| remember_fence(&link, error))?
            == OpenMode::Apart
        {
            return Ok(None);
        }
        // Record a restore now: the claim overwrites the owner record, which may be the only evidence of it.
        link.disk
            .remember(|binding| binding.has_lost_votes = state.is_restored())?;
        link.store.create()?;
        let (votes, mut blocks) = link.claim(seen.as_ref(), self.unix_ms)?;
        // The former owner may have written until now, and even have moved out.
        let state = self.observe(&link, lineage)?;
        let mode = state.mode(self.config)?;
        if mode == OpenMode::Apart {
            return Ok(None);
        }
        let epoch = votes.owner().epoch;
        let votes = self.open_votes(&link, votes, &mut blocks, &state, mode)?;
        // Until the disk is bound, the node can go back to its own ledger and its file of votes.
        match mode {
            OpenMode::Upload => upload::upload(&link, &mut blocks)?,
            OpenMode::New => upload::clear(&link, &mut blocks)?,
            OpenMode::TakeOver | OpenMode::Resume | OpenMode::Apart => {}
        }
        link.disk.remember(|binding| {
            binding.is_bound = true;
            binding.is_copying = state.local.is_none();
            binding.needs_upload = mode == OpenMode::Upload;
            binding.has_lost_votes = false;
            binding.epoch = epoch;
            binding.claim = std::mem::take(&mut binding.next_claim);
            binding.sequence = 0;
            binding.restored = self.config.store.restored;
        })?;
        self.remove_votes_file()?;
        info!(store = link.store.address(), epoch, "the database is claimed");
        self.settle(&link, &mut blocks, &state, mode)?;
        let is_disk_behind = mode != OpenMode::Upload && mode != OpenMode::New && state.local < state.stored;
        Ok(Some(Claimed {
            opening: self,
            link,
            votes,
            blocks,
            is_disk_behind,
        }))
    }

    /// Brings the external database up to date with the disk once this process has exclusive write access. If the disk
    /// has no valid ledger, clears the disk instead.
    fn settle(&self, link: &Link, blocks: &mut Claim, state: &OpenState, mode: OpenMode) -> Result<(), StorageError> {
        if MoveState::read(&link.reader)? != MoveState::Whole {
            blocks.write(&MoveState::Whole.batch())?;
        }
        match state.local {
            Some(height) if mode == OpenMode::Upload => {
                info!("the ledger has moved into the database; the local disk is only a copy now");
                self.horizon()
                    .begin(&link.disk, height, read_oldest(&*self.local)?.header)
            }
            Some(_) => {
                upload::refill(link, blocks)?;
                // A restored store may also have lost blocks from before a snapshot, which are then fetched again.
                copy_records(link, &[keys::OLDEST])
            }
            None => {
                // An earlier takeover may have been cut short.
                Column::ALL
                    .into_iter()
                    .try_for_each(|column| link.disk.clear(column, |_| true))?;
                link.disk.remember(|binding| {
                    binding.is_copying = mode == OpenMode::TakeOver;
                    binding.floor = 0;
                    binding.oldest = 0;
                })
            }
        }
    }

    pub(super) fn horizon(&self) -> Horizon {
        Horizon {
            blocks: self.config.store.local_blocks,
            snapshots: self.genesis.snapshots(),
            genesis_height: self.genesis.height(),
        }
    }

    fn remove_votes_file(&self) -> Result<(), StorageError> {
        let files = self.engines.files();
        if let Some(folder) = self.votes_file.parent()
            && files.exists(self.votes_file)
        {
            files
                .remove_file(self.votes_file)
                .and_then(|()| files.sync_folder(folder))
                .map_err(file_error)?;
        }
        Ok(())
    }

    /// Connects to the external database and checks its settings, format and identity, without writing. A database that
    /// fails these checks is never taken over.
    fn connect(&self, disk: Disk) -> Result<Arc<Link>, StorageError> {
        let mut own = Identity {
            node_id: self.node.as_bytes().to_vec().into(),
            chain_id: self.genesis.chain_id,
            group_id: self.genesis.group_id.get(),
            genesis_hash: genesis_hash(self.genesis, self.suite.hash_fn()),
        };
        if let Some(local) = record::<Identity>(&*self.local, keys::IDENTITY)? {
            // The stored genesis takes precedence over an edited genesis file.
            own.genesis_hash = local.genesis_hash;
            refuse_foreign(&local, &own, "this folder", "point the group at its own data folder")?;
        }
        let store = (self.connect)()?;
        self.monitor.connected(store.address(), None);
        self.monitor.connected(store.address(), Some(store.check()?.id));
        let reader = StoreReader::new(Arc::clone(&store));
        let marker = reader.get(Column::Meta, keys::FORMAT)?;
        if let Some(why) = marker.and_then(|it| format::refusal(format::of_marker(&it).unwrap_or(0))) {
            return Err(StorageError::Refused(format!("the ledger in the database {why}")));
        }
        if let Some(stored) = record(&reader, keys::IDENTITY)? {
            let advice = "connect the node to its own database, or use the group's original genesis";
            refuse_foreign(&stored, &own, "the database", advice)?;
        }
        Ok(Arc::new(Link {
            store,
            reader,
            disk,
            monitor: Arc::clone(&self.monitor),
            patience: self.patience,
            suite: Arc::clone(&self.suite),
            voted: 0.into(),
        }))
    }

    fn observe(&self, link: &Link, lineage: Lineage) -> Result<OpenState, StorageError> {
        let binding = link.disk.binding();
        let local = if binding.is_copying {
            None
        } else {
            head(&*self.local)?.map(|head| head.height)
        };
        let has_identity = link.reader.get(Column::Meta, keys::IDENTITY)?.is_some();
        let stored = head(&link.reader)?.map(|head| head.height);
        let move_state = MoveState::read(&link.reader)?;
        // Otherwise the store would count as empty, and all its rows would be deleted.
        if has_identity && stored.is_none() && move_state == MoveState::Whole {
            return Err(StorageError::Corrupt(
                "the database has a ledger, but its table meta lacks the row `head`; repair that row, or restore the database and raise \
                 [storage] restored"
                    .into(),
            ));
        }
        // A ledger from a snapshot cannot be verified until it has the block that commits to the snapshot. A successor
        // joins anew instead.
        let first_state = read_oldest(&link.reader)?.state;
        let is_unproved = match stored {
            Some(height) if local.is_none() && first_state > 0 => {
                snapshots_at(&link.reader, height, self.genesis.snapshots())?.pending(height) == Some(first_state)
            }
            _ => false,
        };
        Ok(OpenState {
            local,
            stored: if is_unproved { None } else { stored },
            move_state,
            has_votes: link.reader.seek(Column::Votes, &[], &[])?.is_some(),
            is_leaving: self.is_leaving(),
            restored: self.config.store.restored,
            binding,
            lineage,
        })
    }

    /// Opens the consensus vote log in the external database: imports it from the local file, discards it after a
    /// restore, or resumes it. Also updates the `MoveState` if the database's ledger is about to be replaced.
    fn open_votes(
        &self,
        link: &Link,
        claim: Claim,
        blocks: &mut Claim,
        state: &OpenState,
        mode: OpenMode,
    ) -> Result<StoredVotes, StorageError> {
        let found = FoundVotes::read(&link.reader)?;
        let restored = self.config.store.restored;
        // The file stays authoritative until the disk is bound, so after an earlier crash it is imported again.
        let has_file =
            !state.binding.is_bound && (mode == OpenMode::Upload || (mode == OpenMode::New && !found.has_records()));
        let in_file = has_file.then(|| VoteLog::open_in(self.engines.files(), self.votes_file, self.engines.cipher()));
        let in_file = in_file.transpose().map_err(file_error)?.map(|opened| opened.records);
        let is_moving_in = mode == OpenMode::Upload && in_file.as_ref().is_some_and(|records| !records.is_empty());
        if is_moving_in {
            blocks.write(&MoveState::MovingIn.batch())?;
        }
        let is_declared = restored > found.restored.unwrap_or(state.binding.restored);
        let votes = if let Some(records) = in_file {
            found.replace(claim, records, restored)?
        } else if is_declared || state.is_restored() || found.is_empty() {
            error!(
                alarm = "votes_lost",
                "the database was restored, so its vote log counts as lost: the node abstains until it is safe"
            );
            found.replace(claim, Vec::new(), restored)?
        } else {
            found.resume(claim)?
        };
        // A successor trusts the votes of a database in the state `Replacing`, so outdated votes must be removed first.
        if !is_moving_in && matches!(mode, OpenMode::Upload | OpenMode::New) {
            blocks.write(&MoveState::Replacing.batch())?;
        }
        Ok(votes)
    }
}

fn remember_fence(link: &Link, error: &StorageError) {
    if matches!(error, StorageError::Fenced(_)) {
        // If the disk fails, the next opening finds the other claim again.
        let _ = link.disk.remember(|binding| binding.is_fenced = true);
    }
}

fn refuse_foreign(found: &Identity, own: &Identity, place: &str, advice: &str) -> Result<(), StorageError> {
    let parts = |it: &Identity| {
        [
            ("nodeID", alloy_primitives::hex::encode(&it.node_id)),
            ("chain id", it.chain_id.to_string()),
            ("group id", it.group_id.to_string()),
            ("genesis hash", it.genesis_hash.to_string()),
        ]
    };
    match parts(found)
        .into_iter()
        .zip(parts(own))
        .find(|(found, own)| found != own)
    {
        Some(((what, found), (_, own))) => Err(StorageError::Refused(format!(
            "{place} belongs to {what} {found}, this node is configured for {what} {own}; {advice}"
        ))),
        None => Ok(()),
    }
}
