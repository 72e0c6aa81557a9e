//! A read-only view of this machine's state. Takes no lock.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::agents::LocalAgent;
use super::layout::Layout;
use super::supervise::Supervisor;
use super::{LOOPBACK, LocalError, apply, durable, record};
use althing_operator::controller::Hold;
use althing_operator::genesis::GenesisDocument;
use althing_operator::name::{AgencyName, GroupName, Namespace};
use althing_operator::pki::PrivateKey;
use althing_operator::plan::{Identity, IdentityKind, Process};
use althing_operator::status::ObjectStatus;

/// A state directory, to look at.
#[derive(Clone, Debug)]
pub struct LocalView {
    supervisor: Supervisor,
}

/// A node that was started here.
#[derive(Clone, Debug)]
pub struct LocalNode {
    /// The settings with which the process was started.
    pub process: Process,
    /// Its pid while it is alive.
    pub pid: Option<u32>,
    /// The folder it runs in.
    pub folder: PathBuf,
    /// The file that captures standard output and error.
    pub output: PathBuf,
}

impl LocalView {
    /// Looks at a state directory; that it does not exist is an empty one.
    pub fn new(root: &Path) -> Self {
        let none = std::time::Duration::ZERO;
        let layout = Layout::new(root);
        let binary = PathBuf::from(super::NODE_BINARY);
        Self {
            supervisor: Supervisor {
                layout,
                binary,
                listen: LOOPBACK,
                start_timeout: none,
                stop_timeout: none,
            },
        }
    }

    /// Where everything is.
    pub const fn layout(&self) -> &Layout {
        &self.supervisor.layout
    }

    /// The namespaces with anything in them.
    pub fn namespaces(&self) -> Result<Vec<Namespace>, LocalError> {
        let root = self.layout().root();
        let folders = durable::entries(root)?
            .into_iter()
            .filter(|name| root.join(name).is_dir());
        // Folders that are not valid namespace names were not created by this edge.
        Ok(folders.filter_map(|name| Namespace::new(name).ok()).collect())
    }

    /// All nodes that were started here and not stopped on purpose, ascending by namespace and name.
    pub fn nodes(&self) -> Result<Vec<LocalNode>, LocalError> {
        let mut nodes = Vec::new();
        for namespace in self.namespaces()? {
            nodes.extend(self.processes(&namespace)?);
        }
        Ok(nodes)
    }

    /// Those of one namespace.
    pub fn processes(&self, namespace: &Namespace) -> Result<Vec<LocalNode>, LocalError> {
        let node = |found: record::ProcessRecord| LocalNode {
            pid: self.supervisor.pid(&found),
            folder: self.layout().node(namespace, &found.process.node),
            output: self.layout().output(namespace, &found.process.node),
            process: found.process,
        };
        Ok(record::all(self.layout(), namespace)?.into_iter().map(node).collect())
    }

    /// The agents of a namespace that were started here and not stopped on purpose, ascending by name.
    pub fn agents(&self, namespace: &Namespace) -> Result<Vec<LocalAgent>, LocalError> {
        self.supervisor.agents(namespace)
    }

    /// The agencies of a namespace that have a governance key here.
    pub fn voters(&self, namespace: &Namespace) -> Result<Vec<AgencyName>, LocalError> {
        let folder = self
            .layout()
            .identities(namespace)
            .join(IdentityKind::Governance.as_str());
        let names = durable::entries(&folder)?.into_iter();
        Ok(names.filter_map(|name| AgencyName::new(name).ok()).collect())
    }

    /// The recorded genesis of a group; none when there is none.
    pub fn genesis(&self, namespace: &Namespace, group: &GroupName) -> Result<Option<GenesisDocument>, LocalError> {
        let path = self.layout().genesis(namespace, group);
        let read = |document: String| {
            GenesisDocument::recorded(&document).map_err(|hold| LocalError::Malformed {
                path: path.clone(),
                why: match hold {
                    Hold::Pending(obstacle) | Hold::Stalled(obstacle) => obstacle.message,
                },
            })
        };
        durable::read_text(&path)?.map(read).transpose()
    }

    /// The governance key of an agency, to sign what the agency does on a chain.
    pub fn governance_key(&self, namespace: &Namespace, agency: &AgencyName) -> Result<PrivateKey, LocalError> {
        let identity = Identity::Governance(agency.clone());
        let pem = apply::private_key(self.layout(), namespace, &identity)?;
        PrivateKey::read(identity.purpose(), &pem, None).map_err(|error| LocalError::Malformed {
            path: self.layout().key(namespace, &identity),
            why: error.to_string(),
        })
    }

    /// The records of gossiped bundles ([`althing_operator::bundle_gossip::Record`]), as the last `up` left them.
    pub fn bundles(&self, namespace: &Namespace) -> Result<BTreeMap<AgencyName, String>, LocalError> {
        super::observe::bundles(self.layout(), namespace)
    }

    /// The statuses written last in a namespace.
    pub fn statuses(&self, namespace: &Namespace) -> Result<Vec<ObjectStatus>, LocalError> {
        Ok(durable::read_json(&self.layout().statuses(namespace))?.unwrap_or_default())
    }
}
