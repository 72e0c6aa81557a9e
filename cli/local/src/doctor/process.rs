//! Checks of a node's process: that it runs and accepts clients, and that a stopped node's ports are free.

use althing_cli::doctor::{Finding, Subject, Symptom, UP};
use althing_cli::metrics::{FORK, HALTED};
use althing_cli::status::NodeHealth;
use althing_local_edge::listener_on;

use super::log;
use super::snapshot::NodeSnapshot;

const LAST_LINES: usize = 8;

pub(super) fn examine(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let mut alarms = snapshot.samples(HALTED).chain(snapshot.samples(FORK));
    if snapshot.report.pid.is_none() {
        return examine_stopped(snapshot);
    }
    // A group that has halted or forked has its own finding.
    if alarms.any(|sample| sample.value > 0.0) {
        return Vec::new();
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
    let finding = Finding::problem(
        Subject::port(snapshot.name(), "rpc", port),
        Symptom::RefusesClients { port },
        unreachable.message(),
        format!(
            "look for a program that uses up the node's client connections ({command}) and stop it; the node's groups continue meanwhile"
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
                Subject::port(snapshot.name(), purpose, port),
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
    findings.push(Finding::problem(Subject::node(snapshot.name()), Symptom::NotRunning, why, advice).fixed_by(UP));
    findings
}
