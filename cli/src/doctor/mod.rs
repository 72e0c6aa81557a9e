//! `althing doctor`: reports each problem with its location, cause and remedy.
//!
//! Each check examines one kind of cause and returns findings; nothing is changed.

mod certificate;
mod disk;
mod finding;
mod genesis;
mod group;
mod log;
mod manifests;
mod network;
mod process;
mod remote;
mod snapshot;
#[cfg(test)]
mod testing;
mod undeclared;

use althing_operator::edge::local::LocalView;

pub use finding::{Finding, Severity};
pub use remote::examine_remote;

use self::snapshot::NodeSnapshot;
use crate::args::GlobalArgs;
use crate::output::{self, Format};
use crate::report::{self, NodeReport};
use crate::rpc::NodeClient;
use crate::state;

/// Examines every node; false when a problem was found.
pub(crate) async fn run(global: &GlobalArgs) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    let view = LocalView::new(&directory);
    let report = report::fetch(&view).await?;
    let mut findings = group::examine(&report, &manifests::admissions(&view)?);
    findings.extend(manifests::examine(&view)?);
    for node in &view.nodes()? {
        let of_it = |found: &&NodeReport| {
            found.name == node.process.node.as_str() && found.namespace == node.process.namespace.as_str()
        };
        let Some(found) = report.nodes.iter().find(of_it) else {
            continue;
        };
        let client = NodeClient::reader(node)?;
        let metrics = client.metrics().await.unwrap_or_default();
        let snapshot = NodeSnapshot {
            node,
            report: found,
            layout: view.layout(),
            metrics,
        };
        findings.extend(process::examine(&snapshot, &client).await);
        findings.extend(certificate::examine(&snapshot, jiff::Timestamp::now()));
        findings.extend(disk::examine(&snapshot));
        findings.extend(network::examine(&snapshot));
        findings.extend(group::examine_member(&snapshot));
    }
    findings.sort_by_key(|finding| finding.severity);
    match global.output {
        Format::Json => output::json(&findings)?,
        Format::Table => output::text(&render(&findings, report.nodes.len(), &directory.display().to_string()))?,
    }
    Ok(findings.iter().all(|finding| finding.severity != Severity::Problem))
}

fn render(findings: &[Finding], nodes: usize, directory: &str) -> String {
    match (findings.is_empty(), nodes) {
        (true, 0) => format!("no node runs from {directory}; start nodes with althing up -f DIR\n"),
        (true, _) => format!("{nodes} nodes examined; nothing is wrong\n"),
        (false, _) => findings.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"),
    }
}
