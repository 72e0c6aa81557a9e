//! Starts, stops and reopens the node's groups: at start-up, when their files change, and at an administrator's request.

pub mod groups;
pub(crate) mod lifecycle;
pub mod reload;
pub(crate) mod startup_tasks;
pub(crate) mod stores;

use std::path::PathBuf;
use std::sync::Arc;

use althing_crypto::{SigningKey, Suite};
use althing_ledger::store::PATIENCE;
use althing_network::NetworkHandle;
use althing_replica::HaltReason;
use althing_replica::env::Environment;
use althing_replica::env::Metrics as _;
use althing_replica::{GroupSpec, OpenGroupError, OpenReplica, StoreSpec, engine_name};
use althing_types::config::{LedgerSource, NodeConfig};
use althing_types::{GroupId, HaltCause, NodeId};
use anyhow::{Context, bail};
use parking_lot::{Mutex, MutexGuard};
use tracing::{error, info};

use crate::backup::{Location, Schedule, restore_missing};
use crate::commands::scratch::Scratch;
use crate::encryption::DiskKey;
use crate::files::NodeFiles;
use crate::group::{Group, StoreConnector, environment, wait_closed};
use crate::metrics::NodeMetrics;
use crate::os::clock::Clock;
use crate::os::one_line::one_line;
use crate::supervisor::groups::Groups;
use crate::supervisor::lifecycle::{RequestedState, StateFile};
use crate::supervisor::startup_tasks::Preparation;

/// Opens, starts and reopens the node's groups, and holds the resources that they share.
pub(crate) struct Supervisor {
    pub(crate) files: NodeFiles,
    pub(crate) config: NodeConfig,
    pub(crate) own: NodeId,
    pub(crate) suite: Arc<dyn Suite>,
    pub(crate) key: Arc<dyn SigningKey>,
    pub(crate) network: NetworkHandle,
    pub(crate) clock: Clock,
    pub(crate) disk_key: Arc<DiskKey>,
    pub(crate) metrics: NodeMetrics,
    pub(crate) groups: Arc<Groups>,
    /// The node's main runtime. Groups start in it, even when the request arrives on the clients' runtime.
    pub(crate) runtime: tokio::runtime::Handle,
    /// Serialises changes to the set of running groups.
    pub(crate) change_lock: Mutex<()>,
}

impl std::fmt::Debug for Supervisor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Supervisor")
            .field("own", &self.own)
            .finish_non_exhaustive()
    }
}

impl Supervisor {
    /// Opens and starts these groups, skipping any that are running or that an administrator has stopped or removed. It
    /// blocks on disk I/O. A failure raises an alarm for that group only (spec/ledger.md 6).
    ///
    /// All groups are opened before any starts, so that none produces blocks while another's ledger is being checked. A
    /// group that needs an external database, a restore or a migration opens and starts in the background instead.
    pub(crate) fn start(self: &Arc<Self>, groups: impl IntoIterator<Item = GroupId>) {
        let _guard = self.change_lock();
        let mut opened = Vec::new();
        let is_idle = |id: &GroupId| self.groups.get(*id).is_none() && !self.groups.startup_tasks.is_opening(*id);
        for id in groups.into_iter().filter(is_idle) {
            match self.record(id).read() {
                Ok(None | Some(RequestedState::Running)) => {}
                Ok(Some(requested)) => {
                    info!(group = %id, "group {id} is {} and is not started", requested.as_str());
                    self.groups.deactivate(id, requested);
                    continue;
                }
                Err(why) => {
                    self.fail(id, &why.into());
                    continue;
                }
            }
            match self.open(id) {
                Ok(group) => opened.extend(group),
                Err(why) => self.fail(id, &why),
            }
        }
        for group in opened {
            let id = group.id();
            if let Err(why) = self.run(group) {
                self.fail(id, &why);
            }
        }
        self.announce_groups();
    }

    /// Closes a group that has halted or has joined from a snapshot, and starts it from its files and data as a restart
    /// of the node would. If a request holds its ledger for longer than `wait_closed` waits, the ledger counts as
    /// locked and opening it is retried later.
    pub(crate) fn reopen(self: &Arc<Self>, id: GroupId) {
        let change_lock = self.change_lock();
        if let Some(group) = self.groups.get(id) {
            match group.halted() {
                Some(why) => _ = self.groups.fail(id, why.clone()),
                None if group.has_joined() => self.groups.joined(id),
                None => return,
            }
            self.announce_groups();
            group.stop();
            wait_closed(group);
        }
        drop(change_lock);
        self.start([id]);
    }

