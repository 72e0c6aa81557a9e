//! [`LocalEdge`], which implements the planner's edge traits on a locked state directory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use althing_types::status::NodeStatus;
use jiff::{SignedDuration, Timestamp};

use crate::children::Children;
use crate::durable::Mode;
use crate::error::LocalError;
use crate::key_backup::restore::{Comparison, Decision};
use crate::key_backup::writer::Writer;
use crate::key_backup::{archive::Archive, stored, survey, takeover};
use crate::layout::Layout;
use crate::lock::Turn;
use crate::nodes::Runner;
use crate::place::LOOPBACK;
use crate::process::ProcessId;
use crate::program::Executable;
use crate::requests::NodeRequests;
use crate::requests::RecordedSettings;
use crate::view::LocalView;
use crate::{
    apply, brought, clock, durable, lock, observe, origin, place, ports, process, program, record, signers, supervisor,
    user_secrets,
};
use althing_planner::backup::target::declared;
use althing_planner::edge::{Apply, Observe, PlaceNodes, WriteStatus};
use althing_planner::governance::ChainView;
use althing_planner::health::status::{ConditionType, ObjectRef, ObjectStatus};
use althing_planner::manifest::Manifests;
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_planner::plan::{NamespacePlan, Observed, Placement, Ports, SecretFaults, Step};
use althing_planner::restarts::CANARY_SECONDS;
use althing_planner::restarts::DisruptionReason;

/// The interval between checks whether exited processes have been reaped.
const REAP_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long a supervisor waits before it tries again what an HSM has prevented.
const HSM_RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Describes the process listening on a loopback port; `None` if the port is free.
pub fn listener_on(port: u16) -> Option<String> {
    (!process::port::is_free(LOOPBACK, port)).then(|| process::port::holder(port))
}

/// Does the same as [`listener_on`], but ignores the node in `folder`, which its supervisor may have just started.
pub fn other_listener_on(port: u16, folder: &Path) -> Option<String> {
    let description = listener_on(port)?;
    let holder = process::port::holder_pid(port).and_then(ProcessId::of);
    (!holder.is_some_and(|it| it.runs_in(folder)) && !process::port::is_free(LOOPBACK, port)).then_some(description)
}

/// The settings for running nodes on this machine: the state directory, the node's executable, ports and timeouts.
#[derive(Clone, Debug)]
pub struct LocalSettings {
    /// The path of the state directory, which is created if it does not exist.
    pub state: PathBuf,
    /// The path of the node's executable.
    pub node_binary: PathBuf,
    /// The number added to all default ports, so that a second consortium can run on the same machine. It has no effect
    /// once the first node has been assigned its ports.
    pub port_offset: u16,
    /// How long one node must run a new executable before a second node is upgraded to it.
    pub canary_period: SignedDuration,
    /// How long to wait for a started process to listen or exit. Reaching the timeout is not an error.
    pub start_timeout: Duration,
    /// How long a process may take to exit after SIGTERM before it is killed.
    pub stop_timeout: Duration,
    /// How long to wait for the init process to reap stopped nodes.
    pub reap_timeout: Duration,
}

impl LocalSettings {
    /// Creates settings with the default timeouts and no port offset.
    pub fn new(state: impl Into<PathBuf>, node_binary: impl Into<PathBuf>) -> Self {
        Self {
            state: state.into(),
            node_binary: node_binary.into(),
            port_offset: 0,
            canary_period: SignedDuration::from_secs(CANARY_SECONDS.into()),
            start_timeout: Duration::from_secs(10),
            stop_timeout: Duration::from_secs(30),
            reap_timeout: Duration::from_secs(30),
        }
    }
}

/// The nodes and bridge agents that [`LocalEdge::stop_all`] has stopped.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StopReport {
    pub nodes: Vec<(Namespace, NodeName)>,
    /// The number of running bridge agents that were stopped.
    pub agents: usize,
    /// The pids of exited processes that the init process had not reaped by the timeout. These zombies hold neither
    /// memory nor ports.
    pub unreaped: Vec<u32>,
}

