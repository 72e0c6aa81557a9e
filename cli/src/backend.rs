//! Access to one namespace, on this machine or on a cluster, with the permissions of the user.
//!
//! A [`Backend`] only performs input and output. Decisions belong in the commands, so that both programs follow the same rules.
//! The exception is [`Backend::examine`], which runs the checks of `doctor` that apply to only one platform.

use std::collections::BTreeMap;
use std::path::Path;
use std::pin::Pin;
use std::time::Duration;

use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::Identity;
use althing_types::genesis::Cryptography;
use althing_types::{Genesis, GroupId};
use futures::future::LocalBoxFuture;
use serde_json::Value;

use crate::doctor::Finding;
use crate::status::{NamespaceIndex, NamespaceStatus, Observation, Platform};

/// The maximum size of an ABI file, in bytes. The limit is generous because a compiler's artefact also holds code and
/// syntax trees.
pub const ABI_FILE_BYTES_MAX: usize = 8 << 20;
/// The maximum number of ABI files that are read for a namespace. Further files are ignored.
pub const ABI_FILES_MAX: usize = 500;
/// The time limit of an administrative request to a node. It is long because a node that is told to stop a group first
/// waits for the requests in progress.
pub const ADMIN_TIMEOUT: Duration = Duration::from_secs(30);

/// The future that an asynchronous backend method returns. It is boxed so that `Backend` can be used as a trait object.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = anyhow::Result<T>> + Send + 'a>>;

/// A file that is expected to hold a contract's ABI, but has not been parsed yet.
#[derive(Debug)]
pub struct AbiFile {
    /// The file's name: a path such as `contracts/Token.json`, or `CONFIGMAP/KEY` on a cluster.
    pub name: String,
    /// The file's content, or the error that prevented reading it.
    pub text: anyhow::Result<String>,
}

/// The nodes and accounts of a namespace, as far as they are known without querying any node.
#[derive(Clone, Debug)]
pub struct Inventory {
    pub index: NamespaceIndex,
    /// The consortium's cryptographic algorithms (standard or SM), or `None` if it has not been recorded yet.
    pub edition: Option<Cryptography>,
    /// The number of each group that the namespace knows by name, whether or not it runs.
    pub groups: BTreeMap<GroupName, GroupId>,
    /// The nodes that have a configuration here, whether or not they run, sorted by name.
    pub configured: Vec<ConfiguredNode>,
    /// The nodes whose process or pod is running, sorted by name.
    pub running: Vec<RunningNode>,
}

/// A node, and the external storage that it is configured with.
#[derive(Clone, Debug)]
pub struct ConfiguredNode {
    pub name: NodeName,
    /// Whether the node is configured with an external database.
    pub has_store: bool,
    /// Whether the node is configured with a target for ledger backups.
    pub has_backups: bool,
}

/// A node of the namespace whose process or pod is running. It does not necessarily respond.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningNode {
    pub name: NodeName,
    /// The agency that administers the node.
    pub agency: AgencyName,
    /// The `host:port` of the node's JSON-RPC listener.
    pub end_point: String,
    /// The id and name of each group that the manifests assign to the node.
    pub groups: Vec<(u32, GroupName)>,
}

/// The credentials that a request is sent with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// The request needs no privileges. If the node restricts its clients, the administrator's credentials are used all
    /// the same.
    Public,
    /// The request is sent with the credentials of the agency's administrator. It is never retried, and may take up to
    /// [`ADMIN_TIMEOUT`].
    Admin,
}

/// The input and output operations that commands need on a namespace. There is one implementation for processes on this
/// machine and one for a Kubernetes cluster.
pub trait Backend: Send + Sync {
    /// Returns whether the namespace is on this machine or on a cluster.
    fn platform(&self) -> Platform;

    /// Returns how long a node may take to respond.
    fn timeout(&self) -> Duration;

    /// Returns the default peer-to-peer port of the first node.
    fn first_port(&self) -> u16;

    /// Returns the path of the manifests that were applied last, or `None` if the platform does not record it.
    fn source(&self) -> Option<std::path::PathBuf> {
        None
    }

    /// Lists the namespace's nodes and accounts without querying any node.
    fn inventory(&self) -> anyhow::Result<Inventory>;

    /// Reads the namespace, and queries all of its nodes and bridge agents concurrently.
    fn observe(&self) -> Pending<'_, Observation>;

