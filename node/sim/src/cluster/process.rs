//! Starts, schedules and stops the replica of a node.

use std::sync::Arc;

use althing_execution::{PROTOCOL_VERSION_MAX, Revision, Versions};
use althing_ledger::store::Monitor;
use althing_ledger::vote_log::VoteLogError;
use althing_ledger::{Cipher, Engines, OpenOptions};
use althing_program_generator::extension::TALLY;
use althing_replica::StoreSpec;
use althing_replica::env::{Clock, Environment};
use althing_replica::task::{NextPoll, TaskKind};
use althing_replica::{GroupSpec, HaltReason, OpenGroupError, OpenReplica};
use althing_test_faults::PlantedBugs;
use althing_types::HaltCause;
use althing_types::config::{LedgerSource, NodeConfig};

use super::Cluster;
use super::event::Event;
use super::faults::LostFiles;
use super::node::Process;
use crate::env::database::Connection;
use crate::env::disk::Disk;
use crate::env::disk::FOLDER;
use crate::env::host::{Effect, SimulatedHost};
use crate::invariants::require;
use crate::swarm::{Fault, Feature};

/// The first protocol version, with the bugs that [`Fault::ExecutionBug`] triggers.
const FIRST: Revision = Revision {
    hooks: Some(&PlantedBugs { is_quiet: true }),
    ..Revision::FIRST
};
/// The protocol versions and the extension of an invented later release.
pub(super) const NEXT_RELEASE: Versions = Versions {
    extensions: &[TALLY],
    revisions: &[
        FIRST,
        Revision {
            since: PROTOCOL_VERSION_MAX + 1,
            code_bytes_max: 64,
            ..FIRST
        },
    ],
};
/// The number of polls within which all tasks of a stopping replica must end.
const STOP_POLLS_MAX: usize = 10_000;

impl Cluster {
    /// Starts a node from its disk, unless it runs. A start that fails is repeated later.
    pub(crate) fn start(&mut self, n: usize) {
        if self.nodes[n].process.is_some() {
            return;
        }
        self.say(format_args!("node {n} starts"));
        self.nodes[n].starts += 1;
        match self.open(n) {
            Ok(process) => self.run_process(n, process),
            Err(reason) => {
                self.trace.collect_log(self.clock.now_ms(), n);
                if !self.handle_power_failure(n) {
                    self.check_halt(n, &reason);
                    self.clock.after(2_000, Event::Start(n));
                }
            }
        }
    }

    pub(super) fn run_process(&mut self, n: usize, process: Process) {
        self.nodes[n].process = Some(process);
        self.update_clocks();
        self.check_opened(n);
        self.apply_effects(n);
        self.clock.after(self.random.below(300), Event::UpdateLinks);
    }

    /// Returns whether the program of node `n` has the extension. Every program does if the genesis names it.
    pub(super) fn has_extension(&self, n: usize) -> bool {
        self.nodes[n].is_upgraded || !self.plan.genesis.extensions.is_empty()
    }

    /// The engines with which a node reads and writes a disk.
    pub(super) fn engines(&mut self, n: usize, disk: Disk) -> Engines {
        let key = [self.nodes[n].identity as u8; 32];
        let cipher = self
            .plan
            .has(Feature::Encryption)
            .then(|| Cipher::with_first_nonce(&*self.plan.crypto.suite, &key, self.random.any().into()));
        Engines::new(Arc::new(disk), cipher)
    }

    /// What a new process of a node finds in its files and on its machine.
    pub(super) fn inputs(&mut self, n: usize) -> (GroupSpec, Environment, Arc<SimulatedHost>) {
        let engines = self.engines(n, self.nodes[n].disk.clone());
        let plan = &self.plan;
        let node = &self.nodes[n];
        let host = Arc::new(SimulatedHost::new(
            n,
            self.clock.time.clone(),
            node.disk.clone(),
            Arc::clone(&self.lines),
            self.random.fork(),
        ));
        let suite = Arc::clone(&plan.crypto.suite);
        let env = Environment {
            suite,
            engines,
            ledger_options: OpenOptions {
                state_cache_bytes: [4 << 10, 1 << 20][self.random.index(2)],
                topic_salt: Some(u128::from(self.random.any()).to_be_bytes()),
                hashes_in_background: false,
                vote_log_compact_bytes: [0, 10_000, u64::MAX][self.random.index(3)],
            },
            versions: if node.is_upgraded {
                NEXT_RELEASE
            } else {
                Versions {
                    revisions: &[FIRST],
                    extensions: if self.has_extension(n) { &[TALLY] } else { &[] },
                }
            },
            workers: None,
            verifiers: None,
            clock: host.clone(),
            metrics: host.clone(),
        };
        let mut node_config = NodeConfig::default();
        node_config.chain.id = plan.genesis.chain_id;
        node_config.chain.cryptography = plan.genesis.cryptography;
        if node.backup.is_some() {
            "backups".clone_into(&mut node_config.backup.target);
        }
        let connection = Connection {
            database: Arc::clone(&node.database),
            machine: node.disk.clone(),
        };
        let store = self.has_connection(n).then(|| StoreSpec {
            monitor: Arc::new(Monitor::new("postgresql", Box::new(connection.clone()), None)),
            connector: Arc::new(connection),
            patience: std::time::Duration::ZERO,
        });
        let spec = GroupSpec {
            genesis: plan.genesis.clone(),
            config: plan.configs[node.identity].clone(),
            settings_digest: None,
            installed: node.recovery_file.clone(),
            checkpoint: node.checkpoint_file.clone(),
            folder: FOLDER.into(),
            store,
            node: node_config,
            own: self.id(n),
        };
        (spec, env, host)
    }

