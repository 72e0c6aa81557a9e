//! The faults that give a node its ledger from a backup, a database or an old copy of its disk.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_ledger::Ledger;
use althing_replica::folder::LEDGER;
use althing_replica::join::{JoinError, Joiner, Scope, StoredLedger};
use althing_replica::{HaltReason, RecoveryFile, restore};
use althing_types::HaltCause;
use althing_types::config::StorageEngine;

use super::event::Event;
use super::faults::LostFiles;
use super::{Cluster, Phase};
use crate::env::disk::{Disk, FOLDER};
use crate::invariants::require;
use crate::plan::use_database;
use crate::swarm::Fault;

impl Cluster {
    pub(crate) fn has_connection(&self, n: usize) -> bool {
        !self.plan.configs[self.nodes[n].identity].store.connection.is_empty()
    }

    /// Whether an honest node runs with a ledger that a join can verify, which one from a snapshot is only with the block that marks it.
    pub(super) fn is_source(&self, n: usize) -> bool {
        let node = &self.nodes[n];
        let has_commitment =
            |ledger: &Ledger| ledger.snapshots().newest(node.height()).unwrap_or(0) >= ledger.oldest().state;
        self.trusted_head(n).is_some()
            && node.successor.is_none()
            && node
                .replica()
                .is_some_and(|it| it.halted().is_none() && has_commitment(it.ledger()))
    }

    fn runs_on_database(&self, n: usize) -> bool {
        self.plan.configs[n].storage != StorageEngine::RocksDb && self.is_source(n)
    }

    /// Does the periodic work of the nodes' stores and backups.
    pub(super) fn maintain_sources(&mut self) {
        for n in 0..self.nodes.len() {
            if let Some(maintenance) = self.nodes[n]
                .process
                .as_mut()
                .and_then(|process| process.maintenance.as_mut())
            {
                maintenance.probe();
                // A failing disk shows at the next block.
                let _ = maintenance.work();
                self.apply_effects(n);
            }
        }
        let n = self.random.index(self.plan.ids.len());
        if self.plan.selected.faults.contains(&Fault::Restore)
            && self.phase != Phase::Healing
            && !self.has_connection(n)
            && (self.is_source(n) || self.offers_false_chain(n))
        {
            self.backups.push((n, self.nodes[n].disk.copy()));
        }
    }

    /// Lets a second process claim a node's database. Whatever the first still votes or commits would be unknown to the second.
    pub(super) fn start_second_owner(&mut self, n: usize) -> bool {
        if !self.runs_on_database(n) {
            return false;
        }
        self.say(format_args!("a second machine claims the database of node {n}"));
        let old_disk = std::mem::replace(&mut self.nodes[n].disk, Disk::new(self.random.fork()));
        match self.open(n) {
            Ok(process) => {
                let new_disk = std::mem::replace(&mut self.nodes[n].disk, old_disk);
                self.nodes[n].successor = Some((new_disk, process));
                self.counts.takeovers += 1;
                self.clock.after(self.random.below(3_000), Event::HandOver(n));
            }
            Err(_) => {
                self.kill(n);
                self.start(n);
            }
        }
        true
    }

    pub(super) fn hand_over(&mut self, n: usize) {
        let Some((disk, process)) = self.nodes[n].successor.take() else {
            return;
        };
        self.say(format_args!("the second machine takes the place of node {n}"));
        self.kill(n);
        self.nodes[n].disk = disk;
        self.nodes[n].starts += 1;
        self.run_process(n, process);
        self.reload_files(n);
    }

    pub(super) fn change_engine(&mut self, n: usize) -> bool {
        if !self.is_source(n) || self.plan.configs[n].retention.is_set() || !self.nodes[n].has_blocks() {
            return false;
        }
        self.stop(n);
        self.nodes[n].old_copy = None;
        let config = &mut self.plan.configs[n];
        if config.storage == StorageEngine::RocksDb {
            use_database(config)
        } else {
            config.storage = StorageEngine::RocksDb
        }
        let engine = config.storage;
        self.say(format_args!("node {n} changes its engine to {engine:?}"));
        self.start_later(n);
        true
    }

    /// Copies a node's data, and returns to the copy after this time.
    pub(super) fn plan_rollback(&mut self, fault: Fault, n: usize, after_ms: u64) {
        let suits = if fault == Fault::OldDisk {
            !self.has_connection(n) && self.is_source(n)
        } else {
            self.runs_on_database(n)
        };
        if suits {
            self.nodes[n].old_copy = Some(self.nodes[n].copy());
            self.clock.after(after_ms, Event::RollBack(n));
        }
    }

