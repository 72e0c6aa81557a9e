//! The checks of this machine, in their order.

use althing_local_edge::LocalView;

use super::finding::Finding;
use super::snapshot::NodeSnapshot;
use super::{certificate, conditions, disk, group, manifests, network, process};
use crate::status::{NamespaceStatus, Observation};

/// Runs every check on a namespace of this machine.
pub(crate) fn examine_local(
    view: &LocalView,
    observation: &Observation,
    scene: &NamespaceStatus,
) -> anyhow::Result<Vec<Finding>> {
    let mut findings = group::examine(scene, &manifests::admissions(&observation.statuses));
    findings.extend(manifests::examine(&observation.statuses));
    findings.extend(manifests::unreadable(scene));
    for node in &view.processes(&scene.namespace)? {
        let name = &node.process.node;
        let Some((report, answer)) = scene.node(name.as_str()).zip(observation.answers.get(name)) else {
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
        findings.extend(network::examine(&snapshot));
        findings.extend(group::examine_member(&snapshot));
    }
    findings.extend(conditions::partners_down(scene));
    findings.extend(conditions::examine(scene, &observation.statuses, &findings));
    Ok(findings)
}
