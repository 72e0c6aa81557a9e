//! Turns the problems that the planner's diagnosis finds in the nodes' reports into findings.

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::diagnosis::{Evidence, Problem, diagnose};
use althing_planner::health::severity::Severity;
use althing_planner::health::status::Reason;
use althing_planner::name::NodeName;
use futures::{StreamExt, stream};

use super::{CONCURRENCY, Finding, Subject, UP, group, log};
use crate::backend::Backend;
use crate::status::{GroupState, NamespaceStatus, NodeHealth, Observation};

/// The number of log lines that a finding quotes.
const LOG_LINES: usize = 3;

/// Returns a finding for each problem in the reports, with the log lines that give further details.
pub(super) async fn examine(
    backend: &dyn Backend,
    observation: &Observation,
    status: &NamespaceStatus,
) -> Vec<Finding> {
    let problems = problems(observation, status);
    let with_details = problems.iter().filter(|it| !it.log_fields.is_empty());
    let nodes: BTreeSet<&NodeName> = with_details.filter_map(|it| it.node.as_ref()).collect();
    // No problem depends on a log, and not every user may read it.
    let reads: Vec<_> = nodes.into_iter().map(|node| read_log(backend, node)).collect();
    let logs: BTreeMap<_, _> = stream::iter(reads).buffered(CONCURRENCY).collect().await;
    let log_of = |problem: &Problem| {
        problem
            .node
            .as_ref()
            .and_then(|it| logs.get(it))
            .map_or("", String::as_str)
    };
    problems
        .iter()
        .filter_map(|it| finding(status, it, log_of(it)))
        .collect()
}

async fn read_log(backend: &dyn Backend, node: &NodeName) -> (NodeName, String) {
    (node.clone(), backend.log(node).await.unwrap_or_default())
}

fn problems(observation: &Observation, status: &NamespaceStatus) -> Vec<Problem> {
    let groups = status
        .groups
        .iter()
        .map(|it| (it.id, observation.group_evidence(it, &status.nodes)));
    diagnose(&Evidence {
        platform: status.platform,
        namespace: &status.namespace,
        now: jiff::Timestamp::now(),
        nodes: observation.node_evidence(),
        groups: groups.collect(),
        name_of: &|id| status.node_with_agency(id),
    })
}

/// Returns `None` for a group that an administrator has stopped on a node to which no manifest gives it.
fn finding(status: &NamespaceStatus, problem: &Problem, log: &str) -> Option<Finding> {
    let subject = match (&problem.node, problem.group) {
        (Some(node), Some(group)) => Subject::member(node, group),
        (Some(node), None) => Subject::node(node),
        (None, group) => Subject::Group(group?),
    };
    let mut why = problem.cause.clone();
    if !problem.log_fields.is_empty() {
        let fields: Vec<_> = problem
            .log_fields
            .iter()
            .map(|(name, it)| (*name, it.as_str()))
            .collect();
        why = format!("{why}\n{}", log::last_lines_with(log, &fields, LOG_LINES));
    }
    let finding = Finding {
        severity: problem.severity,
        advice: problem.advice.clone().unwrap_or_default(),
        ..Finding::new(subject, problem.reason, why.trim_end())
    };
    Some(match (problem.reason, &problem.node, problem.group) {
        (Reason::NoQuorum | Reason::ConsensusStalled, _, Some(id)) => group::advise(status, status.group(id)?, finding),
        (Reason::GroupStopped, Some(node), Some(id)) => {
            status.node(node.as_str())?.member(id).filter(|it| it.declared)?;
            finding.fixed_by(format!("{} console startGroup {node} {id}", status.platform.program()))
        }
        // Somebody has asked for this, so it is no failure.
        (Reason::SealersDown, _, Some(id)) if are_only_suspended_down(status, status.group(id)?) => Finding {
            severity: Severity::Warning,
            ..finding.advising("they were stopped on purpose, with the command stop or with spec.suspend; start them again when your maintenance is done")
        },
        (Reason::SignerUnavailable, ..) => finding.fixed_by(UP),
        _ => finding,
    })
}

fn are_only_suspended_down(status: &NamespaceStatus, group: &GroupState) -> bool {
    let mut down = group.sealers.iter().filter(|id| !group.live.contains(id));
    down.all(|id| {
        status
            .node_by_id(id)
            .is_some_and(|it| it.state == NodeHealth::Suspended)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{id, node, observation};

    #[test]
    fn log_adds_details_without_its_escape_sequences() {
        let mut seen = observation(vec![node("a", Some(7), &["a"])]);
        let report = seen.answers.get_mut("a").unwrap().report.as_mut().unwrap();
        report.refused_peers.insert("expired".to_owned(), 3);
        let status = NamespaceStatus::of(&seen);
        let problem = problems(&seen, &status).pop().unwrap();
        let why = |log| finding(&status, &problem, log).unwrap().why;
        assert_eq!(why(""), problem.cause);
        let log = "event=peer_refused reason=expired 192.0.2.1\u{9b}x\nevent=peer_refused reason=limit 192.0.2.2\n";
        assert!(why(log).ends_with("192.0.2.1 x"), "{}", why(log));
    }

    #[test]
    fn silent_sealer_is_named_by_the_best_connected_node() {
        let sealers = ["a", "b"];
        let connected = node("a", Some(7), &sealers).seeing(&sealers).with(|it| {
            it.stalled = true;
            it.silent = [id("b")].into();
        });
        let cut_off = node("b", Some(7), &sealers).with(|it| it.silent = [id("a")].into());
        let seen = observation(vec![connected, cut_off]);
        let found = problems(&seen, &NamespaceStatus::of(&seen));
        assert!(found[0].cause.contains("it waits for b of agency-a."), "{found:?}");
    }
}