    /// Returns to the copy if that is within the fault model: the node can notice it, or its administrator declares it (spec/safety.md 5).
    pub(super) fn roll_back(&mut self, n: usize) {
        let Some(copy) = self.nodes[n].old_copy.take() else {
            return;
        };
        let node = &self.nodes[n];
        let seen_height = node.checkpoint_file.as_ref().map_or(0, |file| file.seen_height);
        // The copy's vote log may be one block ahead of its ledger, or of a ledger that the node had lost before.
        let is_noticed = node.recovery_file == RecoveryFile::None
            && self.recoveries.is_empty()
            && seen_height > copy.reached_height + 1;
        if self.phase != Phase::Faults
            || !self.may_lose(n, LostFiles::Everything)
            || !(is_noticed || self.runs_on_database(n))
        {
            return;
        }
        let kept_disk = (self.runs_on_database(n) && node.height() > copy.height && self.random.per_mille(500))
            .then(|| node.disk.copy());
        self.lose_files(n, LostFiles::Everything);
        self.say(format_args!("node {n} gets back its data of block {}", copy.height));
        if self.has_connection(n) {
            self.reached.faults.insert(Fault::DatabaseRollback);
            self.nodes[n].database = Arc::new(copy.database);
            match kept_disk {
                Some(disk) => self.nodes[n].disk = disk,
                None => self.plan.configs[n].store.restored += u64::from(!is_noticed),
            }
        } else {
            self.reached.faults.insert(Fault::OldDisk);
            self.nodes[n].disk = copy.disk;
        }
        self.start(n);
    }

    /// Deletes a node's ledger, and names any backup in its settings. The node decides at each start whether to restore it.
    pub(super) fn restore_any(&mut self, n: usize) -> bool {
        let Some((writer, backup)) = self.random.choose(&self.backups).cloned() else {
            return false;
        };
        if !self.may_lose(n, LostFiles::Everything) {
            return false;
        }
        let files = [LostFiles::Ledger, LostFiles::Everything][self.random.index(2)];
        self.lose_files(n, files);
        self.nodes[n].backup = Some((writer, backup));
        self.start_later(n);
        true
    }

    /// Restores the backup that a starting node has chosen as its source. If the node refuses the backup, its
    /// administrator removes the setting.
    pub(super) fn restore_at_start(&mut self, n: usize) -> Result<(), HaltReason> {
        let Some((writer, backup)) = self.nodes[n].backup.clone() else {
            return Ok(());
        };
        self.judge(
            format_args!("node {n}"),
            require(
                self.nodes[n].record.head.is_none(),
                "durability",
                "it replaces its ledger with a backup",
            ),
        );
        match self.restore(n, writer, backup) {
            Ok(height) => self.say(format_args!(
                "node {n} has restored block {height} from a backup of node {writer}"
            )),
            Err(JoinError::Local(reason)) if self.nodes[n].disk.state().has_no_power => return Err(reason),
            Err(why) => {
                self.nodes[n].backup = None;
                self.say(format_args!(
                    "node {n} does not restore a backup of node {writer}: {why}"
                ));
                // A true backup may be of another branch.
                let has_reason = !matches!(why, JoinError::Refused(_))
                    || self.offers_false_chain(writer)
                    || !self.signed_recoveries.is_empty()
                    || self.nodes[n].recovery_file != RecoveryFile::None;
                self.judge(
                    format_args!("node {n}"),
                    require(has_reason, "no false accusation", "it refuses a true backup"),
                );
            }
        }
        Ok(())
    }

    /// Opens the ledger on a copy of the disk of node `writer`.
    pub(super) fn open_backup(&mut self, writer: usize, backup: Disk) -> Result<StoredLedger, HaltReason> {
        let storage = Ledger::open_folder(&Path::new(FOLDER).join(LEDGER), &self.engines(writer, backup))?;
        let suite = Arc::clone(&self.plan.crypto.suite);
        let ledger = Ledger::open_reader(storage, &self.plan.genesis, self.id(writer), suite)?;
        Ok(StoredLedger { ledger, scratch: None })
    }

    /// Joins from a copy of the disk of node `writer`, which plays the part of a backup. Returns the restored height.
    pub(crate) fn restore(&mut self, n: usize, writer: usize, backup: Disk) -> Result<u64, JoinError> {
        let (spec, env, _) = self.inputs(n);
        let joiner = Joiner {
            spec: &spec,
            env: &env,
            source: &self.open_backup(writer, backup)?,
            scope: Scope::of(&spec.config),
            topic_salt: None,
            progress: &|_| {},
            stopped: &AtomicBool::new(false),
        };
        let head = restore::build(&joiner, joiner.last_height()?, &spec.folder)?.head();
        let keeps_votes = restore::keeps_votes(&spec, &env, head.height).map_err(HaltReason::from)?;
        if !keeps_votes {
            self.note_lost_votes(n);
        }
        self.nodes[n].record.has_false_chain = self.history.get(&head.hash).is_none();
        restore::install(&spec, &env, keeps_votes).map_err(|error| HaltReason::system_or(HaltCause::Storage, error))?;
        self.counts.restores += 1;
        Ok(head.height)
    }
}
