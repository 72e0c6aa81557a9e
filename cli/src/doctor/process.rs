//! Checks that the process runs, responds and is ready, and that the ports of a stopped node are free.

use althing_operator::edge::local::listener_on;
use althing_operator::plan::ProcessState;
use serde_json::{Value, json};

use super::finding::Finding;
use super::log;
use super::snapshot::NodeSnapshot;
use crate::metrics::{FORK, HALTED};
use crate::rpc::NodeClient;

const LAST_LINES: usize = 8;

pub(super) async fn examine(snapshot: &NodeSnapshot<'_>, client: &NodeClient) -> Vec<Finding> {
    match snapshot.node.pid {
        None => examine_stopped(snapshot),
        // A group that has halted or forked has its own finding.
        Some(_)
            if snapshot
                .samples(HALTED)
                .chain(snapshot.samples(FORK))
                .any(|sample| sample.value > 0.0) =>
        {
            Vec::new()
        }
        Some(pid) if snapshot.report.state != ProcessState::Ready => vec![not_ready(snapshot, client, pid).await],
        Some(_) => refuses_clients(snapshot, client).await.into_iter().collect(),
    }
}

/// Readiness is served on the metrics port, so it does not prove that the RPC port works.
async fn refuses_clients(snapshot: &NodeSnapshot<'_>, client: &NodeClient) -> Option<Finding> {
    let error = client.call::<Value>("/", "getClientVersion", json!([])).await.err()?;
    let port = snapshot.node.process.ports.rpc;
    Some(Finding::problem(
        format!("{}, rpc port {port}", snapshot.name()),
        "does not answer clients of this machine",
        format!("{error:#}"),
        format!(
            "look for a program that holds its connections (ss -tnp dport = :{port}) and stop it; the node's groups go on meanwhile"
        ),
    ))
}

fn examine_stopped(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let node = snapshot.node;
    let mut findings = Vec::new();
    let ports = node.process.ports;
    for (purpose, port) in [("p2p", ports.p2p), ("rpc", ports.rpc), ("metrics", ports.metrics)] {
        if let Some(holder) = listener_on(port) {
            findings.push(Finding::problem(
                format!("{}, {purpose} port {port}", snapshot.name()),
                "the port is taken",
                format!("{holder} listens on it"),
                format!(
                    "stop that process, or set spec.{purpose}.port of Node {} to a free port; then althing up",
                    snapshot.name()
                ),
            ));
        }
    }
    let lines = log::last_lines(&node.folder, &node.output, LAST_LINES);
    let why = if lines.is_empty() {
        format!("nothing is in its log ({})", node.output.display())
    } else {
        format!("the end of its log ({}):\n{lines}", node.folder.join("log").display())
    };
    // A full or read-only disk has its own finding, from `disk`.
    let advice = "remove the cause the log names, then run althing up again; keys and data are kept";
    findings.push(Finding::problem(
        snapshot.name(),
        "the process is not running",
        why,
        advice,
    ));
    findings
}

fn advice_when_unready(reason: &str) -> &'static str {
    if reason.contains("reaches no quorum") {
        "start the sealers that are not connected (a node's conf/node.nodeid begins with these digits), or check the addresses and firewalls between them and this node"
    } else {
        "see the findings about its groups; if there are none, run doctor again: the height of a node that catches up must rise"
    }
}

async fn not_ready(snapshot: &NodeSnapshot<'_>, client: &NodeClient, pid: u32) -> Finding {
    match client.readiness().await {
        Ok((_, text)) => Finding::problem(
            snapshot.name(),
            "runs, but is not in sync and connected",
            match text.trim() {
                "" => "its /readyz gives no reason".to_owned(),
                reason => format!("its /readyz says: {reason}"),
            },
            advice_when_unready(&text),
        ),
        Err(error) => Finding::problem(
            snapshot.name(),
            format!("process {pid} runs, but does not answer"),
            format!("{error:#}"),
            format!("it may still be opening its data; if it stays so, stop it (kill {pid}) and run althing up again"),
        ),
    }
}
