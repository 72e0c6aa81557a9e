//! Observations and statuses of small namespaces.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_bridge_types::Cause;
use althing_cli::status::{
    Answer, KnownGroup, Listeners, NamespaceIndex, NamespaceStatus, NodeHealth, Observation, OwnAgent, OwnNode,
    Platform, Unreachable,
};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, AgentName, BridgeName, GroupName, Namespace, NodeName};
use althing_types::genesis::{ConsensusKind, Cryptography};
use althing_types::status::{GroupRole, GroupStatus, NodeStatus};
use althing_types::{B256, Checkpoint, GroupId, NodeId, Recovery, SealerSet};
use serde_json::json;

/// An own node with group 1.
#[derive(Clone)]
pub(crate) struct TestNode {
    name: &'static str,
    /// `None` if it is stopped.
    pub report: Option<GroupStatus>,
}

impl TestNode {
    pub(crate) fn with(mut self, change: impl FnOnce(&mut GroupStatus)) -> Self {
        change(self.report.as_mut().unwrap());
        self
    }

    /// Gives the node a trusted checkpoint at `height`.
    pub(crate) fn with_checkpoint(self, height: u64) -> Self {
        let checkpoint = Checkpoint {
            height,
            hash: B256::ZERO,
            unix_ms: 0,
            sealers: SealerSet::new(vec![id("a")]),
            recoveries: vec![],
        };
        self.with(|report| report.history.trusted_checkpoint = Some(checkpoint))
    }

    pub(crate) fn seeing(self, live: &[&str]) -> Self {
        self.with(|report| report.live = live.iter().map(|name| id(name)).collect())
    }
}

pub(crate) fn id(name: &str) -> NodeId {
    let mut bytes = [0; 64];
    bytes[..name.len()].copy_from_slice(name.as_bytes());
    NodeId::new(bytes)
}

pub(crate) fn first_group() -> GroupId {
    GroupId::try_from(1).unwrap()
}

/// An unsigned quorum-recovery document that continues group 1 from `height` with these sealers.
pub(crate) fn document(height: u64, sealers: &[&str]) -> Recovery {
    Recovery {
        genesis: B256::ZERO,
        group: first_group(),
        height,
        block: B256::ZERO,
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: SealerSet::new(sealers.iter().map(|name| id(name)).collect()),
        signatures: vec![],
    }
}

/// A node that sees only itself live. Unless it is among its sealers it is joining, but `c` observes.
pub(crate) fn node(name: &'static str, height: Option<u64>, sealers: &[&str]) -> TestNode {
    let report = height.map(|height| GroupStatus {
        height,
        role: Some(match name {
            _ if sealers.contains(&name) => GroupRole::Sealer,
            "c" => GroupRole::Observer,
            _ => GroupRole::Joining,
        }),
        leader: sealers.first().map(|name| id(name)),
        sealers: sealers.iter().map(|name| id(name)).collect(),
        live: [id(name)].into(),
        in_sync: true,
        ..GroupStatus::default()
    });
    TestNode { name, report }
}

pub(crate) fn observation(nodes: Vec<TestNode>) -> Observation {
    let name = |node: &TestNode| NodeName::new(node.name).unwrap();
    let own = |node: &TestNode| OwnNode {
        agency: AgencyName::new("agency-a").ok(),
        state: node.report.as_ref().map_or(NodeHealth::Stopped, |_| NodeHealth::Ready),
        not_ready: None,
        pid: node.report.as_ref().map(|_| 4711),
        listeners: Listeners {
            rpc_in_cluster: None,
            rpc: Some(format!("http://{}", node.name)),
            ..Listeners::default()
        },
        groups: [first_group()].into(),
    };
    let answer = |node: TestNode| {
        let report = node.report.map(|group| NodeStatus {
            groups: [(first_group(), group)].into(),
            ..NodeStatus::default()
        });
        Answer {
            report: report.ok_or_else(|| Unreachable::Stopped(String::new())),
        }
    };
    let group = KnownGroup {
        name: GroupName::new("group-1").ok(),
        protocol: Some(ConsensusKind::Pbft),
        genesis: None,
    };
    Observation {
        platform: Platform::Machine,
        edition: Cryptography::Standard,
        index: NamespaceIndex {
            namespace: Namespace::new("trade").unwrap(),
            nodes: nodes.iter().map(|node| (name(node), id(node.name))).collect(),
            accounts: BTreeMap::new(),
            own: BTreeSet::new(),
            agreed: BTreeMap::new(),
            asks: BTreeMap::new(),
            remedy: "",
        },
        manifests: None,
        source: None,
        statuses: vec![],
        groups: [(first_group(), group)].into(),
        nodes: nodes.iter().map(|node| (name(node), own(node))).collect(),
        answers: nodes.into_iter().map(|node| (name(&node), answer(node))).collect(),
        agents: BTreeMap::new(),
        certificates: vec![],
        signers: BTreeSet::new(),
        gaps: vec![],
        chains: BTreeMap::new(),
    }
}

pub(crate) fn status_of(nodes: Vec<TestNode>) -> NamespaceStatus {
    NamespaceStatus::of(&observation(nodes))
}

/// A bridge of three own agents, of which two must sign. Each reports these causes, or is stopped.
pub(crate) fn bridge_status(causes: [Option<&[Cause]>; 3]) -> NamespaceStatus {
    let mut seen = observation(vec![]);
    let name = BridgeName::new("rlc").unwrap();
    let agencies = ["a", "b", "c"];
    let spec = json!({
        "group": "group-1", "foreign": {"chainId": 1, "endpointsSecretName": "urls"}, "token": {"address": ""}, "threshold": 2,
        "limits": {"minimum": "1", "daily": "1000"},
        "signers": agencies.map(|it| json!({"agency": it})), "contracts": {"foreign": "", "home": ""},
    });
    let mut manifests = NamespaceManifests::new(seen.index.namespace.clone());
    let manifest = althing_crds::v1alpha1::Bridge::new("rlc", serde_json::from_value(spec).unwrap());
    manifests.bridges.insert(name.clone(), manifest);
    seen.manifests = Some(Arc::new(manifests));
    for (agency, causes) in agencies.into_iter().zip(causes) {
        let problem = |cause: &Cause| json!({"cause": cause, "message": "it \u{1b}says", "remedy": "fix it"});
        let report = causes.map(|causes| {
            let problems: Vec<_> = causes.iter().map(problem).collect();
            let token = json!({"symbol": "R\u{202e}C", "decimals": 9});
            serde_json::from_value(json!({"problems": problems, "token": token, "sums": {}})).unwrap()
        });
        let report = report.ok_or_else(|| Unreachable::Stopped(String::new()));
        let key = AgentName::new(name.clone(), AgencyName::new(agency).unwrap());
        seen.agents.insert(key, OwnAgent { log: None, report });
    }
    NamespaceStatus::of(&seen)
}
