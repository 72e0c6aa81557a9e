//! The checks that `doctor` adds on this machine: the supervisor, files, processes, and the recorded statuses.

#[cfg(test)]
mod agreement;
mod certificate;
mod conditions;
mod disk;
mod genesis;
pub(crate) mod log;
mod process;
mod snapshot;
pub(crate) mod supervisor;

use althing_cli::doctor::{Finding, Subject};
use althing_cli::status::{Gap, NamespaceStatus, Observation};
use althing_local_edge::LocalView;
use althing_planner::health::status::Reason;

use self::snapshot::NodeSnapshot;

/// Checks the files and processes of a namespace.
pub(crate) fn examine(
    view: &LocalView,
    observation: &Observation,
    status: &NamespaceStatus,
) -> anyhow::Result<Vec<Finding>> {
    let mut findings = supervisor::examine(view)?;
    findings.extend(unreadable_manifests(status));
    let is_supervised = view.supervisor().is_some();
    for node in &view.processes(&status.namespace)? {
        let Some(report) = status.node(node.process.node.as_str()) else {
            continue;
        };
        let snapshot = NodeSnapshot {
            node,
            report,
            layout: view.layout(),
            is_supervised,
        };
        findings.extend(process::examine(&snapshot));
        findings.extend(certificate::examine(&snapshot, jiff::Timestamp::now()));
        findings.extend(disk::examine(&snapshot));
        let groups = node.process.groups.iter();
        findings.extend(groups.filter_map(|group| genesis::examine(&snapshot, group)));
    }
    findings.extend(conditions::examine(status, &observation.statuses));
    // Without a supervisor, no backup is under way.
    findings.retain(|it| is_supervised || it.reason != althing_planner::health::status::Reason::AwaitingKeyBackup);
    Ok(findings)
}

/// Warns if the manifest files cannot be read. The supervisor goes on with those that were applied last, but later
/// changes in the files are then not shown as waiting for a vote.
fn unreadable_manifests(status: &NamespaceStatus) -> Option<Finding> {
    status.gaps.iter().find_map(|gap| match gap {
        Gap::Manifests(why) => Some(Finding::new(Subject::Machine, Reason::ManifestsUnreadable, why)),
        _ => None,
    })
}
