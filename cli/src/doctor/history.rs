//! Finds outdated checkpoints and missing old states.

use althing_planner::health::status::Reason;
use althing_planner::health::status::abridge_list;
use althing_planner::kinds::node::is_archive;

use super::finding::Finding;
use super::location::Subject;
use crate::status::{GroupState, MemberState, NamespaceStatus, NodeState};

/// Returns warnings about outdated checkpoints (the blocks that nodes trust when they sync), and about missing archive
/// nodes or historical states. Groups that have forked are skipped.
pub(crate) fn examine(status: &NamespaceStatus) -> Vec<Finding> {
    let mut findings = vec![];
    for group in status.groups.iter().filter(|group| !group.forked) {
        for (node, member) in running_members(status, group) {
            findings.extend(outdated_checkpoint(status, group, node, member));
            findings.extend(incomplete_archive(status, node, member));
        }
        findings.extend(missing_states(status, group).or_else(|| lost_archive(status, group)));
    }
    findings
}

/// Returns this namespace's sealers and observers that have opened the group's ledger.
fn running_members<'a>(
    status: &'a NamespaceStatus,
    group: &GroupState,
) -> impl Iterator<Item = (&'a NodeState, &'a MemberState)> {
    status
        .members(group.id)
        .filter(|(_, it)| it.history.is_some() && !it.is_outside())
}

fn outdated_checkpoint(
    status: &NamespaceStatus,
    group: &GroupState,
    node: &NodeState,
    member: &MemberState,
) -> Option<Finding> {
    let (height, sealers) = match &member.history.as_ref()?.trusted_checkpoint {
        Some(checkpoint) => (checkpoint.height, &checkpoint.sealers),
        None => (0, &group.genesis.as_ref()?.sealers),
    };
    let left = sealers.as_slice().iter().filter(|id| !group.sealers.contains(id));
    let left: Vec<_> = left.map(|id| status.node_label(id)).collect();
    // While all own nodes are below the checkpoint, the sealers that they report are the older ones.
    if left.is_empty() || group.height? <= height {
        return None;
    }
    let why = format!(
        "the node's checkpoint is block {height}, whose sealers included {}; former sealers keep their keys, and could offer the node a \
         false chain if it loses its ledger",
        abridge_list(left.iter()).join(", ")
    );
    let location = Subject::member(&node.name, group.id);
    Some(Finding::new(location, Reason::CheckpointOutdated, why))
}

/// Returns whether `node` belongs to this namespace and the manifests make it an archive node of `member`'s group.
fn is_declared_archive(status: &NamespaceStatus, node: &NodeState, member: &MemberState) -> bool {
    if !node.is_own {
        return false;
    }
    let Some(manifests) = &status.manifests else {
        return false;
    };
    let group = member.name.as_ref().and_then(|name| manifests.groups.get(name));
    manifests
        .nodes
        .get(&node.name)
        .is_some_and(|node| is_archive(&node.spec, group.map(|it| &it.spec)))
}

fn incomplete_archive(status: &NamespaceStatus, node: &NodeState, member: &MemberState) -> Option<Finding> {
    let first = member.states_from()?;
    if !is_declared_archive(status, node, member) {
        return None;
    }
    Some(Finding::new(
        Subject::member(&node.name, member.group),
        Reason::ArchiveIncomplete,
        format!(
            "its states begin at block {first}, and making it an archive node does not restore the earlier states of an existing ledger"
        ),
    ))
}

fn missing_states(status: &NamespaceStatus, group: &GroupState) -> Option<Finding> {
    let first = running_members(status, group)
        .filter_map(|(_, it)| it.states_from())
        .min()?;
    status.nodes_with_all_states(group.id).is_empty().then(|| {
        Finding::new(
            Subject::Group(group.id),
            Reason::OldStatesMissing,
            format!(
                "your nodes have no states before block {first}, so calls, balances and traces at older blocks fail"
            ),
        )
    })
}