    /// Opens and starts one group, even if an administrator has stopped it. The caller must hold `change_lock`. A
    /// failure is returned without raising an alarm, unless it occurs later in a background opening.
    pub(crate) fn start_one(self: &Arc<Self>, id: GroupId) -> anyhow::Result<()> {
        if self.groups.startup_tasks.is_opening(id) {
            bail!("group {id} is still busy with opening its ledger; try again");
        }
        let Some(group) = self.open(id)? else {
            return Ok(());
        };
        self.run(group)?;
        self.metrics.group(id).halted(false);
        self.announce_groups();
        Ok(())
    }

    /// Marks a group as stopped or removed, and stops announcing it to peers. The caller must hold `change_lock`, and
    /// must still stop the group's threads.
    pub(crate) fn retire(&self, id: GroupId, requested: RequestedState) {
        self.groups.deactivate(id, requested);
        self.metrics.group(id).halted(false);
        self.announce_groups();
    }

    /// Clears a group's start failure and returns whether there was one.
    pub(crate) fn forget(&self, id: GroupId) -> bool {
        let has_failed = self.groups.forget(id);
        if has_failed {
            self.groups.names.set(id, None);
            self.metrics.group(id).halted(false);
            info!(group = %id, "the files of group {id}, which did not start, are gone");
        }
        has_failed
    }