/// The data that was fetched over RPC from a namespace's running nodes, as input for the next plan.
#[derive(Clone, Debug, Default)]
pub struct LocalReports {
    /// The on-chain governance state of each group.
    pub chains: BTreeMap<GroupName, ChainView>,
    /// The status of each running node.
    pub nodes: BTreeMap<NodeName, NodeStatus>,
    /// The agencies' signed bundles of certificates and addresses that the nodes have received by gossip and that are
    /// not yet stored in the state directory.
    pub received: althing_planner::exchange::bundle_gossip::Received,
}

/// Applies the operator's plans on this machine, by writing a state directory and managing processes. It holds the
/// directory's lock until it is dropped.
#[derive(Debug)]
pub struct LocalEdge {
    pub(crate) runner: Runner,
    first: Ports,
    canary_period: SignedDuration,
    port_offset: u16,
    /// The node's executable, as it was when it was last examined.
    executable: Option<Executable>,
    /// For a supervisor, the name of the executable that the last `althing up` has accepted. It is `None` for a command.
    accepted_program: Option<String>,
    /// For a supervisor, why each node could not be started the last time.
    start_failures: BTreeMap<NodeName, String>,
    /// The SHA-256 digest of the bridge agent's executable. It is computed once, when first needed.
    agent_program: Option<String>,
    /// The same for the executable that relayers run.
    relayer_program: Option<String>,
    signers: signers::Signers,
    children: Children,
    reap_timeout: Duration,
    reports: BTreeMap<Namespace, LocalReports>,
    /// The nodes that ran, and did not answer, in the latest and in the previous request for their status.
    silent: [BTreeSet<NodeName>; 2],
    /// The problems with Secrets that manifests name. `place` finds them and keeps them here for `observe`, which has
    /// no access to the manifests.
    secret_faults: SecretFaults,
    /// What the last key backup has, if the manifests declare backups. `place` finds that out for `observe` too.
    saved_keys: Option<althing_planner::plan::SavedKeys>,
    key_backups: Writer,
    /// Whether a node was seen running, or the backup target was asked whether another machine has taken over.
    may_start: bool,
    takeover: takeover::Watch,
    /// The only nodes whose processes may be started or stopped, if [`Self::restrict_to`] has named some.
    only: Option<BTreeSet<NodeName>>,
    /// A node whose restart is planned on trial, without a stored request.
    trial_restart: Option<NodeName>,
    /// The locks of a command. A supervisor takes a [`Turn`] for each round instead.
    locks: Option<(lock::Lock, Option<Turn>)>,
}

impl LocalEdge {
    /// Locks the state directory for a command, creating it if needed, and removes the temporary files of an interrupted run.
    ///
    /// # Errors
    ///
    /// Fails if the directory is locked, inaccessible, a copy or of another format version, or if the port offset is too
    /// large.
    pub fn open(settings: LocalSettings) -> Result<Self, LocalError> {
        let edge = Self::open_even_a_copy(settings)?;
        origin::require_original(edge.layout())?;
        if !edge.layout().origin().exists() {
            origin::record(edge.layout())?;
        }
        Ok(edge)
    }

    /// Does the same as [`Self::open`], and accepts a copy too. The caller must start nothing in it.
    ///
    /// # Errors
    ///
    /// Fails for the other reasons of [`Self::open`].
    pub fn open_even_a_copy(settings: LocalSettings) -> Result<Self, LocalError> {
        let layout = Layout::new(&settings.state);
        let locks = Some((lock::Lock::take(&layout)?, Some(Turn::of_command(&layout)?)));
        durable::remove_copies(layout.root())?;
        durable::remove_temporaries(layout.root())?;
        Ok(Self {
            locks,
            ..Self::new(settings)?
        })
    }

