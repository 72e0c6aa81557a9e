//! Members of a group that the manifests do not name.

use super::finding::Finding;
use crate::report::{GroupReport, MachineReport};

/// Nodes that run the group without a manifest, and nodes that its chain lists and that do not run it.
pub(super) fn examine(report: &MachineReport, group: &GroupReport) -> Vec<Finding> {
    let id = group.id;
    let members = || report.members(&group.namespace, id);
    let unnamed = members().filter(|(_, member)| !member.declared && !member.is_outside());
    let unnamed: Vec<&str> = unnamed.map(|(node, _)| node.name.as_str()).collect();
    let runs = (!unnamed.is_empty()).then(|| {
        Finding::warning(
            format!("group {id}"),
            format!("runs on {}, and the manifests do not say so", unnamed.join(", ")),
            "it was made by generateGroup, its genesis was copied there, or its Group was taken out; althing up does not guard its quorum in restarts",
            if group.declared {
                "name them in spec.agreed.members of the Group (docs/operations/changes.md), or vote them out; do not stop the group on a sealer".to_owned()
            } else {
                format!(
                    "put its Group back if it had one; a new Group needs another groupId. To end it, on each of them: althing console stopGroup NODE {id}, then removeGroup NODE {id}"
                )
            },
        )
    });
    let nodes = report
        .nodes
        .iter()
        .filter(|node| node.namespace == group.namespace && node.pid.is_some());
    let lacking = nodes.filter(|node| {
        node.groups.iter().all(|member| member.group != id) && members().any(|(_, member)| member.lists(&node.node_id))
    });
    let lacking = lacking.map(|node| {
        Finding::problem(
            format!("{}, group {id}", node.name),
            "the node is a member of the group, and does not run it",
            format!("it was voted in and has no conf/group.{id}.genesis, or the group was stopped there"),
            format!("if it was stopped: althing console startGroup {} {id}, after recoverGroup if it was removed. Else name it in spec.agreed.members of the Group and run althing up, or vote it out", node.name),
        )
    });
    runs.into_iter().chain(lacking).collect()
}
