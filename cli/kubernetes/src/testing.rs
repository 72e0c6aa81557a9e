//! A small consortium for tests, as the API server and its nodes show it.

/// Its manifests, which are also those of the bundles' tests.
#[path = "../../src/testing.rs"]
mod manifests;

use althing_operator::name::NodeName;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

pub(crate) use manifests::condition;

use self::manifests::manifests;
use crate::heard::{GroupHeard, Heard, NodeHeard};
use crate::seen::{PodSeen, Seen};

pub(crate) fn node_name(number: usize) -> NodeName {
    NodeName::new(format!("node-{number}")).unwrap()
}

/// Everything there, ready and in sync, at height 7.
pub(crate) fn whole() -> (Seen, Heard) {
    let nodes = (0..4).map(node_name);
    let pod = PodSeen {
        phase: "Running".to_owned(),
        is_running: true,
        is_ready: true,
        ..PodSeen::default()
    };
    let seen = Seen {
        pods: nodes.clone().map(|node| (node, pod.clone())).collect(),
        manifests: manifests(),
        gaps: vec![],
    };
    let group = GroupHeard {
        height: Some(7),
        behind: Some(0),
        view: Some(0),
        is_sealer: true,
        is_in_sync: true,
        sealers: Some(4),
        sealers_live: Some(4),
        peers: Some(3),
        ..GroupHeard::default()
    };
    let heard = NodeHeard {
        samples: vec![],
        groups: [(1, group)].into(),
    };
    (seen, nodes.map(|node| (node, Ok(heard.clone()))).collect())
}

/// Makes a node say this condition instead.
pub(crate) fn says(seen: &mut Seen, node: usize, found: Condition) {
    let object = seen.manifests.nodes.get_mut(&node_name(node)).unwrap();
    let conditions = &mut object.status.as_mut().unwrap().conditions;
    conditions.retain(|condition| condition.type_ != found.type_);
    conditions.push(found);
}
