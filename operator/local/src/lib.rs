//! Runs the operator's plans on one machine, as folders and background processes. This is the *local edge*, the I/O
//! layer behind `althing up`.
//!
//! ```text
//! NamespacePlan ──apply──▶ <state>/<namespace>/{identities,genesis,nodes,processes}   (layout.rs)
//!                              │                     └─▶ althing-node -c config.ini, detached
//! Observed ◀──observe──────────┘
//! ```
//!
//! [`LocalEdge`] locks the state directory and changes it. [`LocalView`] reads it without a lock.
//!
//! # Invariants
//!
//! - A key is generated once and never overwritten. The only exception is a registrar's key that the user supplies.
//! - A file exists completely or not at all.
//! - Only processes that this edge started are signalled. They are identified by pid, start time and boot id.
//!
//! # Modules
//!
//! - `layout` defines the paths in the state directory, `lock` guards it, and `durable` writes its files atomically.
//! - `observe` reads the state for planning, and `view` reads it for other commands.
//! - `place` and `ports` assign addresses and ports to nodes.
//! - `apply` executes a plan's steps, using `keys` and `certificates`.
//! - `brought` imports private keys from Secrets, and `user_secrets` writes other Secrets as files.
//! - `supervise` starts and stops nodes, and `agents` does so for bridge agents. They build on `process` (operating
//!   system calls), `record` (pid files) and `program` (digests of executables).
//! - `dry_run` plans on a copy of the state directory.
//! - `clock` detects jumps of the wall clock, and `error` has the error type.

mod agents;
mod apply;
mod brought;
mod certificates;
mod clock;
mod dry_run;
mod durable;
mod error;
mod keys;
mod layout;
mod lock;
mod observe;
mod place;
mod ports;
mod process;
mod program;
mod record;
mod signers;
mod stateless;
mod supervise;
#[cfg(test)]
mod tests;
mod user_secrets;
mod view;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use althing_types::status::NodeStatus;
use jiff::{SignedDuration, Timestamp};

pub use agents::LocalAgent;
pub use dry_run::{DryRun, dry_run};
pub use error::LocalError;
pub use layout::Layout;
pub use process::ProcessId;
pub use view::{LocalNode, LocalView};

use althing_planner::edge::{Apply, Observe, PlaceNodes, WriteStatus};
use althing_planner::governance::ChainView;
use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::manifest::Manifests;
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_planner::plan::{NamespacePlan, Observed, Placement, Ports, SecretFaults, Step};
use althing_planner::restarts::CANARY_SECONDS;
use althing_planner::restarts::DisruptionReason;
use durable::Mode;
use supervise::{Children, Supervisor};

/// The file name of the node's binary.
pub const NODE_BINARY: &str = "althing-node";
/// The interval between checks whether exited processes have been reaped.
const REAP_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The default address on which the nodes of one machine listen and connect to each other.
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// Describes the process listening on a loopback port; `None` if the port is free.
pub fn listener_on(port: u16) -> Option<String> {
    (!process::port::is_free(LOOPBACK, port)).then(|| process::port::holder(port))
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
    supervisor: Supervisor,
    first: Ports,
    canary_period: SignedDuration,
    /// The identifier of the node's executable, derived from its digest. It is computed once, when first needed.
    program: Option<String>,
    /// The SHA-256 digest of the bridge agent's executable. It is computed once, when first needed.
    agent_program: Option<String>,
    signers: signers::Signers,
    children: Children,
    reap_timeout: Duration,
    reports: BTreeMap<Namespace, LocalReports>,
    /// The problems with Secrets that manifests name. `place` finds them and keeps them here for `observe`, which has
    /// no access to the manifests.
    secret_faults: SecretFaults,
    /// The only node whose process may be started or stopped, if [`Self::restrict_to`] has named one.
    only: Option<NodeName>,
    /// The nodes for which [`Self::request_restart`] has asked, and that have not been started since.
    restarts: BTreeMap<NodeName, DisruptionReason>,
    _lock: lock::Lock,
}

