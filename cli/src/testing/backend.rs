//! A backend whose behaviour a test provides.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use althing_cli::backend::{AbiFile, Access, Backend, Inventory, Pending, RunningNode};
use althing_cli::doctor::Finding;
use althing_cli::status::{NamespaceIndex, NamespaceStatus, Observation, Platform};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::Identity;
use althing_planner::plan::{KeyKind, KeyPurpose};
use althing_types::genesis::{Cryptography, Genesis};
use anyhow::{Context, bail};
use futures::future::LocalBoxFuture;
use serde_json::Value;

type Respond = dyn Fn(&NodeName, &Value) -> anyhow::Result<Value> + Send + Sync;
type Apply = dyn Fn(&Path) -> anyhow::Result<NamespaceManifests> + Send + Sync;

/// A namespace in which node-0 and node-1 of agency-a run group-1.
pub(crate) struct FakeBackend {
    pub cryptography: Cryptography,
    /// Computes a node's response to a request.
    pub respond: Box<Respond>,
    /// Computes the objects that result from applying a folder.
    pub apply: Box<Apply>,
    pub applied: Mutex<NamespaceManifests>,
    /// Whether the nodes are running.
    pub is_running: bool,
    /// The folder with the recorded genesis documents, as `GROUP.json`.
    pub records: PathBuf,
    /// The bundles that the nodes have received, by agency.
    pub received: Mutex<BTreeMap<String, String>>,
    /// The result of observing the namespace. Without one, that fails.
    pub observation: Mutex<Option<Observation>>,
    /// The requests so far, each with its recipient.
    pub requests: Mutex<Vec<(NodeName, Value)>>,
}

impl Default for FakeBackend {
    fn default() -> Self {
        Self {
            cryptography: Cryptography::Standard,
            respond: Box::new(|_, _| bail!("connection refused")),
            apply: Box::new(|_| bail!("nothing can be applied")),
            applied: Mutex::new(NamespaceManifests::new(Namespace::new("default").unwrap())),
            is_running: true,
            records: PathBuf::new(),
            received: Mutex::default(),
            observation: Mutex::default(),
            requests: Mutex::default(),
        }
    }
}

impl Backend for FakeBackend {
    fn platform(&self) -> Platform {
        Platform::Machine
    }

    fn timeout(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn first_port(&self) -> u16 {
        30300
    }

    fn inventory(&self) -> anyhow::Result<Inventory> {
        let agency = AgencyName::new("agency-a")?;
        let node = |number| RunningNode {
            name: NodeName::new(format!("node-{number}")).unwrap(),
            agency: agency.clone(),
            end_point: format!("127.0.0.1:{number}"),
            groups: vec![(1, GroupName::new("group-1").unwrap())],
        };
        Ok(Inventory {
            groups: [(GroupName::new("group-1")?, 1.try_into()?)].into(),
            running: (0..2).filter(|_| self.is_running).map(node).collect(),
            configured: vec![],
            edition: Some(self.cryptography),
            index: NamespaceIndex {
                namespace: Namespace::new("trade")?,
                nodes: BTreeMap::new(),
                accounts: [(agency.clone(), althing_types::Address::repeat_byte(1))].into(),
                own: [agency].into(),
                agreed: BTreeMap::new(),
                asks: BTreeMap::new(),
                remedy: "start them",
            },
        })
    }

    fn observe(&self) -> Pending<'_, Observation> {
        Box::pin(async move { self.observation.lock().unwrap().clone().context("no node runs") })
    }

    fn examine<'a>(&'a self, _: &'a Observation, _: &'a NamespaceStatus) -> Pending<'a, Vec<Finding>> {
        Box::pin(async move { Ok(vec![]) })
    }

    fn log<'a>(&'a self, _: &'a NodeName) -> Pending<'a, String> {
        Box::pin(async move { Ok(String::new()) })
    }

    fn post<'a>(&'a self, node: &'a NodeName, _: &'a str, request: &'a Value, _: Access) -> Pending<'a, Value> {
        Box::pin(async move {
            self.requests.lock().unwrap().push((node.clone(), request.clone()));
            (self.respond)(node, request)
        })
    }

    fn run_node<'a>(&'a self, _: &'a NodeName, _: &'a [String]) -> Pending<'a, (bool, String)> {
        unreachable!("no test uses this")
    }

    fn key(&self, _: Identity) -> Pending<'_, PrivateKey> {
        Box::pin(async move {
            let mut next = 0_u8;
            let mut entropy = |bytes: &mut [u8]| {
                next += 1;
                bytes.fill(next);
            };
            let kind = KeyKind::new(KeyPurpose::Account, self.cryptography);
            Ok(PrivateKey::generate(kind, &mut entropy)?)
        })
    }

    fn secret_text<'a>(&'a self, _: &'a str, _: &'a str) -> Pending<'a, String> {
        unreachable!("no test uses this")
    }

    fn genesis<'a>(&'a self, group: &'a GroupName) -> Pending<'a, Genesis> {
        Box::pin(async move {
            let document = std::fs::read(self.records.join(format!("{group}.json")))?;
            Ok(althing_types::genesis::parse_canonical(&document)?)
        })
    }

    fn abi_files(&self) -> Pending<'_, Vec<AbiFile>> {
        unreachable!("no test uses this")
    }

    fn received<'a>(&'a self, agency: &'a AgencyName) -> Pending<'a, Option<String>> {
        Box::pin(async move { Ok(self.received.lock().unwrap().get(agency.as_str()).cloned()) })
    }

    fn applied(&self) -> Pending<'_, NamespaceManifests> {
        Box::pin(async move { Ok(self.applied.lock().unwrap().clone()) })
    }

    fn forget_genesis<'a>(&'a self, group: &'a GroupName) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move { Ok(std::fs::remove_file(self.records.join(format!("{group}.json")))?) })
    }

    fn apply<'a>(&'a self, folder: &'a Path, _: &'a [Value], _: bool) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            *self.applied.lock().unwrap() = (self.apply)(folder)?;
            Ok(())
        })
    }
}
