//! Checks of a node's process: that it runs, responds, has peers and runs its groups, and that a stopped node's ports are free.

use althing_cli::doctor::{Finding, Symptom, UP};
use althing_cli::metrics::{FORK, HALTED};
use althing_cli::status::{MemberState, NodeHealth};
use althing_local_edge::listener_on;

use super::log;
use super::snapshot::NodeSnapshot;

const LAST_LINES: usize = 8;

pub(super) fn examine(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let mut alarms = snapshot.samples(HALTED).chain(snapshot.samples(FORK));
    let Some(pid) = snapshot.report.pid else {
        return examine_stopped(snapshot);
    };
    // A group that has halted or forked has its own finding.
    if alarms.any(|sample| sample.value > 0.0) {
        return Vec::new();
    }
    match snapshot.report.state {
        NodeHealth::Ready => refuses_clients(snapshot).into_iter().collect(),
        // The shared checks report a node that says why it is not ready.
        _ if snapshot.report.not_ready.is_some() => Vec::new(),
        _ => vec![silent(snapshot, pid)],
    }
}

/// Reports a ready node whose RPC port does not respond. Readiness is served on the metrics port, so it does not prove
/// that the RPC port works.
fn refuses_clients(snapshot: &NodeSnapshot<'_>) -> Option<Finding> {
    let unreachable = snapshot.report.unreachable.as_ref()?;
    let port = snapshot.node.process.ports.rpc;
    let command = format!("ss -tnp dport = :{port}");
    let finding = Finding::problem(
        format!("{}, rpc port {port}", snapshot.name()),
        Symptom::RefusesClients { port },
        unreachable.message(),
        format!(
            "look for a program that holds its connections ({command}) and stop it; the node's groups continue meanwhile"
        ),
    );
    Some(finding.fixed_by(command))
}

fn examine_stopped(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let node = snapshot.node;
    let mut findings = Vec::new();
    let ports = node.process.ports;
    for (purpose, port) in [("p2p", ports.p2p), ("rpc", ports.rpc), ("metrics", ports.metrics)] {
        if let Some(holder) = listener_on(port) {
            findings.push(Finding::problem(
                format!("{}, {purpose} port {port}", snapshot.name()),
                Symptom::PortTaken { port },
                format!("{holder} listens on it"),
                format!(
                    "stop that process, or set spec.{purpose}.port of Node {} to a free port; then althing up",
                    snapshot.name()
                ),
            ));
        }
    }
    let lines = log::last_lines(&node.folder, &node.output, LAST_LINES);
    // A full or read-only disk has its own finding, from `disk`.
    let (why, advice) = if log::names_failure(&lines) {
        (
            format!("the end of its log ({}):\n{lines}", node.folder.join("log").display()),
            "remove the cause the log names, then run althing up again; keys and data are kept",
        )
    } else {
        (
            "it ended without an error in its log: it was killed, or the machine has restarted".to_owned(),
            "althing up starts it; keys and data are kept",
        )
    };
    findings.push(Finding::problem(snapshot.name(), Symptom::NotRunning, why, advice).fixed_by(UP));
    findings
}

fn silent(snapshot: &NodeSnapshot<'_>, pid: u32) -> Finding {
    let unreachable = snapshot.report.unreachable.as_ref();
    let finding = Finding::problem(
        snapshot.name(),
        Symptom::Silent { pid },
        unreachable.map_or("its /readyz gives no answer", |it| it.message()),
        format!("it may still be opening its data; if it stays so, stop it (kill {pid}) and run althing up again"),
    );
    finding.fixed_by(format!("kill {pid}")).fixed_by(UP)
}

/// Reports a node that is connected to none of the peers in its `nodes.json`.
pub(super) fn isolated(snapshot: &NodeSnapshot<'_>) -> Option<Finding> {
    let is_alone = snapshot.report.peers.as_ref().is_some_and(|peers| peers.is_empty());
    (is_alone && has_peers(snapshot) && snapshot.report.groups.iter().any(|it| it.height.is_some())).then(|| {
        Finding::problem(
            snapshot.name(),
            Symptom::NoPeers,
            "none of the peers in its nodes.json answers, or they refuse it",
            "look at the other nodes' findings; for nodes elsewhere check their address in the manifest and that their p2p port is reachable",
        )
    })
}

/// Returns whether the node is expected to have peers. This is false only if its `nodes.json` lists none, as for the
/// only node of a consortium.
fn has_peers(snapshot: &NodeSnapshot<'_>) -> bool {
    let text = std::fs::read_to_string(snapshot.node.folder.join("nodes.json")).unwrap_or_default();
    !althing_types::config::parse_nodes_json("nodes.json", &text).is_ok_and(|peers| peers.is_empty())
}

/// Reports the groups that the manifests assign to the node, but that an administrator has stopped or removed there
/// with `stopGroup` or `removeGroup`.
pub(super) fn stopped_groups(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let is_stopped = |member: &&MemberState| {
        let record = snapshot
            .node
            .folder
            .join(format!("data/group{}/.group_status", member.group));
        let word = std::fs::read_to_string(record).unwrap_or_default();
        member.declared && member.height.is_none() && ["STOPPED", "DELETED"].contains(&word.trim())
    };
    let found = snapshot.report.groups.iter().filter(is_stopped).map(|member| {
        let node = snapshot.name();
        let group = member.group;
        Finding::problem(
            format!("{node}, group {group}"),
            Symptom::GroupStopped,
            "it was stopped or removed there by stopGroup or removeGroup, which althing up does not undo",
            format!(
                "althing console startGroup {node} {group}; a removed group needs recoverGroup {node} {group} first"
            ),
        )
        .fixed_by(format!("althing console startGroup {node} {group}"))
    });
    found.collect()
}
