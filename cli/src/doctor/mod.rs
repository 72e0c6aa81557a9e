//! `doctor`: reports each problem with its location, cause and remedy, and changes nothing.
//!
//! Both programs run the checks in this module. Each backend adds checks of its own files, processes or pods.

mod accounts;
mod backup;
pub(crate) mod bridge;
mod causes;
mod encryption;
mod finding;
mod group;
mod history;
pub(crate) mod hsm;
mod location;
mod log;
mod network;
mod node;
mod report;
mod store;
mod symptom;
mod tolerance;
mod undeclared;

use althing_planner::health::severity::Severity;
use althing_planner::health::status::Reason;
use futures::{StreamExt, stream};

use crate::backend::Backend;
use crate::status::{NamespaceStatus, NodeHealth, NodeState, Observation, Platform};

pub use causes::{RootCause, by_cause};
pub use finding::{Finding, UP};
pub use location::{Location, Subject};
pub(crate) use report::show;
pub use symptom::Symptom;

/// The number of nodes whose logs are read at the same time.
const CONCURRENCY: usize = 16;

/// Runs every check on a namespace, and returns the problems followed by the warnings.
pub(crate) async fn examine(
    backend: &dyn Backend,
    observation: &Observation,
    status: &NamespaceStatus,
) -> anyhow::Result<Vec<Finding>> {
    let mut findings = group::examine(status, &group::admissions(&observation.statuses));
    let nodes: Vec<_> = status
        .own_nodes()
        .map(|node| examine_node(backend, observation, status, node))
        .collect();
    findings.extend(stream::iter(nodes).buffered(CONCURRENCY).concat().await);
    // A node that is alone because the others are suspended has no problem with its network.
    if status.nodes.len() > 1
        && status
            .nodes
            .iter()
            .filter(|it| it.state != NodeHealth::Suspended)
            .count()
            == 1
    {
        findings.retain(|it| it.symptom != Symptom::NoPeers);
    }
    findings.extend(group::partners_down(status));
    findings.extend(store::examine(status));
    findings.extend(backup::examine(status));
    findings.extend(history::examine(status));
    findings.extend(encryption::examine(status));
    findings.extend(hsm::reported(observation));
    findings.extend(bridge::examine(status));
    findings.extend(group::without_spare(status));
    findings.extend(tolerance::examine(status));
    findings.extend(accounts::examine(backend, status).await);
    let of_platform = backend.examine(observation, status, &findings).await?;
    findings.extend(of_platform);
    drop_effects_of_a_restore(&mut findings);
    for_platform(&mut findings, status);
    findings.sort_by_key(rank);
    Ok(findings)
}

/// Removes the findings that only follow from a copied or lost namespace, because their remedies would mislead.
fn drop_effects_of_a_restore(findings: &mut Vec<Finding>) {
    let reason = |finding: &Finding| match finding.symptom {
        Symptom::Condition { reason, .. } => reason,
        _ => None,
    };
    if let Some(copy) = findings.iter().find(|it| reason(it) == Some(Reason::NamespaceCopied)) {
        *findings = vec![copy.clone()];
    } else if findings.iter().any(|it| reason(it) == Some(Reason::RestoreRequired)) {
        findings.retain(|it| reason(it) != Some(Reason::AwaitingKeyBackup));
    }
}

/// Adapts the locations and commands of findings to the platform.
fn for_platform(findings: &mut [Finding], status: &NamespaceStatus) {
    if status.platform == Platform::Cluster {
        for finding in findings {
            finding.location.namespace = Some(status.namespace.clone());
            // The operator does by itself what this command does on a machine.
            finding.commands.retain(|command| command != UP);
        }
    }
}

/// Returns the key by which findings are sorted. An unready node comes last among the problems, because it is usually
/// the effect of another one.
fn rank(finding: &Finding) -> (Severity, bool) {
    (finding.severity, finding.symptom == Symptom::NotReady)
}

async fn examine_node(
    backend: &dyn Backend,
    observation: &Observation,
    status: &NamespaceStatus,
    node: &NodeState,
) -> Vec<Finding> {
    let answer = observation.answers.get(&node.name);
    let metrics = answer.map_or(&[][..], |it| &it.samples);
    // The log only adds details to what the metrics show, and not every user may read it.
    let log = match metrics {
        [] => String::new(),
        _ => backend.log(&node.name).await.unwrap_or_default(),
    };
    node::examine(&node::NodeEvidence {
        status,
        node,
        report: answer.and_then(|it| it.report.as_ref().ok()),
        metrics,
        log: &log,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::backend::FakeBackend;
    use crate::testing::status::{node, observation};

    #[tokio::test]
    async fn both_platforms_get_the_same_findings_with_their_own_commands() {
        let mut seen = observation(vec![node("a", Some(7), &["a", "b"]), node("b", None, &[])]);
        let samples = &mut seen.answers.get_mut("a").unwrap().samples;
        samples.extend(crate::metrics::sample("althing_group_halted{group=\"1\"} 1"));
        for platform in [Platform::Machine, Platform::Cluster] {
            seen.platform = platform;
            let found = examine(&FakeBackend::default(), &seen, &NamespaceStatus::of(&seen))
                .await
                .unwrap();
            let symptoms: Vec<_> = found.iter().map(|it| it.symptom.clone()).collect();
            assert_eq!(
                symptoms,
                [
                    Symptom::NoQuorum { live: 0, needed: 2 },
                    Symptom::Halted,
                    Symptom::NoPeers
                ]
            );
            assert_eq!(
                format!("{found:?}").contains(UP),
                platform == Platform::Machine,
                "{found:?}"
            );
        }
    }

    #[test]
    fn unready_node_is_the_last_problem() {
        let mut found = [
            Finding::warning(Subject::node("a"), Symptom::Joining, "", ""),
            Finding::problem(Subject::node("a"), Symptom::NotReady, "", ""),
            Finding::problem(Subject::node("b"), Symptom::NotRunning, "", ""),
        ];
        found.sort_by_key(rank);
        assert_eq!(
            found.map(|it| it.symptom),
            [Symptom::NotRunning, Symptom::NotReady, Symptom::Joining]
        );
    }
}