    /// Creates the edge of a supervisor, with the settings of the last `althing up`. Returns `None` if there was none. The new
    /// edge takes over the child processes of `former`.
    ///
    /// It takes no lock, so each round needs a [`Turn`]. It starts a crashed process again only after a delay, and goes on
    /// with a plan if a node cannot be started.
    ///
    /// # Errors
    ///
    /// Fails if the settings cannot be read.
    pub fn supervising(state: &Path, former: Option<Self>) -> Result<Option<Self>, LocalError> {
        let Some(recorded) = durable::read_json::<RecordedSettings>(&Layout::new(state).settings())? else {
            return Ok(None);
        };
        let mut children = former.map(|it| it.children).unwrap_or_default();
        children.backs_off = true;
        children.forget_starts();
        let edge = Self::new(LocalSettings {
            port_offset: recorded.port_offset,
            canary_period: recorded.canary_period,
            ..LocalSettings::new(state, recorded.node_binary)
        })?;
        Ok(Some(Self {
            accepted_program: Some(recorded.executable.name.clone()),
            executable: Some(recorded.executable),
            children,
            ..edge
        }))
    }

    fn new(settings: LocalSettings) -> Result<Self, LocalError> {
        let runner = Runner {
            layout: Layout::new(settings.state),
            binary: settings.node_binary,
            listen: LOOPBACK,
            is_dry_run: false,
            start_timeout: settings.start_timeout,
            stop_timeout: settings.stop_timeout,
        };
        let first = ports::first_ports(settings.port_offset).ok_or(LocalError::PortOffset {
            found: settings.port_offset,
        })?;
        Ok(Self {
            runner,
            first,
            canary_period: settings.canary_period,
            port_offset: settings.port_offset,
            executable: None,
            accepted_program: None,
            start_failures: BTreeMap::new(),
            agent_program: None,
            relayer_program: None,
            signers: signers::Signers::default(),
            children: Children::default(),
            reap_timeout: settings.reap_timeout,
            reports: BTreeMap::new(),
            silent: Default::default(),
            secret_faults: BTreeMap::new(),
            saved_keys: None,
            key_backups: Writer::default(),
            may_start: false,
            takeover: takeover::Watch::default(),
            only: None,
            trial_restart: None,
            locks: None,
        })
    }

    /// Removes the child processes that have ended from the process table.
    pub fn reap(&mut self) {
        self.children.reap();
    }

    /// Prepares a supervisor's edge for its next round. Fails if a newer program has changed the directory's format.
    pub fn begin_round(&mut self) -> Result<(), LocalError> {
        self.children.reap();
        let signers = &mut self.signers;
        if signers.forgotten_at.is_none_or(|at| at.elapsed() > HSM_RETRY_INTERVAL) {
            signers.forgotten_at = Some(Instant::now());
            signers.problems.clear();
            signers.failed_steps.clear();
        }
        lock::check_format(self.layout())
    }

    /// Stores the settings with which this edge was opened, for the supervisor. Fails if the node's executable cannot be read.
    pub fn record_settings(&mut self) -> Result<(), LocalError> {
        let settings = RecordedSettings {
            executable: self.examine_executable()?,
            node_binary: self.runner.binary.clone(),
            port_offset: self.port_offset,
            canary_period: self.canary_period,
        };
        durable::write_json(&self.layout().settings(), &settings, Mode::Public)
    }

    fn examine_executable(&mut self) -> Result<Executable, LocalError> {
        let found = Executable::at(&self.runner.binary, self.executable.as_ref())?;
        Ok(self.executable.insert(found).clone())
    }

    /// Returns whether this is a supervisor's edge, and the node's executable has changed since the last `althing up`.
    pub fn has_other_program(&self) -> bool {
        let both = self.accepted_program.as_ref().zip(self.executable.as_ref());
        both.is_some_and(|(accepted, found)| *accepted != found.name)
    }