    pub(super) fn open(&mut self, n: usize) -> Result<Process, HaltReason> {
        let (spec, env, host) = self.inputs(n);
        let source =
            OpenReplica::ledger_source(&spec, &env).map_err(|error| HaltReason::system_or(error.cause(), error))?;
        if source == LedgerSource::Backup {
            self.restore_at_start(n)?;
        }
        let engines = env.engines.clone();
        let node = &self.nodes[n];
        let mut open = match OpenReplica::open(spec, env) {
            Ok(open) => open,
            Err(OpenGroupError::VoteLog(VoteLogError::Corrupt { .. })) if node.record.has_corrupt_vote_log => {
                // The administrator does what the error says.
                self.reached.faults.insert(Fault::CorruptVoteLog);
                self.lose_files(n, LostFiles::VoteLog);
                return self.open(n);
            }
            Err(error) => return Err(HaltReason::system_or(error.cause(), error)),
        };
        let maintenance = open.take_maintenance();
        let started = open.start(node.hsm.clone(), host.clone(), host.clone());
        let replica = started.map_err(|error| HaltReason::system_or(HaltCause::Storage, error))?;
        Ok(Process {
            maintenance,
            replica,
            host,
            engines,
            tasks: Default::default(),
            is_halted: false,
        })
    }

    /// Ends a process at once.
    pub(crate) fn kill(&mut self, n: usize) {
        self.nodes[n].process = None;
        if let Some((disk, _)) = self.nodes[n].successor.take() {
            self.nodes[n].disk = disk;
        }
        for other in 0..self.nodes.len() {
            self.connect(other, n, false);
        }
    }

    /// Ends a process in an orderly way.
    pub(crate) fn stop(&mut self, n: usize) {
        let Some(replica) = self.nodes[n].replica() else { return };
        replica.request_stop();
        self.apply_effects(n);
        // Only tasks that were woken or have a timer run, so that a missing wake-up shows.
        for _ in 0..STOP_POLLS_MAX {
            let Some(process) = &mut self.nodes[n].process else {
                return;
            };
            let Some(kind) = TaskKind::ALL
                .into_iter()
                .find(|kind| process.tasks[*kind as usize].due_ms.take().is_some())
            else {
                break;
            };
            self.poll(n, kind);
        }
        let has_ended = self.nodes[n]
            .process
            .iter()
            .flat_map(|process| &process.tasks)
            .all(|slot| slot.task.is_none());
        self.judge(
            format_args!("node {n}"),
            require(has_ended, "progress", "it does not stop"),
        );
        if let Some(replica) = self.nodes[n].replica() {
            replica.complete_stop();
        }
        self.apply_effects(n);
        self.kill(n);
    }

    pub(crate) fn restart(&mut self, n: usize) {
        self.stop(n);
        self.start(n);
    }

    /// Makes sure that a task is polled within `wait_ms`, plus the random delay of a scheduler.
    fn schedule(&mut self, n: usize, kind: TaskKind, wait_ms: u64) {
        let Some(process) = &mut self.nodes[n].process else {
            return;
        };
        // A poll takes no simulated time, so this delay also stands for the time of the work.
        let delay_ms = match kind {
            TaskKind::Executor => self.random.between(1, 8),
            TaskKind::Writer => self.random.between(1, 40),
            TaskKind::SnapshotIndex => self.random.below(1_000),
            _ => u64::from(wait_ms == 0 && self.random.per_mille(200)),
        };
        let slot = &mut process.tasks[kind as usize];
        let now_ms = self.clock.now_ms();
        let at_ms = now_ms.saturating_add(wait_ms + delay_ms).max(slot.stalled_until_ms);
        if slot.due_ms.is_none_or(|due_ms| at_ms < due_ms) {
            slot.due_ms = Some(at_ms);
            self.clock.after(at_ms - now_ms, Event::Poll { node: n, task: kind });
        }
    }

