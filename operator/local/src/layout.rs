//! The layout of the state directory, in which `althing up` keeps all keys, records and node folders.
//!
//! ```text
//! <state>/
//!   lock                          locked by the running command; contains its pid
//!   turn                          locked by commands and by the supervisor while they change anything
//!   format                        the version of this layout
//!   origin.json                   the machine and the file system, by which a copy is recognised
//!   settings.json                 the options of the last `althing up`
//!   down                          an empty marker that exists from `althing down` to the next `althing up`
//!   supervisor.{lock,json,log}    the supervisor's lock, its status, and its log if it runs in the background
//!   placement.json                the ports assigned to each node
//!   clock.json                    the wall clock and uptime at the last run
//!   <namespace>/                  `althing up` accepts only one
//!     identities/<kind>/<owner>/  key.pem (0600, made once), certificate.pem, request.pem,
//!                                 attestations.json
//!     genesis/<group>.json        canonical documents, written once
//!     unstarted/<group>           an empty marker, removed when a node first runs the group
//!     nodes/<node>/               config.ini nodes.json conf/{ca.crt,node.crt,node.key,node.nodeid,channel.*,group.N.*} data/ log/
//!                                 store/{uri,ca.crt,client.pem} (0600)
//!     processes/<node>.json       the settings, pid, start time and boot id of the process
//!     agents/<bridge>.<agency>/   agent.json, agent.key, urls, process.json (all 0600), log/, and links <node>.token
//!     relayers/<group>.<chain>/   own/ and peer/ with keys and endpoints, relayer.json, process.json (all 0600), and log/
//!     signers/<kind>.<owner>/     signer.key, hsm/pin, token, process.json (all 0600), log/
//!     accepted.json               the last accepted spec of each object
//!     access.json                 each agency's record of client keys and revocations
//!     bundles.json                the newest gossiped bundle of each agency
//!     source                      the path of the manifests that `althing up` was given last
//!     applied.json                their documents at that time, including Secrets (0600)
//!     requests.json               the nodes that `althing stop` has stopped, and the pending restarts
//!     statuses.json               the statuses written last
//!     backup/                     for the Consortium's spec.backup: secret.json (0600, made once), record.json,
//!                                 upload.age, supersedes, takeover, and the target's credentials
//!     stamp.json                  replaced at each start and stop of a node; shows that an earlier state was put back
//!     restore.json                the last restore, and the user's decisions about it
//!     restoring                   an empty marker that exists while a restore is writing files
//! ```
//!
//! Folders have mode 0700. All names are validated ([`althing_planner::name`]), so no path can escape its folder.

use std::path::{Path, PathBuf};

use althing_planner::name::{AgentName, GroupName, Namespace, NodeName};
use althing_planner::plan::{FileRef, Identity};

/// The format version of the state directory. A directory with another version is refused.
pub(super) const FORMAT: u32 = 1;

/// Computes the paths of the files and folders in a state directory, without accessing the disk.
#[derive(Clone, Debug)]
pub struct Layout {
    root: PathBuf,
}

