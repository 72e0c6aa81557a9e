//! Read-only access to a state directory, for commands that inspect nodes or sign with their agencies' keys. It takes
//! no lock, so it works while `althing up` runs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::agents::LocalAgent;
use super::layout::Layout;
use super::nodes::Runner;
use super::place::LOOPBACK;
use super::program::NODE_BINARY;
use super::{LocalError, NodeRequests, ProcessId, SupervisorStatus, certificates, durable, record};
use althing_planner::genesis::GenesisDocument;
use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::kinds::PlanError;
use althing_planner::name::{AgencyName, GroupName, Namespace};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{Identity, IdentityKind, Process};

/// A read-only view of a state directory, which takes no lock. Its methods fail if a file that they need is unreadable
/// or malformed.
#[derive(Clone, Debug)]
pub struct LocalView {
    runner: Runner,
}

/// A node that was started from this state directory and has not been deliberately stopped. It may have crashed.
#[derive(Clone, Debug)]
pub struct LocalNode {
    /// The settings with which the process was started.
    pub process: Process,
    /// The node's process id, or `None` if it is not running.
    pub pid: Option<u32>,
    /// Whether the node has ended soon after each of its last starts.
    pub is_crashing: bool,
    /// The node's working directory.
    pub folder: PathBuf,
    /// The file that captures standard output and error.
    pub output: PathBuf,
}

impl LocalView {
    /// Creates a view of the state directory at `root`. A directory that does not exist appears empty.
    pub fn new(root: &Path) -> Self {
        let none = std::time::Duration::ZERO;
        let layout = Layout::new(root);
        let binary = PathBuf::from(NODE_BINARY);
        Self {
            runner: Runner {
                layout,
                binary,
                listen: LOOPBACK,
                is_dry_run: false,
                start_timeout: none,
                stop_timeout: none,
            },
        }
    }

    /// Returns the paths within the state directory.
    pub const fn layout(&self) -> &Layout {
        &self.runner.layout
    }

    /// Fails with [`LocalError::Copy`] if the state directory is a copy whose original nobody has declared stopped.
    pub fn require_original(&self) -> Result<(), LocalError> {
        super::origin::require_original(self.layout())
    }

    /// Returns the status of the supervisor, or `None` if none runs.
    pub fn supervisor(&self) -> Option<SupervisorStatus> {
        super::supervisor::running(self.layout())
    }

    /// Returns whether the supervisor was a service the last time that one ran, and none runs now.
    pub fn has_stopped_service(&self) -> bool {
        self.supervisor().is_none() && super::supervisor::was_service(self.layout())
    }

    /// Returns whether `althing down` has stopped everything since the last `althing up`.
    pub fn is_down(&self) -> bool {
        self.layout().down().exists()
    }

    /// Returns what `althing stop` and `althing restart` have asked for.
    pub fn requests(&self, namespace: &Namespace) -> Result<NodeRequests, LocalError> {
        NodeRequests::read(self.layout(), namespace)
    }

    /// Returns the last restore of the keys, or `None` if there was none.
    pub fn restore(&self, namespace: &Namespace) -> Result<Option<althing_planner::plan::Restore>, LocalError> {
        super::key_backup::stored::restore(self.layout(), namespace)
    }

    /// Returns the path of the node's executable that the last `althing up` has used.
    pub fn node_binary(&self) -> Option<PathBuf> {
        let recorded = durable::read_json::<super::requests::RecordedSettings>(&self.layout().settings());
        Some(recorded.ok()??.node_binary)
    }

    /// Returns the modification times of the files through which commands direct the supervisor.
    pub fn request_times(&self) -> Vec<Option<SystemTime>> {
        let layout = self.layout();
        let namespaces = self.namespaces().unwrap_or_default();
        let of_namespaces = namespaces
            .iter()
            .flat_map(|it| [layout.applied(it), layout.requests(it), layout.restore(it)]);
        let files = [layout.settings(), layout.down(), layout.origin()]
            .into_iter()
            .chain(of_namespaces);
        files
            .map(|it| it.metadata().and_then(|file| file.modified()).ok())
            .collect()
    }

    /// Returns the processes of the nodes that are running. Those whose records are unreadable are left out.
    pub fn live_processes(&self) -> Vec<ProcessId> {
        let pids = self.nodes().unwrap_or_default().into_iter().filter_map(|it| it.pid);
        pids.filter_map(ProcessId::of).collect()
    }

    /// Returns the namespaces that have a folder in the state directory.
    pub fn namespaces(&self) -> Result<Vec<Namespace>, LocalError> {
        let root = self.layout().root();
        let folders = durable::entries(root)?
            .into_iter()
            .filter(|name| root.join(name).is_dir());
        // Folders that are not valid namespace names were not created by this edge.
        Ok(folders.filter_map(|name| Namespace::new(name).ok()).collect())
    }