    /// Keeps a task from running for this long.
    pub(crate) fn stall(&mut self, n: usize, kind: TaskKind, duration_ms: u64) {
        let Some(process) = &mut self.nodes[n].process else {
            return;
        };
        let slot = &mut process.tasks[kind as usize];
        slot.stalled_until_ms = self.clock.now_ms() + duration_ms;
        slot.due_ms = None;
        self.schedule(n, kind, 0);
    }

    pub(super) fn poll_if_due(&mut self, n: usize, kind: TaskKind) {
        let Some(process) = &mut self.nodes[n].process else {
            return;
        };
        let due_ms = &mut process.tasks[kind as usize].due_ms;
        if due_ms.take_if(|due_ms| *due_ms == self.clock.now_ms()).is_some() {
            self.poll(n, kind);
        }
    }

    /// Lets a task do one step.
    fn poll(&mut self, n: usize, kind: TaskKind) {
        let Some(process) = &mut self.nodes[n].process else {
            return;
        };
        let slot = &mut process.tasks[kind as usize];
        let Some(task) = &mut slot.task else { return };
        let now_ms = process.host.monotonic_ms();
        match task.poll() {
            NextPoll::Now => self.schedule(n, kind, 0),
            NextPoll::At(at_ms) => self.schedule(n, kind, at_ms.saturating_sub(now_ms)),
            NextPoll::WhenWoken => {}
            NextPoll::Never => slot.task = None,
        }
        let blocked_ms = self.nodes[n].hsm.take_blocked_ms();
        if blocked_ms > 0 {
            self.stall(n, kind, blocked_ms);
        }
        if matches!(kind, TaskKind::Prune | TaskKind::Join) {
            self.check_oldest(n);
        }
        self.apply_effects(n);
        if kind == TaskKind::Consensus {
            self.check_view(n);
        }
    }

    /// Carries out what a replica has done since the last call. It must follow every call into the replica.
    pub(crate) fn apply_effects(&mut self, n: usize) {
        self.trace.collect_log(self.clock.now_ms(), n);
        let Some(process) = &self.nodes[n].process else { return };
        let effects = std::mem::take(&mut process.host.state.lock().effects);
        let mut punished = Vec::new();
        for effect in effects {
            match effect {
                Effect::Spawn(kind, create) => {
                    if let Some(process) = &mut self.nodes[n].process {
                        process.tasks[kind as usize].task = Some(create());
                    }
                    self.schedule(n, kind, 0);
                }
                Effect::Wake(kind) => self.schedule(n, kind, 0),
                Effect::Send {
                    to,
                    is_broadcast,
                    frame,
                    vote_log,
                } => self.send(n, &to, is_broadcast, &frame, vote_log.as_ref()),
                Effect::Punish(peer) => punished.push(peer),
                Effect::Committed(height) => self.check_committed(n, height),
                Effect::Overlapped => {
                    self.counts.overlaps += 1;
                    self.reached.features.insert(Feature::Backlog);
                }
                Effect::Equivocation(offender) => {
                    self.counts.evidence += 1;
                    self.check_accusation(n, &offender, "signing twice");
                }
                Effect::Refused(sender, reason) => {
                    self.counts.refused += 1;
                    if reason.is_malice() {
                        self.check_accusation(n, &sender, reason.name());
                    }
                }
                Effect::FaultyTransaction { sender } => self.check_faulty_transaction(n, sender),
                Effect::VotesLost(height) => self.check_lost_votes(n, height),
                Effect::Compact { hits, misses } => {
                    self.counts.compact_hits += hits as u64;
                    self.counts.compact_misses += misses as u64;
                }
            }
        }
        self.handle_power_failure(n);
        // Last, because a disconnection calls into this replica again.
        for peer in punished {
            self.punish(n, &peer);
        }
        if let Some(process) = self.nodes[n].process.as_mut().filter(|process| !process.is_halted)
            && let Some(reason) = process.replica.halted().cloned()
        {
            process.is_halted = true;
            self.check_halt(n, &reason);
        }
    }

    /// Ends the process if the power has failed in one of its writes, and returns whether it has.
    pub(super) fn handle_power_failure(&mut self, n: usize) -> bool {
        let has_failed = self.nodes[n].disk.state().has_no_power;
        if has_failed {
            self.reached.faults.insert(Fault::CrashInWrite);
            self.cut_power(n);
        }
        has_failed
    }
}