    /// Checks the platform's own resources for `doctor`: files and processes, or pods and Kubernetes objects. The result
    /// includes the recorded conditions that are unhealthy.
    fn examine<'a>(&'a self, observation: &'a Observation, status: &'a NamespaceStatus) -> Pending<'a, Vec<Finding>>;

    /// Reads a bounded part from the end of a node's log.
    fn log<'a>(&'a self, node: &'a NodeName) -> Pending<'a, String>;

    /// Posts a JSON-RPC request or batch to a node, at `/` or `/group/<id>`, and returns the whole response.
    ///
    /// Even [`Access::Public`] may use administrator credentials, so the method must never come from untrusted input.
    fn post<'a>(&'a self, node: &'a NodeName, path: &'a str, request: &'a Value, access: Access) -> Pending<'a, Value>;

    /// Runs `althing-node` with `arguments` and the configuration of `node`, and returns whether it succeeded and its
    /// standard output. Its standard error is forwarded while it runs, except on a cluster for `backup verify` and
    /// `backup restore`, which get a pod of their own.
    fn run_node<'a>(&'a self, node: &'a NodeName, arguments: &'a [String]) -> Pending<'a, (bool, String)>;

    /// Reads a private key of this namespace. A key in an HSM is connected to its signer, and may block when it signs.
    fn key(&self, identity: Identity) -> Pending<'_, PrivateKey>;

    /// Returns the identity of the governance key with which a local agency votes now.
    fn voting_key(&self, agency: &AgencyName) -> anyhow::Result<Identity> {
        Ok(Identity::Governance(agency.clone()))
    }

    /// Reads one entry of a Secret that a user has provided.
    fn secret_text<'a>(&'a self, name: &'a str, key: &'a str) -> Pending<'a, String>;

    /// Reads the recorded genesis of a group.
    fn genesis<'a>(&'a self, group: &'a GroupName) -> Pending<'a, Genesis>;

    /// Reads `contracts/*.json` beside the manifests, or the ConfigMaps with the label `althing.dev/abi`, sorted by name.
    fn abi_files(&self) -> Pending<'_, Vec<AbiFile>>;

    /// Reads the public Agency and Node manifests of another agency, as YAML, which this namespace's nodes have
    /// received from their peers. They have not been verified.
    fn received<'a>(&'a self, agency: &'a AgencyName) -> Pending<'a, Option<String>>;

    /// Reads the objects that have been applied to the namespace, with their statuses. A new namespace has none.
    fn applied(&self) -> Pending<'_, NamespaceManifests>;

    /// Lists the places of the stored private keys, each with the object that the key belongs to, whether or not it exists.
    fn stored_keys(&self) -> Pending<'_, Vec<(String, ObjectRef)>> {
        Box::pin(async { Ok(vec![]) })
    }

    /// Asks the platform to update the files of an agency's running nodes now, if it would otherwise do so later. A
    /// failure is ignored, because it only costs time.
    fn refresh_files<'a>(&'a self, _agency: &'a AgencyName) -> LocalBoxFuture<'a, ()> {
        Box::pin(async {})
    }

    /// Makes the statuses show what the nodes have received until now. An operator does that by itself within seconds.
    fn catch_up(&self) -> LocalBoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Changes one applied Agency or Consortium by a JSON merge patch (RFC 7386).
    fn patch<'a>(&'a self, _object: &'a ObjectRef, _patch: &'a Value) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async { anyhow::bail!("this command cannot apply manifests") })
    }

    /// Returns the [folder of the lock-out](althing_types::backup::lock_out_folder) for which the secret of the Consortium's
    /// backups was generated. Returns `None` if there is no secret.
    fn lock_out_of_backup_secret(&self) -> Pending<'_, Option<String>> {
        Box::pin(async { Ok(None) })
    }

    /// Deletes the secret of the Consortium's backups, if it exists. The operator generates another once the target is empty.
    fn delete_backup_secret(&self) -> LocalBoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async { anyhow::bail!("this command cannot apply manifests") })
    }

    /// Deletes applied objects that are no longer in the folder of manifests, despite their protection from deletion. Each Group
    /// among them is ended: nodes that have it keep its genesis and ledger, and leave it, on a cluster at their next restart.
    fn discard<'a>(&'a self, _objects: &'a [ObjectRef]) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Deletes the recorded genesis of a group that no node has ever had, so that its name can be used again.
    fn forget_genesis<'a>(&'a self, _group: &'a GroupName) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async { anyhow::bail!("this command cannot apply manifests") })
    }

    /// Applies the manifests in `folder`, which `objects` holds in parsed form.
    /// With `until_blocks`, a platform without a running operator also waits for the groups' first blocks.
    fn apply<'a>(
        &'a self,
        folder: &'a Path,
        objects: &'a [Value],
        until_blocks: bool,
    ) -> LocalBoxFuture<'a, anyhow::Result<()>>;
}