    /// Ends a supervisor that runs in the background, and starts `program` with `arguments` as the new one.
    pub fn replace_supervisor(&self, program: &Path, arguments: &[String]) -> Result<(), LocalError> {
        supervisor::end_background(self.layout())?;
        supervisor::start(self.layout(), program, arguments)
    }

    /// Lets the supervisor run its rounds for `time`. Fails if its last round does not end.
    pub fn yield_to_supervisor(&mut self, time: Duration) -> Result<(), LocalError> {
        if let Some((_, turn)) = &mut self.locks {
            *turn = None;
            std::thread::sleep(time);
            *turn = Some(Turn::of_command(&self.runner.layout)?);
        }
        Ok(())
    }

    /// Records whether everything is to stay stopped. Fails if the marker file cannot be changed.
    pub fn set_down(&self, is_down: bool) -> Result<(), LocalError> {
        let marker = self.layout().down();
        if is_down {
            durable::replace(&marker, b"", Mode::Public)
        } else {
            durable::remove(&marker)
        }
    }

    /// Changes the stored requests for the nodes of a namespace. Fails if their file cannot be read or written.
    pub fn update_requests(
        &mut self,
        namespace: &Namespace,
        change: impl FnOnce(&mut NodeRequests),
    ) -> Result<(), LocalError> {
        self.trial_restart = None;
        NodeRequests::update(self.layout(), namespace, change)
    }

    /// Makes a copy of a state directory the original. Its nodes stay stopped until the next `althing up`.
    ///
    /// `is_current` declares that the original has not run since the copy was made. Otherwise the copy may lack later keys, so
    /// it counts as restored from an old backup.
    ///
    /// # Errors
    ///
    /// Fails if a node of the original runs on this machine, or if a copy that is not current has ledgers.
    pub fn adopt(&self, is_current: bool) -> Result<(), LocalError> {
        let layout = self.layout();
        for namespace in LocalView::new(layout.root()).namespaces()? {
            for record in record::all(layout, &namespace)? {
                if let Some(id) = record.id.filter(ProcessId::is_alive) {
                    let node = record.process.node;
                    return Err(LocalError::OriginalRuns { node, pid: id.pid });
                }
            }
            if is_current {
                continue;
            }
            for node in observe::data(layout, &namespace)? {
                if !durable::entries(&layout.data(&namespace, &node))?.is_empty() {
                    let folder = layout.namespace(&namespace);
                    return Err(LocalError::CopiedData { folder });
                }
            }
            stored::begin_restore(layout, &namespace)?;
        }
        self.set_down(true)?;
        origin::record(layout)
    }

    /// Writes the files of a key backup. `is_newest` says whether that is the newest one in the Consortium's target.
    ///
    /// # Errors
    ///
    /// Fails if the state directory has other keys, or cannot be written.
    pub fn restore(&self, archive: &Archive, is_newest: bool) -> anyhow::Result<()> {
        Comparison::of(self.layout(), archive)?.write(self.layout(), is_newest)
    }

    /// Records a decision about a restore. Fails if it needs a restore, and there was none.
    pub fn decide(&self, namespace: &Namespace, decision: &Decision) -> anyhow::Result<()> {
        decision.record(self.layout(), namespace)
    }

    /// Returns whether a key backup is being listed or uploaded.
    pub const fn is_backing_up(&self) -> bool {
        self.key_backups.is_transferring()
    }

    /// Removes the stored condition `KeysBackedUp`, so that the next one is known to describe the present manifests. Fails if the
    /// statuses cannot be read or written.
    pub fn forget_key_backup_condition(&mut self, namespace: &Namespace) -> Result<(), LocalError> {
        let mut statuses = LocalView::new(self.layout().root()).statuses(namespace)?;
        for status in &mut statuses {
            status.conditions.retain(|it| it.kind != ConditionType::KeysBackedUp);
        }
        self.write_statuses(namespace, &statuses)
    }

