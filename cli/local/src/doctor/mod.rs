//! The checks that `doctor` adds on this machine: files, processes, and the statuses that the last `up` recorded.

mod certificate;
mod conditions;
mod disk;
mod genesis;
pub(crate) mod log;
mod manifests;
mod process;
mod snapshot;

use althing_cli::doctor::Finding;
use althing_cli::status::{NamespaceStatus, Observation};
use althing_local_edge::LocalView;

use self::snapshot::NodeSnapshot;

/// Checks the files and processes of a namespace.
pub(crate) fn examine(
    view: &LocalView,
    observation: &Observation,
    status: &NamespaceStatus,
) -> anyhow::Result<Vec<Finding>> {
    let mut findings = manifests::examine(&observation.statuses);
    findings.extend(manifests::unreadable(status));
    for node in &view.processes(&status.namespace)? {
        let name = &node.process.node;
        let Some((report, answer)) = status.node(name.as_str()).zip(observation.answers.get(name)) else {
            continue;
        };
        let snapshot = NodeSnapshot {
            node,
            report,
            answer,
            layout: view.layout(),
        };
        findings.extend(process::examine(&snapshot));
        findings.extend(certificate::examine(&snapshot, jiff::Timestamp::now()));
        findings.extend(disk::examine(&snapshot));
        findings.extend(
            node.process
                .groups
                .iter()
                .filter_map(|group| genesis::examine(&snapshot, group)),
        );
    }
    findings.extend(conditions::examine(status, &observation.statuses, &findings));
    Ok(findings)
}
