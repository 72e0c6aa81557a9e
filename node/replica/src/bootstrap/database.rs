//! Opens a group whose ledger is kept in an external database.
//!
//! The node first claims the database, which fences off other processes. If the local disk is behind, the node then
//! verifies and copies the data that it lacks. If the group is configured to use RocksDB again, the ledger is moved out
//! of the database instead.

use std::sync::Arc;

use althing_ledger::storage::{Storage, StorageError};
use althing_ledger::store::{Claimed, OpenedCopy, Opening};
use althing_ledger::{Ledger, OpenError};
use althing_replication::trust::Unproven;
use althing_types::HaltCause;
use althing_types::store::StoreState;
use tracing::info;

use super::folder::{Folders, LEDGER, VOTES_FILE};
use super::spec::{GroupSpec, StoreSpec};
use crate::env::Environment;
use crate::halt_reason::HaltReason;
use crate::join::{JoinError, Joiner, Scope, StoredLedger};

/// The inputs for opening a group that has an external database.
pub(super) struct Database<'a> {
    pub(super) spec: &'a GroupSpec,
    pub(super) env: &'a Environment,
    pub(super) store: &'a StoreSpec,
}

impl Database<'_> {
    /// Takes exclusive ownership of the external database and brings the local copy, `local`, up to date.
    ///
    /// Returns `None` if the group is to run on its local disk alone. The caller must then reopen the ledger's folder,
    /// because a new ledger may be waiting to replace the old one.
    pub(super) fn open(&self, local: Arc<dyn Storage>) -> Result<Option<OpenedCopy>, HaltReason> {
        let Self { spec, env, store } = *self;
        let opening = Opening {
            local,
            folder: &spec.folder.join(LEDGER),
            votes_file: &spec.folder.join(VOTES_FILE),
            engines: &env.engines,
            connect: &|| store.connector.connect(),
            config: &spec.config,
            genesis: &spec.genesis,
            node: spec.own,
            suite: Arc::clone(&env.suite),
            monitor: Arc::clone(&store.monitor),
            patience: store.patience,
            unix_ms: env.clock.unix_ms(),
        };
        let Some(claimed) = opening.claim()? else {
            return Ok(None);
        };
        let opened = if opening.is_leaving() {
            self.leave(claimed).map(|()| None)
        } else {
            self.fill_disk(claimed).map(Some)
        };
        // Free the temporary folders now in case the disk is full. A failure is harmless, because the next start cleans
        // up too.
        let _ = self.folders().clean();
        opened
    }

    fn folders(&self) -> Folders {
        Folders {
            group: self.spec.folder.clone(),
            engines: self.env.engines.clone(),
        }
    }

    fn fill_disk(&self, claimed: Claimed<'_>) -> Result<OpenedCopy, HaltReason> {
        if claimed.is_disk_behind()
            && let Some(stored) = claimed.stored().map_err(|error| self.failed(error))?
        {
            let began = self.env.clock.monotonic();
            let built = self.join(stored, Scope::Recent, claimed.disk())?;
            claimed.adopt(&built).map_err(|error| self.failed(error))?;
            info!(
                height = built.head().height,
                seconds = self.env.clock.elapsed(began).as_secs_f32(),
                "the database is taken over by this process, and the local copy is built"
            );
        }
        Ok(claimed.run())
    }

    fn leave(&self, claimed: Claimed<'_>) -> Result<(), HaltReason> {
        let target = self.folders().staging()?;
        if let Some(stored) = claimed.stored().map_err(|error| self.failed(error))? {
            if stored.snapshots().pending(stored.head().height) == Some(stored.oldest().state)
                && stored.oldest().receipt > 1
            {
                let why = "the ledger cannot leave the database yet, because it lacks the block that certifies its snapshot; set \
                    [storage] type back to the database until the node is in sync";
                return Err(self.failed(StorageError::Refused(why.to_owned())));
            }
            self.join(stored, Scope::of(&self.spec.config), Arc::clone(&target))?;
        }
        claimed.release(&*target).map_err(|error| self.failed(error))?;
        drop(target);
        self.folders().finish().map_err(HaltReason::storage)?;
        self.store.monitor.settled(StoreState::MovedOut);
        info!("the ledger and the vote log have moved out of the database; [storage] connection can be removed");
        Ok(())
    }

    /// Verifies the external database's ledger, `stored`, and copies it into `target` up to its latest block.
    fn join(&self, stored: Ledger, scope: Scope, target: Arc<dyn Storage>) -> Result<Ledger, HaltReason> {
        let monitor = &self.store.monitor;
        let state = if scope == Scope::Recent {
            StoreState::TakingOver
        } else {
            StoreState::MovingOut
        };
        monitor.progress(state, 0.0);
        let scratch = self.folders().scratch()?;
        let last = stored.head().height;
        let joiner = Joiner {
            spec: self.spec,
            env: self.env,
            topic_salt: Some(stored.topic_salt()),
            source: &StoredLedger {
                ledger: stored,
                scratch: Some(Arc::clone(&scratch)),
            },
            scope,
            progress: &|progress| monitor.progress(state, progress.share()),
            stopped: monitor.stopped(),
        };
        let joined = match Ledger::stored_height(&*target)? {
            Some(_) => joiner.extend(last, target),
            None => joiner.build(last, target, &*scratch),
        };
        joined.map_err(|error| match error {
            JoinError::Local(reason) => reason,
            JoinError::Stopped => HaltReason::new(HaltCause::StoreUnavailable, error),
            JoinError::Refused(Unproven::False(why)) => self.failed(StorageError::Corrupt(why)),
            JoinError::Refused(why) => {
                let address = monitor.status().address;
                let text = format!(
                    "the ledger in the database at {address} is refused: {why}. If this node's genesis, checkpoint and \
                    recovery are correct, connect an empty database"
                );
                HaltReason::new(HaltCause::Checkpoint, monitor.fail(StorageError::Refused(text)))
            }
            JoinError::Unreadable(why) => self.failed(
                why.downcast()
                    .unwrap_or_else(|why| StorageError::Unavailable(why.to_string())),
            ),
        })
    }

    fn failed(&self, error: StorageError) -> HaltReason {
        let monitor = &self.store.monitor;
        let error = match error {
            StorageError::Corrupt(why) => StorageError::Corrupt(format!(
                "the ledger in the database at {} is refused: {why}. Repair its rows from a backup and restart the node, which keeps its \
                 votes. Only if that fails, restore the whole database and raise [storage] restored, or connect an empty database: the node \
                 then abstains, which stops a group that tolerates no fault",
                monitor.status().address
            )),
            other => other,
        };
        OpenError::Storage {
            folder: self.spec.folder.join(LEDGER),
            source: monitor.fail(error),
        }
        .into()
    }
}