impl LocalEdge {
    /// Locks the state directory, creating it if needed, and removes the temporary files of an interrupted run.
    ///
    /// # Errors
    ///
    /// Fails if the directory is locked, inaccessible or of another format version, or if the port offset is too large.
    pub fn open(settings: LocalSettings) -> Result<Self, LocalError> {
        let layout = Layout::new(settings.state);
        let lock = lock::Lock::take(&layout)?;
        durable::remove_copies(layout.root())?;
        durable::remove_temporaries(layout.root())?;
        let supervisor = Supervisor {
            layout,
            binary: settings.node_binary,
            listen: LOOPBACK,
            start_timeout: settings.start_timeout,
            stop_timeout: settings.stop_timeout,
        };
        let first = ports::first_ports(settings.port_offset).ok_or(LocalError::PortOffset {
            found: settings.port_offset,
        })?;
        Ok(Self {
            supervisor,
            first,
            canary_period: settings.canary_period,
            program: None,
            agent_program: None,
            signers: signers::Signers::default(),
            children: Children::new(),
            reap_timeout: settings.reap_timeout,
            reports: BTreeMap::new(),
            secret_faults: BTreeMap::new(),
            only: None,
            restarts: BTreeMap::new(),
            _lock: lock,
        })
    }

    /// Returns the paths within the state directory.
    pub const fn layout(&self) -> &Layout {
        &self.supervisor.layout
    }

    /// Returns how long one node must run a new executable before a second node is upgraded to it.
    pub const fn canary_period(&self) -> SignedDuration {
        self.canary_period
    }

    /// Stores the data that the caller has fetched from running nodes, as input for the next plan. `LocalEdge` makes no
    /// RPC calls itself.
    pub fn set_reports(&mut self, namespace: &Namespace, reports: LocalReports) {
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
        let write = |reading| durable::write_json(&self.layout().clock(), &reading, Mode::Public);
        clock::ClockSnapshot::take(now).map_or(Ok(()), write)
    }

    /// Leaves the processes of all nodes but `node` as they are, whatever a plan says.
    pub fn restrict_to(&mut self, node: NodeName) {
        self.only = Some(node);
    }

    /// Makes the following plans restart `node` once, under the rules of a rolling restart.
    pub fn request_restart(&mut self, node: NodeName) {
        self.restarts.insert(node, DisruptionReason::RestartRequested);
    }

    /// Returns whether an HSM has prevented this step. Such a step is skipped from then on, and is no error of the round.
    pub fn is_prevented(&self, step: &Step) -> bool {
        // The times in the order of a certificate change with each plan.
        let is_same = |failed: &Step| failed.to_string() == step.to_string();
        self.signers.failed_steps.iter().any(is_same)
    }

    /// Returns a message for each signer that does not work, and for each step that an HSM has prevented.
    pub fn signer_problems(&self) -> impl Iterator<Item = &str> {
        self.signers.problems.iter().map(String::as_str)
    }

    /// Stops all bridge agents, then all nodes in parallel, and then the signers of HSMs. Keys, files and data are kept. Waits until the
    /// processes are reaped, or until the reap timeout.
    ///
    /// # Errors
    ///
    /// Fails if the process records are inaccessible, or if a process survives SIGKILL.
    pub fn stop_all(&mut self) -> Result<StopReport, LocalError> {
        let view = LocalView::new(self.layout().root());
        let nodes: Vec<_> = view
            .nodes()?
            .into_iter()
            .map(|node| (node.process.namespace, node.process.node))
            .collect();
        let supervisor = &self.supervisor;
        let mut of_agents = vec![];
        for namespace in view.namespaces()? {
            of_agents.extend(supervisor.stop_agents(&namespace, |_| true)?);
        }
        let agents = of_agents.len();
        let ended = std::thread::scope(|scope| {
            let stops: Vec<_> = nodes
                .iter()
                .map(|(namespace, node)| scope.spawn(move || supervisor.stop(namespace, node)))
                .collect();
            // The result of a thread that panicked is skipped.
            stops
                .into_iter()
                .filter_map(|stop| stop.join().ok())
                .collect::<Result<Vec<_>, _>>()
        })?;
        let mut ended: Vec<_> = ended.into_iter().flatten().chain(of_agents).collect();
        for namespace in view.namespaces()? {
            ended.extend(supervisor.stop_signers(&namespace, |_| true)?);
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
            self.reap_children();
            ended.retain(ProcessId::is_listed);
            if ended.is_empty() || started.elapsed() >= self.reap_timeout {
                return ended.into_iter().map(|id| id.pid).collect();
            }
            std::thread::sleep(REAP_POLL_INTERVAL);
        }
    }