    /// Returns the nodes of all namespaces that were started and not deliberately stopped, sorted by namespace and
    /// name.
    pub fn nodes(&self) -> Result<Vec<LocalNode>, LocalError> {
        let mut nodes = Vec::new();
        for namespace in self.namespaces()? {
            nodes.extend(self.processes(&namespace)?);
        }
        Ok(nodes)
    }

    /// Returns the nodes of one namespace that were started and not deliberately stopped.
    pub fn processes(&self, namespace: &Namespace) -> Result<Vec<LocalNode>, LocalError> {
        let node = |found: record::ProcessRecord| LocalNode {
            pid: self.runner.pid(&found),
            is_crashing: found.ended().is_looping,
            folder: self.layout().node(namespace, &found.process.node),
            output: self.layout().output(namespace, &found.process.node),
            process: found.process,
        };
        Ok(record::all(self.layout(), namespace)?.into_iter().map(node).collect())
    }

    /// Returns the bridge agents of a namespace that were started and not deliberately stopped, sorted by name.
    pub fn agents(&self, namespace: &Namespace) -> Result<Vec<LocalAgent>, LocalError> {
        self.runner.agents(namespace)
    }

    /// Returns the agencies of a namespace whose governance (voting) key is in the state directory.
    pub fn voters(&self, namespace: &Namespace) -> Result<Vec<AgencyName>, LocalError> {
        let folder = self
            .layout()
            .identities(namespace)
            .join(IdentityKind::Governance.as_str());
        let names = durable::entries(&folder)?.into_iter();
        let keys = names.filter_map(|name| Identity::of(IdentityKind::Governance, &name));
        let agencies: BTreeSet<_> = keys.filter_map(|key| Some(key.as_governance()?.0.clone())).collect();
        Ok(Vec::from_iter(agencies))
    }

    /// Returns the identity of the key with which an agency votes, according to its recorded status.
    pub fn voting_key(&self, namespace: &Namespace, agency: &AgencyName) -> Result<Identity, LocalError> {
        let mut statuses = self.statuses(namespace)?.into_iter();
        let status = statuses.find(|it| it.object == ObjectRef::Agency(agency.clone()));
        Ok(Identity::voting_key(
            agency,
            status.and_then(|it| it.details.governance_key),
        ))
    }

    /// Returns a group's recorded genesis, or `None` if none is recorded.
    pub fn genesis(&self, namespace: &Namespace, group: &GroupName) -> Result<Option<GenesisDocument>, LocalError> {
        let path = self.layout().genesis(namespace, group);
        let read = |document: String| {
            GenesisDocument::recorded(&document).map_err(|error| LocalError::Malformed {
                path: path.clone(),
                why: match error {
                    PlanError::Pending(cause) | PlanError::Stalled(cause) => cause.message,
                },
            })
        };
        durable::read_text(&path)?.map(read).transpose()
    }

    /// Reads the private key with which an agency signs votes and other governance transactions. Fails if it is missing
    /// or malformed.
    pub fn governance_key(&self, namespace: &Namespace, agency: &AgencyName) -> Result<PrivateKey, LocalError> {
        self.private_key(namespace, &self.voting_key(namespace, agency)?)
    }

    /// Reads the private key of an identity, such as an agency's governance account. Fails if it is missing or malformed.
    pub fn private_key(&self, namespace: &Namespace, identity: &Identity) -> Result<PrivateKey, LocalError> {
        self.require_original()?;
        certificates::key(self.layout(), namespace, identity)
    }

    /// Returns each agency's signed, gossiped bundle of certificates and addresses as `althing up` last stored it: the
    /// JSON text of an [`althing_planner::exchange::bundle_gossip::Record`].
    pub fn bundles(&self, namespace: &Namespace) -> Result<BTreeMap<AgencyName, String>, LocalError> {
        super::observe::bundles(self.layout(), namespace)
    }

    /// Lists the identities that have a key file.
    pub fn stored_keys(&self, namespace: &Namespace) -> Result<Vec<Identity>, LocalError> {
        let stored = super::observe::identities(self.layout(), namespace)?.into_iter();
        let with_key = stored.filter(|(_, found)| found.key != althing_planner::plan::KeyState::Missing);
        Ok(with_key.map(|(identity, _)| identity).collect())
    }

    /// Returns the last accepted spec of each local object, as JSON.
    pub fn accepted(&self, namespace: &Namespace) -> Result<BTreeMap<ObjectRef, String>, LocalError> {
        super::observe::accepted(self.layout(), namespace)
    }

    /// Returns the manifests that `althing up` last applied, as parsed documents. There are none before its first run.
    pub fn applied(&self, namespace: &Namespace) -> Result<Vec<serde_json::Value>, LocalError> {
        Ok(super::durable::read_json(&self.layout().applied(namespace))?.unwrap_or_default())
    }

    /// Returns the most recently written statuses of a namespace's objects.
    pub fn statuses(&self, namespace: &Namespace) -> Result<Vec<ObjectStatus>, LocalError> {
        Ok(durable::read_json(&self.layout().statuses(namespace))?.unwrap_or_default())
    }
}
