//! `doctor`: reports each problem with its location, cause and remedy, and changes nothing.
//!
//! `reported` takes the problems that the planner's diagnosis finds in the nodes' reports, so that conditions name the same
//! ones. The other checks here also need the manifests, or ask the nodes further questions. Each backend adds the recorded
//! conditions, and checks of its own files, processes or pods.

mod accounts;
pub(crate) mod bridge;
mod causes;
mod finding;
mod group;
mod history;
pub(crate) mod hsm;
mod location;
mod log;
mod members;
mod node;
#[cfg(test)]
mod reference;
mod report;
mod reported;
mod tolerance;
mod undeclared;

use althing_planner::health::reason::Origin;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::Reason;

use crate::backend::Backend;
use crate::status::{NamespaceStatus, NodeHealth, Observation, Platform};

pub use causes::{RootCause, by_cause};
pub use finding::{Finding, UP};
pub use location::{Location, Subject};
pub(crate) use report::show;

/// The number of nodes whose logs are read at the same time.
const CONCURRENCY: usize = 16;

/// Runs every check on a namespace, and returns the problems followed by the warnings.
///
/// # Errors
///
/// Fails if the backend cannot read its own files or objects.
pub async fn examine(
    backend: &dyn Backend,
    observation: &Observation,
    status: &NamespaceStatus,
) -> anyhow::Result<Vec<Finding>> {
    let mut findings = reported::examine(backend, observation, status).await;
    findings.extend(group::examine(status, &group::admissions(&observation.statuses)));
    findings.extend(status.own_nodes().flat_map(|it| node::examine(status, it)));
    // A node that is alone because the others are suspended has no problem with its network.
    if status.nodes.len() > 1
        && status
            .nodes
            .iter()
            .filter(|it| it.state != NodeHealth::Suspended)
            .count()
            == 1
    {
        findings.retain(|it| it.reason != Reason::NoPeers);
    }
    findings.extend(history::examine(status));
    findings.extend(bridge::examine(status));
    findings.extend(tolerance::examine(status));
    findings.extend(members::examine(status));
    findings.extend(accounts::examine(backend, status).await);
    findings.extend(backend.examine(observation, status).await?);
    drop_repeated_conditions(&mut findings, status);
    findings.retain(|it| !tolerance::is_chosen(status, it));
    drop_effects_of_a_restore(&mut findings);
    drop_effects_of_a_wait(&mut findings);
    for_platform(&mut findings, status);
    findings.sort_by_key(rank);
    Ok(findings)
}

/// Removes each recorded condition whose problem a fresh check has found too. The passing states of a node stay, because
/// their findings carry the state of its pod.
fn drop_repeated_conditions(findings: &mut Vec<Finding>, status: &NamespaceStatus) {
    let fresh: Vec<_> = findings.iter().filter(|it| !it.is_recorded).cloned().collect();
    findings.retain(|finding| {
        let Subject::Object(object) = &finding.location.subject else {
            return true;
        };
        let is_same = |it: &Finding| {
            it.reason == finding.reason && it.severity <= finding.severity && report::concerns(status, it, object)
        };
        !finding.is_recorded || finding.reason.entry().origin == Origin::Passing || !fresh.iter().any(is_same)
    });
}

/// Removes the findings that only follow from a copied or lost namespace, because their remedies would mislead.
fn drop_effects_of_a_restore(findings: &mut Vec<Finding>) {
    if let Some(copy) = findings.iter().find(|it| it.reason == Reason::NamespaceCopied) {
        *findings = vec![copy.clone()];
    } else if findings.iter().any(|it| it.reason == Reason::RestoreRequired) {
        findings.retain(|it| it.reason != Reason::AwaitingKeyBackup);
    }
}

/// Removes the findings that only follow from an ordinary wait for a partner, because their remedies would mislead.
fn drop_effects_of_a_wait(findings: &mut Vec<Finding>) {
    let others = findings
        .iter()
        .filter(|it| it.is_recorded && it.reason != Reason::NotRunHere);
    let explained: Vec<_> = others.map(|it| it.location.subject.clone()).collect();
    let awaits_certificate = findings.iter().any(|it| it.reason == Reason::AwaitingCertificate);
    findings.retain(|it| match it.reason {
        Reason::NotRunHere => !awaits_certificate && !explained.contains(&it.location.subject),
        Reason::DependencyNotReady | Reason::GenesisUnconfirmed => !awaits_certificate,
        _ => true,
    });
}

/// Adapts the remedies, locations and commands of findings to the platform.
fn for_platform(findings: &mut [Finding], status: &NamespaceStatus) {
    for finding in findings {
        if finding.advice.is_empty() {
            finding.advice = finding.reason.remedy(status.platform);
        }
        if status.platform == Platform::Cluster {
            finding.location.namespace = Some(status.namespace.clone());
            // The operator does by itself what this command does on a machine.
            finding.commands.retain(|command| command != UP);
        }
    }
}

/// Returns the key by which findings are sorted. An unready node comes last among the problems, because it is usually
/// the effect of another one.
fn rank(finding: &Finding) -> (Severity, bool) {
    (finding.severity, finding.reason == Reason::NotInSync)
}

#[cfg(test)]
mod tests {
    use althing_planner::health::status::ObjectRef;

    use super::*;
    use crate::testing::backend::FakeBackend;
    use crate::testing::status::{node, observation, status_of};

    #[tokio::test]
    async fn both_platforms_get_the_same_findings_with_their_own_commands() {
        let halted = node("a", Some(7), &["a", "b"]).with(|it| it.halted = Some(String::new()));
        let mut seen = observation(vec![halted, node("b", None, &[])]);
        for platform in [Platform::Machine, Platform::Cluster] {
            seen.platform = platform;
            let found = examine(&FakeBackend::default(), &seen, &NamespaceStatus::of(&seen))
                .await
                .unwrap();
            let reasons: Vec<_> = found.iter().map(|it| it.reason).collect();
            assert_eq!(reasons, [Reason::NoQuorum, Reason::Halted, Reason::NoPeers]);
            assert_eq!(
                format!("{found:?}").contains(UP),
                platform == Platform::Machine,
                "{found:?}"
            );
        }
    }

    #[test]
    fn unready_node_is_the_last_problem() {
        let mut found =
            [Reason::Joining, Reason::NotInSync, Reason::NotRunning].map(|it| Finding::new(Subject::node("a"), it, ""));
        found.sort_by_key(rank);
        assert_eq!(
            found.map(|it| it.reason),
            [Reason::NotRunning, Reason::NotInSync, Reason::Joining]
        );
    }

    #[test]
    fn condition_is_left_out_only_for_the_same_object_and_reason() {
        let is_kept = |node: &str, reason| {
            let mut recorded = Finding::new(Subject::Object(ObjectRef::new("Node", node).unwrap()), reason, "");
            recorded.is_recorded = true;
            let mut findings = vec![Finding::new(Subject::member("a", 1), Reason::Fenced, ""), recorded];
            drop_repeated_conditions(&mut findings, &status_of(vec![]));
            findings.len() == 2
        };
        assert!(!is_kept("a", Reason::Fenced));
        assert!(is_kept("b", Reason::Fenced) && is_kept("a", Reason::InvalidSpec));
    }
}
