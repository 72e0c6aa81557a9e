//! Access to one namespace, on this machine or on a cluster, with the rights of the user.

use std::pin::Pin;
use std::time::Duration;

use althing_operator::name::{AgencyName, GroupName, NodeName};
use althing_operator::pki::PrivateKey;
use althing_types::Genesis;
use serde_json::Value;

use super::model::NamespaceStatus;
use super::observation::Observation;
use crate::doctor::Finding;

/// Bytes of an ABI file. A compiler's artefact also holds code and syntax trees.
pub const ABI_FILE_BYTES_MAX: usize = 8 << 20;
/// ABI files of a namespace; further ones are ignored.
pub const ABI_FILES_MAX: usize = 500;

/// The result of a backend, boxed so that the trait can be an object.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = anyhow::Result<T>> + Send + 'a>>;

/// A file that should hold a contract's ABI. It is not checked yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AbiFile {
    /// `contracts/Token.json`, or `CONFIGMAP/KEY`.
    pub name: String,
    /// Its content, or why that cannot be read.
    pub text: Result<String, String>,
}

/// The input and output that differs between this machine and a cluster. [`super::StatusClient`] builds on it.
pub trait Backend: Send + Sync {
    /// How long a node may take to answer.
    fn patience(&self) -> Duration;

    /// Reads the namespace, and asks all own nodes at once.
    fn observe(&self) -> Pending<'_, Observation>;

    /// Runs the checks of `doctor`, which also read files, logs and events.
    fn diagnose<'a>(&'a self, observation: &'a Observation, scene: &'a NamespaceStatus) -> Pending<'a, Vec<Finding>>;

    /// Posts a JSON-RPC request or batch to an own node, at `/` or `/group/<id>`, and returns the whole response.
    /// It may show the administrator's credentials, so the method must never be a stranger's choice.
    fn post<'a>(&'a self, node: &'a NodeName, path: &'a str, request: &'a Value) -> Pending<'a, Value>;

    /// The recorded genesis of a group.
    fn genesis<'a>(&'a self, group: &'a GroupName) -> Pending<'a, Genesis>;

    /// Reads the governance key of an own agency.
    fn governance_key<'a>(&'a self, agency: &'a AgencyName) -> Pending<'a, PrivateKey>;

    /// `contracts/*.json` beside the manifests, or the entries of the ConfigMaps with the label `althing.dev/abi`; ascending by name.
    fn abi_files(&self) -> Pending<'_, Vec<AbiFile>>;
}
