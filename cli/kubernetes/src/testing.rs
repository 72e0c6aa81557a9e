//! A small consortium for tests, as the API server and its nodes show it.

/// Its manifests, which are also those of the bundles' tests.
#[path = "../../src/testing.rs"]
mod manifests;

use althing_operator::name::NodeName;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

pub(crate) use manifests::condition;

use self::manifests::manifests;
use crate::reports::{GroupReport, NodeReport, NodeReports};
use crate::snapshot::{NamespaceSnapshot, PodSnapshot};

pub(crate) fn node_name(number: usize) -> NodeName {
    NodeName::new(format!("node-{number}")).unwrap()
}

/// Everything there, ready and in sync, at height 7.
pub(crate) fn healthy() -> (NamespaceSnapshot, NodeReports) {
    let nodes = (0..4).map(node_name);
    let pod = PodSnapshot {
        phase: "Running".to_owned(),
        is_running: true,
        is_ready: true,
        ..PodSnapshot::default()
    };
    let snapshot = NamespaceSnapshot {
        pods: nodes.clone().map(|node| (node, pod.clone())).collect(),
        manifests: manifests(),
        read_errors: vec![],
    };
    let group = GroupReport {
        height: Some(7),
        behind: Some(0),
        view: Some(0),
        is_sealer: true,
        is_in_sync: true,
        sealers: Some(4),
        sealers_live: Some(4),
        peers: Some(3),
        ..GroupReport::default()
    };
    let report = NodeReport {
        samples: vec![],
        groups: [(1, group)].into(),
    };
    (snapshot, nodes.map(|node| (node, Ok(report.clone()))).collect())
}

/// Replaces the node's condition of the same type.
pub(crate) fn set_condition(snapshot: &mut NamespaceSnapshot, node: usize, found: Condition) {
    let object = snapshot.manifests.nodes.get_mut(&node_name(node)).unwrap();
    let conditions = &mut object.status.as_mut().unwrap().conditions;
    conditions.retain(|condition| condition.type_ != found.type_);
    conditions.push(found);
}
