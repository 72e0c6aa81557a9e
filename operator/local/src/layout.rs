//! Where everything is.
//!
//! ```text
//! <state>/
//!   lock                          held by the one run that works here; the pid is in it
//!   format                        the version of this layout
//!   placement.json                which node has which ports
//!   clock.json                    the clocks at the last run
//!   <namespace>/
//!     identities/<kind>/<owner>/  key.pem (0600, made once), certificate.pem, request.pem,
//!                                 attestations.json
//!     genesis/<group>.json        canonical documents, written once
//!     unstarted/<group>           empty; from the recording of a genesis here until a node is started with it
//!     nodes/<node>/               config.ini nodes.json conf/{ca.crt,node.crt,node.key,node.nodeid,channel.*,group.N.*} data/ log/
//!                                 store/{uri,ca.crt,client.pem} (0600)
//!     processes/<node>.json       what was started: plan, pid, start time, boot
//!     agents/<bridge>.<agency>/   agent.json, agent.key, urls, process.json (all 0600), log/, and links <node>.token
//!     accepted.json               the specs that worked last
//!     bundles.json                the newest gossiped bundle of each agency
//!     source                      the path of the manifests that `althing up` was given last
//!     statuses.json               the statuses written last
//! ```
//!
//! Folders are 0700. Names are checked names ([`althing_operator::name`]), so no path leaves its folder.

use std::path::{Path, PathBuf};

use althing_operator::name::{AgentName, GroupName, Namespace, NodeName};
use althing_operator::plan::{FileRef, Identity};

/// The version of the layout.
pub(super) const FORMAT: u32 = 1;

/// The paths below a state directory.
#[derive(Clone, Debug)]
pub struct Layout {
    root: PathBuf,
}

impl Layout {
    /// The layout below a directory.
    pub fn new(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// The state directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The lock file.
    pub fn lock(&self) -> PathBuf {
        self.root.join("lock")
    }

    /// The file with the version of the layout.
    pub fn format(&self) -> PathBuf {
        self.root.join("format")
    }

    /// Which node has which ports.
    pub fn placement(&self) -> PathBuf {
        self.root.join("placement.json")
    }

    /// The clocks at the last run.
    pub fn clock(&self) -> PathBuf {
        self.root.join("clock.json")
    }

    /// The folder of a namespace.
    pub fn namespace(&self, namespace: &Namespace) -> PathBuf {
        self.root.join(namespace.as_str())
    }

    /// The folder of all identities.
    pub fn identities(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("identities")
    }

    /// The folder of an identity.
    pub fn identity(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identities(namespace)
            .join(identity.kind().as_str())
            .join(identity.owner())
    }

    /// The private key of an identity.
    pub fn key(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("key.pem")
    }

    /// The certificate of an identity.
    pub fn certificate(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("certificate.pem")
    }

    /// The record of what an agency's key signed for others.
    pub fn attestations(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("attestations.json")
    }

    /// The certificate signing request of an identity.
    pub fn request(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("request.pem")
    }

    /// The folder of recorded genesis documents.
    pub fn all_genesis(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("genesis")
    }

    /// A recorded genesis document.
    pub fn genesis(&self, namespace: &Namespace, group: &GroupName) -> PathBuf {
        self.all_genesis(namespace).join(format!("{group}.json"))
    }

    /// Says that no node has run the group yet. It is outside `genesis`, so that no early copy of that folder brings it back.
    pub fn unstarted(&self, namespace: &Namespace, group: &GroupName) -> PathBuf {
        self.namespace(namespace).join("unstarted").join(group.as_str())
    }

    /// The folder of all nodes.
    pub fn nodes(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("nodes")
    }

    /// The folder a node runs in.
    pub fn node(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.nodes(namespace).join(node.as_str())
    }

    /// The data folder of a node.
    pub fn data(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.node(namespace, node).join("data")
    }

    /// The file that captures a node's standard output and error.
    pub fn output(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.node(namespace, node).join("log").join("output.log")
    }

    /// A file of a node.
    pub fn file(&self, namespace: &Namespace, at: &FileRef) -> PathBuf {
        self.node(namespace, &at.node).join(&at.path)
    }

    /// The folder of all agents of bridges.
    pub fn agents(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("agents")
    }

    /// The folder that an agent runs in.
    pub fn agent(&self, namespace: &Namespace, agent: &AgentName) -> PathBuf {
        self.agents(namespace).join(agent.as_str())
    }

    /// The folder of process records.
    pub fn processes(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("processes")
    }

    /// The record of a process.
    pub fn process(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.processes(namespace).join(format!("{node}.json"))
    }

    /// The specs that worked last.
    pub fn accepted(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("accepted.json")
    }

    /// The records of gossiped bundles.
    pub fn bundles(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("bundles.json")
    }

    /// The file with the path of the manifests that `althing up` was given last.
    pub fn source(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("source")
    }

    /// The statuses written last.
    pub fn statuses(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("statuses.json")
    }
}
