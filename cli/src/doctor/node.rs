//! Checks of one node that its report alone cannot decide: whether it answers, is ready and has peers.

use althing_planner::health::status::Reason;

use super::{Finding, Subject};
use crate::status::{GroupState, MemberState, NamespaceStatus, NodeHealth, NodeState, Platform};

/// Runs these checks on one node of the namespace.
pub(super) fn examine(status: &NamespaceStatus, node: &NodeState) -> Vec<Finding> {
    let found = [not_ready(status, node), silent(status, node), isolated(status, node)];
    found.into_iter().flatten().collect()
}

/// Reports a node whose process or pod runs, but does not respond. A node that could not be asked is not reported.
fn silent(status: &NamespaceStatus, node: &NodeState) -> Option<Finding> {
    if node.state != NodeHealth::Running || node.not_ready.is_some() || node.is_hidden() {
        return None;
    }
    // A pod's readiness lags behind its node's, so only a failed query counts.
    let why = node.unreachable.as_ref()?.message();
    let (command, restart) = match status.platform {
        Platform::Machine => {
            let kill = format!("kill -KILL {}", node.pid?);
            (
                kill.clone(),
                format!("end it ({kill}), and the supervisor starts it again"),
            )
        }
        Platform::Cluster => {
            let delete = format!("kubectl -n {} delete pod {}-0", node.namespace, node.name);
            (delete.clone(), format!("run {delete}"))
        }
    };
    let advice = format!("the node may still be opening its data; if it still does not answer later, {restart}");
    let finding = Finding::new(Subject::node(&node.name), Reason::Unresponsive, why);
    Some(finding.advising(advice).fixed_by(command))
}

/// Reports a node that runs a group and has no connections, although its consortium has other nodes to dial.
fn isolated(status: &NamespaceStatus, node: &NodeState) -> Option<Finding> {
    let consortium = |it: &NodeState| {
        let agency = status.manifests.as_ref()?.agencies.get(it.agency.as_ref()?)?;
        Some(&agency.spec.consortium)
    };
    let is_peer = |it: &NodeState| {
        it.name != node.name && (it.is_own || it.listeners.p2p.is_some()) && consortium(it) == consortium(node)
    };
    let runs_group = node.groups.iter().any(|it| it.height.is_some());
    (node.peers.as_ref()?.is_empty() && runs_group && status.nodes.iter().any(is_peer)).then(|| {
        let why = "the other nodes do not answer at their addresses, or they refuse its connections";
        Finding::new(Subject::node(&node.name), Reason::NoPeers, why)
    })
}

/// Reports a node that responds but is not ready. Returns `None` if one of the node's groups has halted or forked,
/// or if it waits for a vote, because each of those has a finding of its own.
fn not_ready(status: &NamespaceStatus, node: &NodeState) -> Option<Finding> {
    let why = match node.not_ready.as_deref()? {
        _ if node.groups.iter().any(|it| it.halted || it.forked) || status.awaits_partners(node) => return None,
        "" => "the node gives no reason".to_owned(),
        reason => format!("the node says: {reason}"),
    };
    let advice = if status.groups.iter().any(|group| reaches_no_quorum(node, group)) {
        "start the sealers that are not connected, or check the addresses and firewalls between them and this node"
    } else {
        "see the findings about its groups; if there are none, run doctor again: if the node is only catching up, its block height must \
         rise. If the node keeps giving the same reason, act on that reason"
    };
    Some(Finding::new(Subject::node(&node.name), Reason::NotInSync, why).advising(advice))
}

/// Returns whether a node is not ready in a group, and is connected to fewer than a quorum of its sealers, counting itself.
fn reaches_no_quorum(node: &NodeState, group: &GroupState) -> bool {
    let is_waiting = |it: &MemberState| it.height.is_some() && it.message.is_some() && !it.is_outside();
    let reached = node.peers.iter().flatten().chain(&node.node_id);
    node.member(group.id).is_some_and(is_waiting)
        && reached.filter(|id| group.sealers.contains(id)).count() < group.quorum
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::Unreachable;
    use crate::testing::status::{id, node, status_of};

    fn one_of_two() -> NamespaceStatus {
        status_of(vec![node("node-0", Some(7), &["node-0", "node-1"])])
    }

    #[test]
    fn advice_for_an_unready_node_follows_its_connections_and_not_its_words() {
        let mut status = one_of_two();
        let reason = "it is at block 8 of 1184 (docs/guides/history.md)";
        status.nodes[0].not_ready = Some(reason.to_owned());
        status.nodes[0].groups[0].message = Some(reason.to_owned());
        let finding = not_ready(&status, &status.nodes[0]).unwrap();
        assert!(finding.advice.starts_with("start the sealers"), "{finding}");

        status.nodes[0].peers = Some([id("node-1")].into());
        let finding = not_ready(&status, &status.nodes[0]).unwrap();
        assert!(
            finding.why.ends_with(reason) && finding.advice.contains("must rise"),
            "{finding}"
        );
    }

    #[test]
    fn frozen_node_is_silent_on_both_platforms_but_a_hidden_one_is_not() {
        let mut status = one_of_two();
        status.nodes[0].state = NodeHealth::Running;
        status.nodes[0].unreachable = Some(Unreachable::NoAnswer(String::new()));
        let commands = |status: &NamespaceStatus| silent(status, &status.nodes[0]).map(|it| it.commands);
        assert_eq!(commands(&status).unwrap(), ["kill -KILL 4711"]);
        status.platform = Platform::Cluster;
        assert_eq!(commands(&status).unwrap(), ["kubectl -n trade delete pod node-0-0"]);
        for unreachable in [None, Some(Unreachable::NoTunnel(String::new()))] {
            status.nodes[0].unreachable = unreachable;
            assert_eq!(commands(&status), None);
        }
    }
}
