//! The local edge: a plan becomes folders and supervised processes on this machine.
//!
//! ```text
//! NamespacePlan ──apply──▶ <state>/<namespace>/{identities,genesis,nodes,processes}   (layout.rs)
//!                              │                     └─▶ althing-node -c config.ini, detached
//! Observed ◀──observe──────────┘
//! ```
//!
//! One run at a time holds the state directory ([`LocalEdge`]); looking at it needs no lock ([`LocalView`]).
//!
//! Invariants: a key is made once and never overwritten; a file is there completely or not at all; only processes this edge
//! started are ever signalled, known by pid, start time and boot.

mod agents;
mod apply;
mod brought;
mod certificates;
mod clock;
mod durable;
mod error;
mod given;
mod keys;
mod layout;
mod lock;
mod observe;
mod place;
mod ports;
mod process;
mod program;
mod record;
mod supervise;
#[cfg(test)]
mod tests;
mod view;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use althing_types::status::NodeStatus;
use jiff::{SignedDuration, Timestamp};

pub use agents::LocalAgent;
pub use error::LocalError;
pub use layout::Layout;
pub use process::ProcessId;
pub use view::{LocalNode, LocalView};

use althing_operator::edge::{Apply, Observe, Place, WriteStatus};
use althing_operator::governance::ChainView;
use althing_operator::manifest::Manifests;
use althing_operator::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_operator::plan::disruption::CANARY_SECONDS;
use althing_operator::plan::{NamespacePlan, Observed, Placement, Ports, SecretFaults, Step};
use althing_operator::status::{ObjectRef, ObjectStatus};
use durable::Mode;
use supervise::{Children, Supervisor};

/// The file name of the node's binary.
pub const NODE_BINARY: &str = "althing-node";
/// How often that list is looked at.
const REAP_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Nodes of one machine meet on its loopback.
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// Describes the process listening on a loopback port; `None` if the port is free.
pub fn listener_on(port: u16) -> Option<String> {
    (!process::port::is_free(LOOPBACK, port)).then(|| process::port::holder(port))
}

/// How a state directory is worked on.
#[derive(Clone, Debug)]
pub struct LocalSettings {
    /// The state directory; made when it is not there.
    pub state: PathBuf,
    /// The node's binary.
    pub node_binary: PathBuf,
    /// Moves the first ports up, for a second consortium on one machine. Only of effect before the first node is placed.
    pub port_offset: u16,
    /// How long one node runs a new program before a second gets it.
    pub canary_period: SignedDuration,
    /// How long a start is watched for an early end.
    pub start_timeout: Duration,
    /// How long a node may take to end before it is killed.
    pub stop_timeout: Duration,
    /// How long process 1 may take to remove ended nodes from the system's list of processes.
    pub reap_timeout: Duration,
}

impl LocalSettings {
    /// The usual settings.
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

/// The result of [`LocalEdge::stop_all`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StopReport {
    pub nodes: Vec<(Namespace, NodeName)>,
    /// The number of agents that ran.
    pub agents: usize,
    /// Ended processes that process 1 still had not removed from the list of processes after a while: zombies, which hold
    /// neither memory nor ports.
    pub unreaped: Vec<u32>,
}

/// The reports of a namespace's running nodes.
#[derive(Clone, Debug, Default)]
pub struct LocalReports {
    /// The state of each group's chain.
    pub chains: BTreeMap<GroupName, ChainView>,
    /// The status of each running node.
    pub nodes: BTreeMap<NodeName, NodeStatus>,
    /// The bundles that they hold beyond the stored ones.
    pub received: althing_operator::bundle_gossip::Received,
}

/// The local edge. It holds the lock of its state directory.
#[derive(Debug)]
pub struct LocalEdge {
    supervisor: Supervisor,
    first: Ports,
    canary_period: SignedDuration,
    /// Read once, when the first node is placed.
    program: Option<String>,
    /// Likewise, for the first agent.
    agent_program: Option<String>,
    children: Children,
    reap_timeout: Duration,
    reports: BTreeMap<Namespace, LocalReports>,
    /// Found by `place`, which alone is given the manifests, for the observation that follows it.
    secret_faults: SecretFaults,
    _lock: lock::Lock,
}

impl LocalEdge {
    /// Takes the state directory, and clears what an interrupted run left half done.
    pub fn open(settings: LocalSettings) -> Result<Self, LocalError> {
        let layout = Layout::new(settings.state);
        let lock = lock::Lock::take(&layout)?;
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
            children: Children::new(),
            reap_timeout: settings.reap_timeout,
            reports: BTreeMap::new(),
            secret_faults: BTreeMap::new(),
            _lock: lock,
        })
    }

    /// Where everything is.
    pub const fn layout(&self) -> &Layout {
        &self.supervisor.layout
    }

    /// How long one node runs a new program before a second gets it.
    pub const fn canary_period(&self) -> SignedDuration {
        self.canary_period
    }

    /// Stores node reports for the next observation, because this edge makes no RPC calls itself.
    pub fn set_reports(&mut self, namespace: &Namespace, reports: LocalReports) {
        self.reports.insert(namespace.clone(), reports);
    }

    /// How far the clock has jumped since [`Self::trust_clock`]; negative is back.
    pub fn clock_jump(&self, now: Timestamp) -> Result<Option<SignedDuration>, LocalError> {
        let trusted: Option<clock::ClockSnapshot> = durable::read_json(&self.layout().clock())?;
        Ok(trusted.and_then(|trusted| clock::ClockSnapshot::take(now)?.jump_since(&trusted)))
    }

    /// Records the clock as right.
    pub fn trust_clock(&self, now: Timestamp) -> Result<(), LocalError> {
        let write = |reading| durable::write_json(&self.layout().clock(), &reading, Mode::Public);
        clock::ClockSnapshot::take(now).map_or(Ok(()), write)
    }

    /// Stops the agents, then every node of the state directory, all at the same time; keys, files and data stay. Returns when the system
    /// lists none of their processes any more.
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
            // A thread that panicked is reported by the scope itself.
            stops
                .into_iter()
                .filter_map(|stop| stop.join().ok())
                .collect::<Result<Vec<_>, _>>()
        })?;
        let unreaped = self.wait_until_unlisted(ended.into_iter().flatten().chain(of_agents).collect());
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
            protocol_versions: nodes
                .iter()
                .map(|(node, report)| (node.clone(), report.protocol_version))
                .collect(),
            stores: nodes
                .iter()
                .map(|(node, report)| (node.clone(), report.stores.clone()))
                .collect(),
            secret_faults: self.secret_faults.clone(),
            tls: nodes.into_iter().map(|(node, report)| (node, report.tls)).collect(),
            ..observe::observe(&self.supervisor, namespace)?
        })
    }
}

impl Place for LocalEdge {
    fn place(&mut self, all: &Manifests, namespace: &Namespace) -> Result<Placement, LocalError> {
        self.secret_faults = given::faults(all, namespace);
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
        apply::apply(&self.supervisor, &mut self.children, namespace, step)
    }

    fn take_keys(
        &mut self,
        all: &Manifests,
        manifests: &althing_operator::manifest::NamespaceManifests,
    ) -> Result<(), LocalError> {
        brought::take(self.layout(), all, manifests)
    }

    fn write_secrets(&mut self, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
        given::write(self.layout(), all, plan)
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