    /// Returns the paths within the state directory.
    pub const fn layout(&self) -> &Layout {
        &self.runner.layout
    }

    /// Returns how long one node must run a new executable before a second node is upgraded to it.
    pub const fn canary_period(&self) -> SignedDuration {
        self.canary_period
    }

    /// Stores the data that the caller has fetched from running nodes, as input for the next plan. `LocalEdge` makes no
    /// RPC calls itself.
    pub fn set_reports(&mut self, namespace: &Namespace, reports: LocalReports) {
        let running = LocalView::new(self.layout().root())
            .processes(namespace)
            .unwrap_or_default();
        let running = running
            .into_iter()
            .filter(|it| it.pid.is_some())
            .map(|it| it.process.node);
        self.silent.swap(0, 1);
        self.silent[0] = running.filter(|node| !reports.nodes.contains_key(node)).collect();
        self.reports.insert(namespace.clone(), reports);
    }

    /// Returns how far the wall clock has jumped since the last call of [`Self::trust_clock`], or `None` if no jump is
    /// detected. A negative value is a jump backwards. Fails if the stored reading is unreadable.
    pub fn clock_jump(&self, now: Timestamp) -> Result<Option<SignedDuration>, LocalError> {
        let trusted: Option<clock::ClockSnapshot> = durable::read_json(&self.layout().clock())?;
        Ok(trusted.and_then(|trusted| clock::ClockSnapshot::take(now)?.jump_since(&trusted)))
    }

    /// Records `now` as the correct time, against which later clock jumps are detected. Fails if the file cannot be
    /// written.
    pub fn trust_clock(&self, now: Timestamp) -> Result<(), LocalError> {
        let path = self.layout().clock();
        let stored: Option<clock::ClockSnapshot> = durable::read_json(&path).unwrap_or_default();
        match clock::ClockSnapshot::take(now) {
            Some(reading)
                if !stored.is_some_and(|it| reading.is_close_to(&it) && reading.jump_since(&it).is_none()) =>
            {
                durable::write_json(&path, &reading, Mode::Public)
            }
            _ => Ok(()),
        }
    }

    /// Leaves the processes of all nodes but these as they are, whatever a plan says. Without any, no bridge agent is
    /// started either.
    pub fn restrict_to(&mut self, nodes: impl IntoIterator<Item = NodeName>) {
        self.only = Some(nodes.into_iter().collect());
    }

    /// Makes the following plans show whether the rules of a rolling restart allow a restart of `node`. The next call of
    /// [`Self::update_requests`] ends that.
    pub fn try_restart(&mut self, node: NodeName) {
        self.trial_restart = Some(node);
    }

    /// Returns whether an HSM has prevented this step. Such a step is skipped from then on, and is no error of the round.
    pub fn is_prevented(&self, step: &Step) -> bool {
        // The times in the order of a certificate change with each plan.
        let is_same = |failed: &Step| failed.to_string() == step.to_string();
        self.signers.failed_steps.iter().any(is_same)
    }

    /// Returns a message for each signer that does not work, for each step that an HSM has prevented, and for each node
    /// that a supervisor could not start.
    pub fn problems(&self) -> impl Iterator<Item = &str> {
        let all = self.signers.problems.iter().chain(self.start_failures.values());
        all.map(String::as_str)
    }

    /// Stops a supervisor in the background and all bridge agents, then all nodes in parallel, and then the signers of HSMs. Keys, files and data are kept. Waits until the
    /// processes are reaped, or until the reap timeout.
    ///
    /// # Errors
    ///
    /// Fails if the process records are inaccessible, or if a process survives SIGKILL.
    pub fn stop_all(&mut self) -> Result<StopReport, LocalError> {
        self.stop_all_with(Runner::stop)
    }