impl Layout {
    /// Creates the layout of the state directory at `root`.
    pub fn new(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// Returns the path of the state directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Returns the path of the lock file, which keeps two runs from changing the state directory at once.
    pub fn lock(&self) -> PathBuf {
        self.root.join("lock")
    }

    /// Returns the path of the file with the state directory's format version.
    pub fn format(&self) -> PathBuf {
        self.root.join("format")
    }

    /// Returns the path of the file that records the ports assigned to each node.
    pub fn placement(&self) -> PathBuf {
        self.root.join("placement.json")
    }

    /// Returns the path of the file with the last trusted clock reading, which is used to detect clock jumps.
    pub fn clock(&self) -> PathBuf {
        self.root.join("clock.json")
    }

    /// Returns the path of the lock file with which commands and the supervisor take turns.
    pub fn turn(&self) -> PathBuf {
        self.root.join("turn")
    }

    /// Returns the path of the file that tells the state directory from its copies.
    pub fn origin(&self) -> PathBuf {
        self.root.join("origin.json")
    }

    /// Returns the path of the file with the options of the last `althing up`.
    pub fn settings(&self) -> PathBuf {
        self.root.join("settings.json")
    }

    /// Returns the path of the marker file that `althing down` leaves.
    pub fn down(&self) -> PathBuf {
        self.root.join("down")
    }

    /// Returns the path of the file that the supervisor keeps locked.
    pub fn supervisor_lock(&self) -> PathBuf {
        self.root.join("supervisor.lock")
    }

    /// Returns the path of the file with the supervisor's status.
    pub fn supervisor_status(&self) -> PathBuf {
        self.root.join("supervisor.json")
    }

    /// Returns the path of the log of a supervisor that runs in the background.
    pub fn supervisor_log(&self) -> PathBuf {
        self.root.join("supervisor.log")
    }

    /// Returns the path of the file with the requests of `althing stop` and `althing restart`.
    pub fn requests(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("requests.json")
    }

    /// Returns the folder with all state of a namespace.
    pub fn namespace(&self, namespace: &Namespace) -> PathBuf {
        self.root.join(namespace.as_str())
    }

    /// Returns the folder with all keys and certificates of a namespace.
    pub fn identities(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("identities")
    }

    /// Returns the folder with one identity's key and certificate.
    pub fn identity(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identities(namespace)
            .join(identity.kind().as_str())
            .join(identity.owner())
    }

    /// Returns the path of an identity's private key file.
    pub fn key(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("key.pem")
    }

    /// Returns the path of an identity's certificate file.
    pub fn certificate(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("certificate.pem")
    }

    /// Returns the path of the file with an identity's attestations, its signatures over data for other agencies.
    pub fn attestations(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("attestations.json")
    }

    /// Returns the path of an identity's certificate signing request.
    pub fn request(&self, namespace: &Namespace, identity: &Identity) -> PathBuf {
        self.identity(namespace, identity).join("request.pem")
    }

    /// Returns the folder with a namespace's recorded genesis documents.
    pub fn all_genesis(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("genesis")
    }

    /// Returns the path of a group's recorded genesis document.
    pub fn genesis(&self, namespace: &Namespace, group: &GroupName) -> PathBuf {
        self.all_genesis(namespace).join(format!("{group}.json"))
    }

    /// Returns the path of a marker file that exists until a node first runs the group. It is outside the `genesis`
    /// folder, so that restoring an early copy of that folder does not bring it back.
    pub fn unstarted(&self, namespace: &Namespace, group: &GroupName) -> PathBuf {
        self.namespace(namespace).join("unstarted").join(group.as_str())
    }

    /// Returns the folder that contains the folders of a namespace's nodes.
    pub fn nodes(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("nodes")
    }

    /// Returns a node's working directory, which contains its `config.ini`.
    pub fn node(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.nodes(namespace).join(node.as_str())
    }

    /// Returns the folder with a node's ledgers.
    pub fn data(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.node(namespace, node).join("data")
    }

    /// Returns the path of the file that captures a node's standard output and error.
    pub fn output(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.node(namespace, node).join("log").join("output.log")
    }

    /// Returns the path of a file in a node's folder.
    pub fn file(&self, namespace: &Namespace, at: &FileRef) -> PathBuf {
        self.node(namespace, &at.node).join(&at.path)
    }

    /// Returns the folder that contains the folders of a namespace's bridge agents.
    pub fn agents(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("agents")
    }

    /// Returns the folder that contains the folders of a namespace's relayers.
    pub fn relayers(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("relayers")
    }

    /// Returns a bridge agent's working directory.
    pub fn agent(&self, namespace: &Namespace, agent: &AgentName) -> PathBuf {
        self.agents(namespace).join(agent.as_str())
    }

    /// Returns the folder that contains the folders of the signers of a namespace's HSMs.
    pub fn signers(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("signers")
    }

    /// Returns the folder with the process records (pid files) of a namespace's nodes.
    pub fn processes(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("processes")
    }

    /// Returns the path of a node's process record, which has its pid and the settings that it was started with.
    pub fn process(&self, namespace: &Namespace, node: &NodeName) -> PathBuf {
        self.processes(namespace).join(format!("{node}.json"))
    }

    /// Returns the path of the file with each manifest's last accepted spec, which stays in effect while the manifest
    /// is invalid.
    pub fn accepted(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("accepted.json")
    }

    /// Returns the path of the file with each agency's newest signed bundle of certificates and addresses, which nodes
    /// gossip.
    pub fn bundles(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("bundles.json")
    }

    /// Returns the path of the file that records where `althing up` last read the namespace's manifests.
    pub fn source(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("source")
    }

    /// Returns the path of the file with the manifests that `althing up` last applied.
    pub fn applied(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("applied.json")
    }

    /// Returns the path of the file with each local agency's record of client keys and revocations.
    pub fn access(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("access.json")
    }

    /// Returns the path of the file with the objects' most recent statuses.
    pub fn statuses(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("statuses.json")
    }

    /// Returns the folder with the state of the key backups.
    pub fn backup(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("backup")
    }

    /// Returns the path of the file with the key of the ledger backups, and the secret from which the origin follows.
    pub fn backup_secret(&self, namespace: &Namespace) -> PathBuf {
        self.backup(namespace).join("secret.json")
    }

    /// Returns the path of the file that records what the key backups contain.
    pub fn backup_record(&self, namespace: &Namespace) -> PathBuf {
        self.backup(namespace).join("record.json")
    }

    /// Returns the path of the key backup that was encrypted last.
    pub fn backup_upload(&self, namespace: &Namespace) -> PathBuf {
        self.backup(namespace).join("upload.age")
    }

    /// Returns the path of the file with the name of the key backup that a user has given up.
    pub fn superseded_backup(&self, namespace: &Namespace) -> PathBuf {
        self.backup(namespace).join("supersedes")
    }

    /// Returns the file with the name of a key backup that shows that another machine has taken over.
    pub fn takeover(&self, namespace: &Namespace) -> PathBuf {
        self.backup(namespace).join("takeover")
    }

    /// Returns the path of the file that records the last restore.
    pub fn restore(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("restore.json")
    }

    /// Returns the path of the marker file that exists while a restore is writing files.
    pub fn restoring(&self, namespace: &Namespace) -> PathBuf {
        self.namespace(namespace).join("restoring")
    }
}