    fn reap_children(&mut self) {
        self.children.retain_mut(|child| matches!(child.try_wait(), Ok(None)));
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
        self.reap_children();
        let LocalReports {
            chains,
            nodes,
            received,
        } = self.reports.get(namespace).cloned().unwrap_or_default();
        Ok(Observed {
            canary_period: self.canary_period,
            chains,
            received,
            live_sealers: nodes
                .values()
                .flat_map(|report| &report.groups)
                .filter(|(_, group)| group.takes_part())
                .flat_map(|(id, group)| group.live.iter().map(|sealer| (*id, *sealer)))
                .collect(),
            opening: nodes
                .iter()
                .flat_map(|(node, report)| report.groups.iter().map(move |group| (node, group)))
                .filter(|(_, (_, group))| group.is_opening())
                .map(|(node, (id, _))| (node.clone(), *id))
                .collect(),
            checkpoint_reports: nodes
                .iter()
                .map(|(node, report)| (node.clone(), report.groups.clone()))
                .collect(),
            encryption: nodes
                .iter()
                .filter_map(|(node, report)| Some((node.clone(), report.encryption.clone()?)))
                .collect(),
            signer_problems: nodes
                .iter()
                .filter_map(|(node, report)| Some((node.clone(), report.signer_problem.clone()?)))
                .collect(),
            protocol_versions: nodes
                .iter()
                .map(|(node, report)| (node.clone(), report.protocol_version))
                .collect(),
            stores: nodes
                .iter()
                .map(|(node, report)| (node.clone(), report.stores.clone()))
                .collect(),
            secret_faults: self.secret_faults.clone(),
            restarts: self.restarts.clone(),
            tls: nodes.into_iter().map(|(node, report)| (node, report.tls)).collect(),
            ..observe::observe(&self.supervisor, namespace)?
        })
    }
}

impl PlaceNodes for LocalEdge {
    fn place(&mut self, all: &Manifests, namespace: &Namespace) -> Result<Placement, LocalError> {
        self.secret_faults = user_secrets::faults(all, namespace);
        let mut placement = place::place(&self.supervisor.layout, self.first, all, namespace)?;
        for endpoint in placement.values_mut() {
            if self.program.is_none() {
                self.program = Some(program::name(&self.supervisor.binary)?);
            }
            endpoint.program.clone_from(&self.program);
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
            self.restarts.remove(&process.node);
        }
        match apply::apply(&self.supervisor, &mut self.children, namespace, step) {
            // No other step of the plan needs the result, and one agency's HSM must not hold up the others.
            Err(error @ LocalError::Signer { .. }) => {
                self.signers.problems.insert(error.to_string());
                self.signers.failed_steps.push(step.clone());
                Ok(())
            }
            result => result,
        }
    }

    fn is_wanted(&self, step: &Step) -> bool {
        self.only
            .as_ref()
            .zip(step.process())
            .is_none_or(|(only, node)| only == node)
    }

    fn take_keys(
        &mut self,
        all: &Manifests,
        manifests: &althing_planner::manifest::NamespaceManifests,
    ) -> Result<(), LocalError> {
        brought::take(self.layout(), all, manifests)
    }

    fn write_secrets(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
        user_secrets::write(self.layout(), all, plan)
    }

    fn run_signers(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<bool, LocalError> {
        if self.signers.program.is_none() && !plan.desired.signers.is_empty() {
            let binary = self.supervisor.binary.with_file_name(althing_signer_types::PROGRAM);
            self.signers.program = program::sha256(&binary).ok();
        }
        self.supervisor
            .run_signers(all, plan, &mut self.signers, &mut self.children)
    }

    fn run_agents(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
        if self.agent_program.is_none() && !plan.desired.agents.is_empty() {
            self.agent_program = program::sha256(&self.supervisor.agent_binary()).ok();
        }
        let program = self.agent_program.as_deref();
        self.supervisor.run_agents(all, plan, program, &mut self.children)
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
