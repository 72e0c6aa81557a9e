//! Access to nodes and keys, on this machine or in a namespace of a cluster.

use althing_operator::name::{AgencyName, GroupName, NodeName};
use althing_operator::pki::PrivateKey;
use althing_types::genesis::Cryptography;
use serde_json::Value;

use crate::vote::NamespaceIndex;

/// An own node that runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningNode {
    pub name: NodeName,
    /// The agency whose admin certificate administers it.
    pub agency: AgencyName,
    /// The `IP:Port` of its RPC.
    pub end_point: String,
    /// The groups that manifests put it into.
    pub groups: Vec<(u32, GroupName)>,
}

/// The credentials of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// For a method that needs no administrator. A group with a permission read may still need the credentials of one.
    Public,
    /// As an administrator of its agency.
    Admin,
}

/// A namespace.
#[allow(async_fn_in_trait, reason = "a program runs its one command on one thread")]
pub trait ConsoleBackend {
    /// The namespace's nodes, accounts and declared changes, without chain state.
    fn index(&self) -> &NamespaceIndex;

    /// The program whose `approvals` and `vote` are about the same namespace.
    fn program(&self) -> &'static str;

    /// Its own nodes that run, ascending by name.
    fn nodes(&self) -> anyhow::Result<Vec<RunningNode>>;

    /// Posts JSON-RPC to a node; an error when there is not a valid response.
    async fn request(&self, node: &RunningNode, path: &str, request: &Value, access: Access) -> anyhow::Result<Value>;

    /// The governance key of an agency.
    async fn key(&self, agency: &AgencyName) -> anyhow::Result<PrivateKey>;

    /// The edition of the consortium's cryptography.
    async fn cryptography(&self) -> anyhow::Result<Cryptography>;
}