/// Warns if no archive node is connected, although the manifests declare one or the group has had one.
fn lost_archive(status: &NamespaceStatus, group: &GroupState) -> Option<Finding> {
    running_members(status, group).next()?;
    let mut absent = status
        .members(group.id)
        .filter(|(_, it)| it.history.is_none() || it.is_outside());
    let (what, dismissal) = match absent.find(|(node, member)| is_declared_archive(status, node, member)) {
        Some((node, _)) => (format!("{} is down or not a member", node.name), String::new()),
        None if group.had_archive_node => (
            "its former archive nodes are disconnected, removed or ordinary nodes now".to_owned(),
            "; if the group needs none, set spec.local.allowNoArchive of the Group".to_owned(),
        ),
        None => return None,
    };
    status.archive_nodes(group.id).is_empty().then(|| {
        Finding::new(Subject::Group(group.id), Reason::NoArchiveNode, format!("{what}, and any other member that loses its disk loses its old states for good")).advising(format!("bring an archive node back, or set storage.archive in spec.settings of a member that still has all states{dismissal} \
                (docs/guides/history.md)"))
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use althing_types::genesis::parse_genesis;
    use althing_types::{B256, Checkpoint, NodeId};

    use super::*;
    use crate::testing::status::{TestNode, node, status_of};

    const FORMER: NodeId = NodeId::new([0xaa; 64]);

    fn sealer(name: &'static str) -> TestNode {
        node(name, Some(90), &["node-0", "node-1"])
    }

    fn reasons(status: &NamespaceStatus) -> Vec<Reason> {
        examine(status).into_iter().map(|it| it.reason).collect()
    }

    #[test]
    fn checkpoint_is_outdated_only_if_one_of_its_sealers_has_left() {
        let genesis = format!("[consensus]\nnode.0={FORMER}\n[group]\nid=1\ntimestamp=1\n[chain]\nid=20260\n");
        let genesis = Arc::new(parse_genesis("group.1.genesis", &genesis).unwrap());
        let present = sealer("node-0").report.unwrap().sealers[0];
        for (trusted, is_outdated) in [
            (None, true),
            (Some((50, FORMER)), true),
            (Some((50, present)), false),
            (Some((99, FORMER)), false),
        ] {
            let checkpoint = trusted.map(|(height, sealer)| Checkpoint {
                height,
                hash: B256::ZERO,
                unix_ms: 0,
                sealers: vec![sealer].into(),
                recoveries: vec![],
            });
            let mut status = status_of(vec![
                sealer("node-0").with(|it| it.history.trusted_checkpoint = checkpoint),
            ]);
            status.groups[0].genesis = Some(Arc::clone(&genesis));
            assert_eq!(
                reasons(&status),
                Vec::from_iter(is_outdated.then_some(Reason::CheckpointOutdated)),
                "{trusted:?}"
            );
        }
    }

    #[test]
    fn undeclared_archive_node_is_missed_if_the_status_remembers_it() {
        let mut status = status_of(vec![sealer("node-1")]);
        assert_eq!(reasons(&status), []);
        status.groups[0].had_archive_node = true;
        assert_eq!(reasons(&status), [Reason::NoArchiveNode]);
    }

    #[test]
    fn missing_states_and_archive_nodes_are_reported() {
        let whole = |node: TestNode| node.with(|it| it.history.with_all_states.extend(&it.live));
        let archive = |node| whole(node).with(|it| it.history.archive_nodes.extend(&it.live));
        let joined = |name| sealer(name).with(|it| it.past.insert(Default::default()).oldest.state = 30);
        let stopped = || node("node-0", None, &[]);
        let removed = whole(node("node-2", Some(40), &["node-0", "node-1"]));
        let mut manifests = crate::testing::manifests();
        manifests
            .nodes
            .get_mut("node-0")
            .unwrap()
            .spec
            .settings
            .insert("storage.archive".to_owned(), "true".to_owned());
        for (nodes, expected) in [
            (vec![whole(sealer("node-1"))], None),
            (vec![archive(sealer("node-0")), joined("node-1")], None),
            (vec![stopped(), archive(sealer("node-1"))], None),
            (vec![stopped(), whole(sealer("node-1"))], Some(Reason::NoArchiveNode)),
            (vec![joined("node-1"), removed], Some(Reason::OldStatesMissing)),
            (
                vec![joined("node-0"), whole(sealer("node-1"))],
                Some(Reason::ArchiveIncomplete),
            ),
        ] {
            let mut status = status_of(nodes);
            status.manifests = Some(Arc::new(manifests.clone()));
            assert_eq!(reasons(&status), Vec::from_iter(expected));
        }
    }
}
