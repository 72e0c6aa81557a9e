//! Checks of a node's process: that it runs and accepts clients, and that a stopped node's ports are free.

use althing_cli::doctor::{Finding, Subject, UP};
use althing_cli::status::NodeHealth;
use althing_local_edge::other_listener_on;
use althing_planner::health::status::Reason;

use super::log;
use super::snapshot::NodeSnapshot;

const LAST_LINES: usize = 8;

pub(super) fn examine(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    if snapshot.report.pid.is_none() {
        return examine_stopped(snapshot);
    }
    match snapshot.report.state {
        NodeHealth::Ready => refuses_clients(snapshot).into_iter().collect(),
        // The shared checks report a node that is silent or not ready.
        _ => Vec::new(),
    }
}

/// Reports a ready node whose RPC port does not respond. Readiness is served on the metrics port, so it does not prove
/// that the RPC port works.
fn refuses_clients(snapshot: &NodeSnapshot<'_>) -> Option<Finding> {
    let unreachable = snapshot.report.unreachable.as_ref()?;
    let port = snapshot.node.process.ports.rpc;
    let command = format!("ss -tnp dport = :{port}");
    let finding = Finding::new(Subject::port(snapshot.name(), "rpc", port), Reason::RefusesClients, unreachable.message()).advising(format!(
            "look for a program that uses up the node's client connections ({command}) and stop it; the node's groups continue meanwhile"
        ));
    Some(finding.fixed_by(command))
}

fn examine_stopped(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let node = snapshot.node;
    let mut findings = Vec::new();
    let ports = node.process.ports;
    for (purpose, port) in [("p2p", ports.p2p), ("rpc", ports.rpc), ("metrics", ports.metrics)] {
        if let Some(holder) = other_listener_on(port, &node.folder) {
            findings.push(
                Finding::new(
                    Subject::port(snapshot.name(), purpose, port),
                    Reason::PortTaken,
                    format!("{holder} listens on it"),
                )
                .advising(format!(
                    "stop that process, or set spec.{purpose}.port of Node {} to a free port; then althing up",
                    snapshot.name()
                )),
            );
        }
    }
    let lines = log::last_lines(&node.folder, &node.output, LAST_LINES);
    let is_crashing = snapshot.node.is_crashing;
    // The log only adds details. A full or read-only disk has its own finding, from `disk`.
    let why = if log::names_failure(&lines) || is_crashing {
        format!("the end of its log ({}):\n{lines}", node.folder.join("log").display())
    } else {
        "it ended without an error in its log: it was killed, or the machine has restarted".to_owned()
    };
    let start = if snapshot.is_supervised {
        "althing up starts it now; otherwise the supervisor does so within five minutes"
    } else {
        "althing up starts it"
    };
    let (reason, advice) = if is_crashing {
        (
            Reason::ContainerCrashes,
            format!("remove the cause that the log names; {start}"),
        )
    } else {
        (Reason::NotRunning, start.to_owned())
    };
    let finding = Finding::new(Subject::node(snapshot.name()), reason, why);
    findings.push(finding.advising(advice + "; keys and data are kept").fixed_by(UP));
    findings
}