    /// Does the same as [`Self::stop_all`] before a container ends. The nodes' records stay, so that even a node that cannot be
    /// planned at present starts again as it was.
    ///
    /// # Errors
    ///
    /// Fails for the reasons of [`Self::stop_all`].
    pub fn interrupt_all(&mut self) -> Result<StopReport, LocalError> {
        self.stop_all_with(Runner::end)
    }

    fn stop_all_with(
        &mut self,
        stop_node: fn(&Runner, &Namespace, &NodeName) -> Result<Option<ProcessId>, LocalError>,
    ) -> Result<StopReport, LocalError> {
        let supervisor = supervisor::end_background(self.layout())?;
        let view = LocalView::new(self.layout().root());
        let nodes: Vec<_> = view
            .nodes()?
            .into_iter()
            .map(|node| (node.process.namespace, node.process.node))
            .collect();
        let runner = &self.runner;
        let mut of_agents = vec![];
        for namespace in view.namespaces()? {
            of_agents.extend(runner.stop_agents(&namespace, |_| true)?);
        }
        let agents = of_agents.len();
        for namespace in view.namespaces()? {
            of_agents.extend(runner.stop_relayers(&namespace, |_| true)?);
        }
        let ended = std::thread::scope(|scope| {
            let stops: Vec<_> = nodes
                .iter()
                .map(|(namespace, node)| scope.spawn(move || stop_node(runner, namespace, node)))
                .collect();
            // The result of a thread that panicked is skipped.
            stops
                .into_iter()
                .filter_map(|stop| stop.join().ok())
                .collect::<Result<Vec<_>, _>>()
        })?;
        let mut ended: Vec<_> = ended.into_iter().flatten().chain(of_agents).chain(supervisor).collect();
        for namespace in view.namespaces()? {
            ended.extend(runner.stop_signers(&namespace, |_| true)?);
        }
        let unreaped = self.wait_until_unlisted(ended);
        Ok(StopReport {
            nodes,
            agents,
            unreaped,
        })
    }

    /// Waits until these exited processes are reaped, and returns those still listed at the timeout. A node outlives the run that started
    /// it, so its parent is process 1, which may reap it late.
    fn wait_until_unlisted(&mut self, mut ended: Vec<ProcessId>) -> Vec<u32> {
        let started = Instant::now();
        loop {
            self.children.reap();
            ended.retain(ProcessId::is_listed);
            if ended.is_empty() || started.elapsed() >= self.reap_timeout {
                return ended.into_iter().map(|id| id.pid).collect();
            }
            std::thread::sleep(REAP_POLL_INTERVAL);
        }
    }
}

/// Stores the manifests that have been applied, for [`LocalView::applied`]. Fails if the file cannot be written.
pub fn store_applied(
    layout: &Layout,
    namespace: &Namespace,
    documents: &[serde_json::Value],
) -> Result<(), LocalError> {
    durable::write_json(&layout.applied(namespace), &documents, Mode::Private)
}

impl Observe for LocalEdge {
    type Error = LocalError;

    fn observe(&mut self, namespace: &Namespace) -> Result<Observed, LocalError> {
        self.children.reap();
        let LocalReports {
            chains,
            nodes,
            received,
        } = self.reports.get(namespace).cloned().unwrap_or_default();
        let requested = NodeRequests::read(self.layout(), namespace)?.restarts.into_iter();
        let restarts = requested.chain(self.trial_restart.clone());
        let mut observed = observe::observe(&self.runner, namespace)?;
        observed.keys.saved_keys = self.saved_keys.clone();
        observed.keys.restore = stored::restore(self.layout(), namespace)?;
        observed.credentials.secret_faults = self.secret_faults.clone();
        observed.nodes.canary_period = self.canary_period;
        observed.nodes.restarts = restarts
            .map(|node| (node, DisruptionReason::RestartRequested))
            .collect();
        observed.answers.chains = chains;
        observed.answers.received = received;
        observed.answers.unresponsive = &self.silent[0] & &self.silent[1];
        Ok(observed.with_reports(nodes))
    }
}