    /// Acquires the lock that serialises the starting and stopping of groups.
    pub(crate) fn change_lock(&self) -> MutexGuard<'_, ()> {
        self.change_lock.lock()
    }

    /// Returns the file that records whether an administrator has stopped or removed a group.
    pub(crate) fn record(&self, id: GroupId) -> StateFile {
        StateFile::of(&self.data(id))
    }

    /// Returns the folder with a group's ledger and vote log.
    pub(crate) fn data(&self, id: GroupId) -> PathBuf {
        self.files.group_data(&self.config, id)
    }

    /// Returns the path of a group's `group.N.genesis`.
    pub(crate) fn genesis_file(&self, id: GroupId) -> PathBuf {
        self.files.group_paths(&self.config, id).0
    }

    fn run(&self, group: OpenReplica) -> anyhow::Result<()> {
        let id = group.id();
        let location = Location::of(group.spec(), self.files.base(), &self.suite);
        Scratch::remove_abandoned(group.spec());
        let checkpoint_file = self.files.checkpoint_path(&self.config, id);
        // This precedes the start of the group, which prunes.
        let protection = crate::backup::schedule::protect_unsaved(&location.config, group.ledger(), &self.data(id));
        let _entered = self.runtime.enter();
        let started = Group::start(
            group,
            self.metrics.group(id),
            Arc::clone(&self.key),
            Some(&self.network),
            self.clock,
            checkpoint_file,
        );
        let group = started.with_context(|| format!("group {id}: its threads cannot be started"))?;
        if self.config.backup.is_set() {
            if let Some(snapshot) = group.ledger().genesis().snapshot {
                let started =
                    crate::backup::genesis_snapshot::start(Arc::downgrade(&group), location.clone(), snapshot.hash);
                let started = started.inspect_err(|_| group.stop());
                started.with_context(|| format!("group {id}: its threads cannot be started"))?;
            }
            let owner = Arc::downgrade(&group);
            let may_be_forged = move || owner.upgrade().is_some_and(|group| group.may_be_forged());
            let schedule = Schedule::start(
                location,
                group.ledger().clone(),
                self.data(id),
                protection,
                may_be_forged,
            );
            let schedule = schedule.inspect_err(|_| group.stop());
            group.set_backups(schedule.with_context(|| format!("group {id}: its threads cannot be started"))?);
        }
        if !self.groups.add(&group) {
            // The node is shutting down.
            group.stop();
        }
        Ok(())
    }

    fn announce_groups(&self) {
        self.network.set_groups(self.groups.served());
        self.groups.served_by_network();
    }

    /// Opens a group's ledger without starting it. Returns `None` if the group instead opens and starts in the
    /// background, because it needs an external database, a restore or a migration.
    fn open(self: &Arc<Self>, id: GroupId) -> anyhow::Result<Option<OpenReplica>> {
        let mut spec = self.files.group_spec(&self.config, id, self.own, &*self.suite)?;
        self.groups.names.set(id, spec.config.name.clone());
        let env = Environment {
            metrics: Arc::new(self.metrics.group(id)),
            ..environment(&spec, &self.suite, self.disk_key.engines()?.clone(), self.clock)
        };
        let has_store = !spec.config.store.connection.is_empty();
        if !has_store {
            self.groups.close(id);
        }
        if !has_store && OpenReplica::ledger_source(&spec, &env)? != LedgerSource::Backup {
            let group = OpenReplica::open(spec, env)?;
            return match group.due_format()? {
                Some(format) => self.migrate(group, format).map(|()| None),
                None => Ok(Some(group)),
            };
        }
        self.groups.activate(id);
        spec.store = has_store.then(|| self.store_of(&spec));
        let supervisor = Arc::clone(self);
        let how_far = (!has_store).then(|| format!("group {id} looks for its backups"));
        let opening = self.groups.startup_tasks.begin(id, how_far, move |preparation| {
            let _span = tracing::error_span!("ledger", chain = supervisor.config.chain.id, group = %id).entered();
            supervisor.finish_opening(id, supervisor.join_and_open(spec, env, preparation), preparation);
        });
        opening
            .map(|()| None)
            .with_context(|| format!("group {id}: its threads cannot be started"))
    }

    fn store_of(&self, spec: &GroupSpec) -> StoreSpec {
        let group = spec.genesis.group_id;
        let connection = self.files.base().join(&spec.config.store.connection);
        let server = althing_store::engine_of(&connection).unwrap_or(spec.config.storage);
        StoreSpec {
            connector: Arc::new(StoreConnector {
                connection,
                engine: spec.config.storage,
                node: self.own,
                group,
            }),
            monitor: self.groups.stores.watch(group, engine_name(server)),
            patience: PATIENCE,
        }
    }

    /// Opens a group, first rebuilding its ledger from its backups or its external database if necessary.
    fn join_and_open(
        &self,
        spec: GroupSpec,
        env: Environment,
        preparation: &Preparation,
    ) -> anyhow::Result<OpenReplica> {
        if self.config.backup.is_set() && OpenReplica::ledger_source(&spec, &env)? == LedgerSource::Backup {
            let location = Location::of(&spec, self.files.base(), &self.suite);
            anyhow::ensure!(
                restore_missing(preparation, &location, &spec, &env),
                "the group was stopped"
            );
        }
        Ok(OpenReplica::open(spec, env)?)
    }

    /// Migrates a group's ledger to `format` on a background thread, and then starts the group. This may take hours,
    /// during which the node must answer probes and run its other groups.
    fn migrate(self: &Arc<Self>, group: OpenReplica, format: u32) -> anyhow::Result<()> {
        let id = group.id();
        let supervisor = Arc::clone(self);
        self.groups.activate(id);
        let finish = move |preparation: &Preparation| supervisor.finish_opening(id, Ok(group), preparation);
        let opening = self
            .groups
            .startup_tasks
            .begin(id, Some(migrating(id, format, 0)), finish);
        opening.with_context(|| format!("group {id}: its threads cannot be started"))
    }

    /// Completes a background opening: runs any due migration and starts the group, or records its failure. The group
    /// is not started if the opening was cancelled.
    fn finish_opening(&self, id: GroupId, opened: anyhow::Result<OpenReplica>, preparation: &Preparation) {
        let opened = opened.and_then(|group| {
            group.migrate(|format, steps| {
                preparation.say(migrating(id, format, steps));
                !preparation.stop.is_cancelled()
            })?;
            Ok(group)
        });
        let _guard = self.change_lock();
        // The group or the node was stopped meanwhile.
        if preparation.stop.is_cancelled() {
            return;
        }
        match opened.and_then(|group| self.run(group)) {
            Ok(()) => self.announce_groups(),
            Err(why) => self.fail(id, &why),
        }
    }

    fn fail(&self, id: GroupId, why: &anyhow::Error) {
        let cause = why
            .downcast_ref()
            .map_or(HaltCause::Configuration, OpenGroupError::cause);
        let failure = HaltReason::system_or(cause, one_line(why));
        self.metrics.group(id).halted(true);
        if self.groups.fail(id, failure.clone()) {
            error!(alarm = "group_halted", group = %id, cause = failure.cause.name(), "group {id} does not start: {failure}");
        }
    }
}

fn migrating(id: GroupId, format: u32, steps: u64) -> String {
    format!("group {id} is being migrated to format {format}: {steps} steps so far")
}
