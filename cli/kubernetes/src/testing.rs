//! A small consortium for tests, as the API server and its nodes show it.

/// Its manifests, which are also those of the bundles' tests.
#[path = "../../src/testing/manifests.rs"]
mod manifests;

use althing_cli::status::{Answer, Answers};
use althing_planner::name::NodeName;
use althing_types::status::{GroupRole, GroupStatus, NodeStatus};
use althing_types::{GroupId, NodeId};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

pub(crate) use manifests::{condition, variants};

use self::manifests::manifests;
use crate::snapshot::{NamespaceSnapshot, PodSnapshot};

pub(crate) fn node_name(number: usize) -> NodeName {
    NodeName::new(format!("node-{number}")).unwrap()
}

/// Everything there, ready and in sync, at height 7.
pub(crate) fn healthy() -> (NamespaceSnapshot, Answers) {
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
    let sealers: Vec<NodeId> = (0..4).map(|it| format!("{it}").repeat(128).parse().unwrap()).collect();
    let group = GroupStatus {
        height: 7,
        role: Some(GroupRole::Sealer),
        in_sync: true,
        leader: sealers.last().copied(),
        live: sealers.iter().copied().collect(),
        sealers,
        ..GroupStatus::default()
    };
    let report = NodeStatus {
        groups: [(GroupId::try_from(1).unwrap(), group)].into(),
        ..NodeStatus::default()
    };
    let answer = Answer { report: Ok(report) };
    (snapshot, nodes.map(|node| (node, answer.clone())).collect())
}

/// The report of a node about its group.
pub(crate) fn group_report(answers: &mut Answers, node: usize) -> &mut GroupStatus {
    let report = answers.get_mut(&node_name(node)).unwrap().report.as_mut().unwrap();
    report.groups.values_mut().next().unwrap()
}

/// Replaces the node's condition of the same type.
pub(crate) fn set_condition(snapshot: &mut NamespaceSnapshot, node: usize, found: Condition) {
    let object = snapshot.manifests.nodes.get_mut(&node_name(node)).unwrap();
    let conditions = &mut object.status.as_mut().unwrap().conditions;
    conditions.retain(|condition| condition.type_ != found.type_);
    conditions.push(found);
}