impl PlaceNodes for LocalEdge {
    fn place(&mut self, all: &Manifests, namespace: &Namespace) -> Result<Placement, LocalError> {
        if self.layout().restoring(namespace).exists() {
            return Err(LocalError::RestoreInterrupted);
        }
        self.saved_keys = None;
        if all.namespaces.get(namespace).and_then(declared).is_some() {
            if self.runner.is_dry_run {
                // A dry run shows what happens once the backups have succeeded.
                stored::BackupSecret::create(self.layout(), namespace, &Default::default())?;
            } else {
                // An unreadable file is reported with the key backups, and must not keep a node from being restarted.
                let present = Archive::of(self.layout(), all, namespace);
                self.saved_keys = Some(present.map(|it| survey::saved_keys(&it)).unwrap_or_default());
            }
        }
        let with_generated = user_secrets::with_generated(self.layout(), all, namespace);
        self.secret_faults = user_secrets::faults(&with_generated, namespace);
        let mut placement = place::place(&self.runner.layout, self.first, all, namespace)?;
        for (node, endpoint) in &mut placement {
            endpoint.program = Some(self.examine_executable()?.name);
            // Only a command begins an upgrade. A node that is not running cannot keep its program.
            if self.has_other_program()
                && let Some(found) = record::read(self.layout(), namespace, node)?
                && self.runner.live(&found).is_some()
            {
                endpoint.program = found.process.image().cloned();
            }
        }
        Ok(placement)
    }
}

impl Apply for LocalEdge {
    fn apply(&mut self, namespace: &Namespace, step: &Step, _now: Timestamp) -> Result<(), LocalError> {
        if self.is_prevented(step) {
            return Ok(());
        }
        if let Step::StartProcess(process) | Step::RestartProcess(process) = step {
            self.start_failures.remove(&process.node);
            NodeRequests::update(self.layout(), namespace, |it| {
                it.restarts.retain(|node| *node != process.node)
            })?;
        }
        match apply::apply(&self.runner, &mut self.children, namespace, step) {
            // No other step of the plan needs the result, and one agency's HSM must not hold up the others.
            Err(error @ LocalError::Signer { .. }) => {
                self.signers.problems.insert(error.to_string());
                self.signers.failed_steps.push(step.clone());
                Ok(())
            }
            Err(ref error @ (LocalError::PortTaken { ref node, .. } | LocalError::EndedAtOnce { ref node, .. }))
                if self.children.backs_off =>
            {
                self.start_failures.insert(node.clone(), error.to_string());
                Ok(())
            }
            result => result,
        }
    }

    fn is_wanted(&self, step: &Step) -> bool {
        let is_due = match step {
            Step::StartProcess(it) => {
                let folder = self.layout().node(&it.namespace, &it.node);
                self.children.may_start(&folder, Instant::now())
            }
            _ => true,
        };
        let allowed = self.only.as_ref().zip(step.process());
        is_due && allowed.is_none_or(|(only, node)| only.contains(node))
    }

    fn take_keys(
        &mut self,
        all: &Manifests,
        manifests: &althing_planner::manifest::NamespaceManifests,
    ) -> Result<(), LocalError> {
        brought::take(self.layout(), all, manifests)
    }

    fn write_secrets(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
        let all = user_secrets::with_generated(self.layout(), all, &plan.namespace);
        user_secrets::write(self.layout(), &all, plan)
    }

