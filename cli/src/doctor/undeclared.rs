//! Finds nodes whose membership of a group is not declared in the manifests.

use super::finding::Finding;
use super::location::Subject;
use crate::status::{ChainRole, GroupState, MemberHealth, NamespaceStatus};
use althing_planner::health::status::Reason;

/// Reports nodes that run `group` although no manifest says so, and nodes that are members on its chain but do not run
/// it.
pub(super) fn examine(status: &NamespaceStatus, group: &GroupState) -> Vec<Finding> {
    let program = status.platform.program();
    let apply = status.platform.apply_command();
    let id = group.id;
    let unnamed = status
        .hosts(id)
        .filter(|(_, it)| !it.declared && it.height.is_some() && !it.is_outside());
    let unnamed: Vec<_> = unnamed.map(|(node, _)| node.name.to_string()).collect();
    let runs = (!unnamed.is_empty()).then(|| {
        Finding::new(Subject::Group(id), Reason::GroupUndeclared, format!("it runs on {}. The group was made by generateGroup, or its genesis file was copied to these nodes, or its \
                 Group manifest was removed; rolling restarts do not protect its quorum", unnamed.join(", "))).advising(if group.declared {
                "name these nodes in spec.agreed.members of the Group (docs/guides/members.md), or vote them out; do not stop the group on \
                 a sealer".to_owned()
            } else {
                format!(
                    "restore the group's Group manifest if it had one; a new Group needs another groupId. To remove the group instead, run \
                     for each of these nodes: {program} console stopGroup NODE {id}, then removeGroup NODE {id}"
                )
            })
    });
    if group.height.is_none() {
        return runs.into_iter().collect();
    }
    let lacking = status.members(id).filter(|(_, it)| {
        it.health == MemberHealth::NotRunning
            && !it.is_hosted()
            && matches!(it.role, ChainRole::Sealer | ChainRole::Observer)
    });
    let lacking = lacking.map(|(node, _)| {
        Finding::new(Subject::member(&node.name, id), Reason::MemberLacksGroup, format!("the node was voted into the group but has no conf/group.{id}.genesis, or the group was stopped there")).advising(format!("if the group was stopped, run {program} console startGroup {} {id} (after recoverGroup, if it was removed). Otherwise \
                name the node in spec.agreed.members of the Group and run {apply}, or vote it out", node.name))
    });
    runs.into_iter().chain(lacking).collect()
}
