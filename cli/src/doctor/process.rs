//! Checks that the process runs, responds and is ready, and that the ports of a stopped node are free.

use althing_local_edge::listener_on;

use super::finding::{Finding, UP};
use super::log;
use super::snapshot::NodeSnapshot;
use super::symptom::Symptom;
use crate::metrics::{FORK, HALTED};
use crate::status::NodeHealth;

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
        _ => vec![not_ready(snapshot, pid)],
    }
}

/// Readiness is served on the metrics port, so it does not prove that the RPC port works.
fn refuses_clients(snapshot: &NodeSnapshot<'_>) -> Option<Finding> {
    let silence = snapshot.report.silence.as_ref()?;
    let port = snapshot.node.process.ports.rpc;
    let command = format!("ss -tnp dport = :{port}");
    let finding = Finding::problem(
        format!("{}, rpc port {port}", snapshot.name()),
        Symptom::RefusesClients { port },
        silence.message(),
        format!(
            "look for a program that holds its connections ({command}) and stop it; the node's groups go on meanwhile"
        ),
    );
    Some(finding.mended_by(command))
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
    findings.push(Finding::problem(snapshot.name(), Symptom::NotRunning, why, advice).mended_by(UP));
    findings
}

/// The node knows the remedy, and names its page. Other words of its reason are no sign of the cause.
fn advice_when_unready(reason: &str) -> String {
    if reason.contains("reaches no quorum") {
        return "start the sealers that are not connected, or check the addresses and firewalls between them and this node".to_owned();
    }
    let mut words = reason.split([' ', '(', ')', ';', '\n']);
    let next = words.find(|word| word.starts_with("docs/")).map_or_else(
        || "run doctor again: the height of a node that catches up must rise".to_owned(),
        |page| format!("and the reason stays the same, do as it says; see {page}"),
    );
    format!("see the findings about its groups; if there are none, {next}")
}

fn not_ready(snapshot: &NodeSnapshot<'_>, pid: u32) -> Finding {
    let Some(text) = &snapshot.report.not_ready else {
        let silence = snapshot.report.silence.as_ref();
        let finding = Finding::problem(
            snapshot.name(),
            Symptom::Silent { pid },
            silence.map_or("its /readyz gives no answer", |it| it.message()),
            format!("it may still be opening its data; if it stays so, stop it (kill {pid}) and run althing up again"),
        );
        return finding.mended_by(format!("kill {pid}")).mended_by(UP);
    };
    let why = match text.as_str() {
        "" => "its /readyz gives no reason".to_owned(),
        reason => format!("its /readyz says: {reason}"),
    };
    Finding::problem(snapshot.name(), Symptom::NotReady, why, advice_when_unready(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_names_the_page_that_the_node_names() {
        let behind =
            "it is at block 8 of 1184; move block away, and it joins from a snapshot (docs/operations/pruning.md). Or";
        assert!(advice_when_unready(behind).ends_with("see docs/operations/pruning.md"));
        assert!(advice_when_unready("it is at block 8 of 20").ends_with("must rise"));
    }
}