    fn check_starts(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
        let namespace = &plan.namespace;
        let is_supervisor = self.children.backs_off;
        self.may_start = self.may_start || !LocalView::new(self.layout().root()).live_processes().is_empty();
        let starts = plan.steps.iter().any(|it| matches!(it, Step::StartProcess(_)));
        let wait = match (self.may_start, starts, is_supervisor) {
            (false, true, true) => takeover::Wait::Retries,
            (false, true, false) => takeover::Wait::OneAttempt,
            (_, _, true) => takeover::Wait::No,
            (_, _, false) => return Ok(()),
        };
        let checked = self.takeover.check(&self.runner, (all, namespace), wait);
        if matches!(checked, Err(LocalError::TakenOver { .. })) {
            self.may_start = false;
            for found in record::all(self.layout(), namespace)? {
                self.runner.end(namespace, &found.process.node)?;
            }
            self.runner.stop_agents(namespace, |_| true)?;
            self.runner.stop_relayers(namespace, |_| true)?;
            return checked;
        }
        self.may_start |= starts;
        // A damaged record is reported with the key backups, and must not keep a node from being restarted.
        if wait == takeover::Wait::No { Ok(()) } else { checked }
    }

    fn back_up_keys(&mut self, all: &Manifests, plan: &mut NamespacePlan, now: Timestamp) {
        let is_busy = plan.steps.iter().any(|it| !self.is_prevented(it));
        self.key_backups.advance(&self.runner, all, plan, is_busy, now);
    }

    fn run_signers(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<bool, LocalError> {
        if self.signers.program.is_none() && !plan.desired.signers.is_empty() {
            let binary = self.runner.binary.with_file_name(althing_signer_types::PROGRAM);
            self.signers.program = program::sha256(&binary).ok();
        }
        self.runner
            .run_signers(all, plan, &mut self.signers, &mut self.children)
    }

    fn run_agents(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
        if self.only.as_ref().is_some_and(BTreeSet::is_empty) {
            return Ok(());
        }
        if self.agent_program.is_none() && !plan.desired.agents.is_empty() {
            self.agent_program = program::sha256(&self.runner.agent_binary()).ok();
        }
        if self.relayer_program.is_none() && !plan.desired.relayers.is_empty() {
            self.relayer_program = program::sha256(&self.runner.binary.with_file_name("althing")).ok();
        }
        let program = self.relayer_program.as_deref();
        self.runner.run_relayers(all, plan, program, &mut self.children)?;
        let program = self.agent_program.as_deref();
        self.runner.run_agents(all, plan, program, &mut self.children)
    }

    fn keep_accepted(&mut self, namespace: &Namespace, specs: &BTreeMap<ObjectRef, String>) -> Result<(), LocalError> {
        if observe::accepted(self.layout(), namespace)? == *specs {
            return Ok(());
        }
        let pairs: Vec<_> = specs.iter().collect();
        durable::write_json(&self.layout().accepted(namespace), &pairs, Mode::Public)
    }

    fn keep_access(&mut self, plan: &NamespacePlan) -> Result<bool, LocalError> {
        let before = observe::access(self.layout(), &plan.namespace)?;
        let mut records = before.clone();
        records.extend(plan.desired.access.clone());
        let has_changed = records != before;
        if has_changed {
            durable::write_json(&self.layout().access(&plan.namespace), &records, Mode::Public)?;
        }
        Ok(has_changed)
    }

    fn keep_bundles(&mut self, namespace: &Namespace, records: BTreeMap<AgencyName, String>) -> Result<(), LocalError> {
        if observe::bundles(self.layout(), namespace)? == records {
            return Ok(());
        }
        durable::write_json(&self.layout().bundles(namespace), &records, Mode::Public)
    }
}

impl WriteStatus for LocalEdge {
    fn write_statuses(&mut self, namespace: &Namespace, statuses: &[ObjectStatus]) -> Result<(), LocalError> {
        let path = self.layout().statuses(namespace);
        let written: Vec<ObjectStatus> = durable::read_json(&path)?.unwrap_or_default();
        if written == statuses {
            Ok(())
        } else {
            durable::write_json(&path, &statuses, Mode::Public)
        }
    }
}
