//! A finding for every condition of the last `althing up` that is not well, unless the nodes tell better now.

use althing_operator::status::{Condition, ConditionType, ObjectRef, ObjectStatus, Reason};

use super::finding::{Finding, UP};
use super::symptom::Symptom;
use crate::status::{GroupState, NamespaceStatus, Verdict};

/// Whether the other checks measure this anew. A status on a machine is as old as the last `up`, which often ends while nodes start.
const fn is_measured(reason: Reason) -> bool {
    use Reason::{
        Fenced, Forked, Halted, Joining, Moving, NoFaultTolerated, NoQuorum, NotInSync, NotObserved, NotRunning,
        Progressing, SealersDown, SealersShareStore, Standstill, StoreRefused, StoreUnavailable, TakingOver,
    };
    matches!(
        reason,
        Progressing | NotObserved | NotRunning | NotInSync | Joining | Halted
    ) || matches!(reason, NoFaultTolerated | SealersDown | NoQuorum | Standstill | Forked)
        || matches!(
            reason,
            Moving | TakingOver | StoreUnavailable | StoreRefused | Fenced | SealersShareStore
        )
}

/// `found` are the findings so far, some of which quote a condition with better advice.
pub(super) fn examine(scene: &NamespaceStatus, statuses: &[ObjectStatus], found: &[Finding]) -> Vec<Finding> {
    let mut findings = vec![];
    for status in statuses {
        let is_external = status.facts.source.is_some() && matches!(status.object, ObjectRef::Node(_));
        for (_, condition) in status.unhealthy_conditions(is_external) {
            let is_told = |it: &Finding| it.location == status.object.to_string() && it.why == condition.message;
            let is_stalled = condition.kind == ConditionType::Stalled;
            if found.iter().any(is_told) || !is_stalled && is_outdated(scene, status, condition) {
                continue;
            }
            let symptom = Symptom::Condition {
                reason: Some(condition.reason),
                message: condition.message.clone(),
            };
            let why = format!("the last althing up left it so ({})", condition.reason.as_str());
            let advice = "follow the message, then althing up, which also looks whether it still holds";
            let finding = if is_stalled {
                Finding::problem(&status.object, symptom, why, advice)
            } else {
                Finding::warning(&status.object, symptom, why, advice)
            };
            findings.push(finding.mended_by(UP));
        }
    }
    findings
}

fn is_outdated(scene: &NamespaceStatus, status: &ObjectStatus, condition: &Condition) -> bool {
    // Votes that were missing then may have come since.
    let is_decided = |name| {
        let is_read = scene
            .groups
            .iter()
            .any(|it| it.name.as_ref() == Some(name) && it.chain.is_some());
        let mut changes = status.facts.changes.iter();
        is_read && changes.any(|it| !it.id.is_empty()) && scene.approvals.iter().all(|it| it.group != *name)
    };
    match &status.object {
        ObjectRef::Group(name) if condition.reason == Reason::ChainDiffers => is_decided(name),
        // Its agents are asked anew.
        ObjectRef::Bridge(_) => !matches!(
            condition.reason,
            Reason::ReferenceMissing | Reason::AwaitingAccount | Reason::NotPermitted
        ),
        _ => is_measured(condition.reason),
    }
}

/// Other agencies' sealers that own nodes do not see live, in groups that still make blocks. An own one has a finding of its own.
pub(super) fn partners_down(scene: &NamespaceStatus) -> impl Iterator<Item = Finding> {
    let running = scene
        .groups
        .iter()
        .filter(|it| matches!(it.verdict, Verdict::Well | Verdict::AtRisk));
    running.filter_map(|group| {
        let down = group.sealers.iter().filter(|id| !group.live.contains(id));
        let down = down.filter_map(|id| match scene.node_by_id(id) {
            Some(node) if node.is_own => None,
            Some(node) => Some(format!("{} of {}", node.name, node.agency.as_ref()?)),
            None => Some(id.short()),
        });
        let nodes: Vec<_> = down.collect();
        let place = format!("group {}", group.id);
        let why = liveness(group);
        let advice = "call their agencies, and check the addresses and firewalls between you";
        match group.verdict {
            _ if nodes.is_empty() => None,
            Verdict::AtRisk => Some(Finding::problem(place, Symptom::SealersDown { nodes }, why, advice)),
            _ => Some(Finding::warning(place, Symptom::SealersDown { nodes }, why, advice)),
        }
    })
}

/// Groups that are too small to spare a sealer. The web console shows these as verdicts instead.
pub(super) fn without_spare(scene: &NamespaceStatus) -> impl Iterator<Item = Finding> {
    let small = scene
        .groups
        .iter()
        .filter(|it| it.verdict == Verdict::AtRisk && it.faults_tolerated == 0);
    small.map(|group| {
        let advice = "add sealers if it must go on while one is away";
        Finding::warning(
            format!("group {}", group.id),
            Symptom::NoSpareSealer,
            liveness(group),
            advice,
        )
    })
}

fn liveness(group: &GroupState) -> String {
    format!(
        "{} of {} sealers live, {} are needed",
        group.live.len(),
        group.sealers.len(),
        group.quorum
    )
}

#[cfg(test)]
mod tests {
    use althing_operator::status::ConditionStatus;
    use serde_json::json;

    use super::*;
    use crate::status::tests::{node, scene};
    use crate::testing::variants;
    use althing_operator::severity::Severity;

    #[test]
    fn every_unwell_condition_is_a_finding_or_measured_anew() {
        let scene = scene(vec![]);
        for kind in variants::<ConditionType>() {
            for (truth, reason) in
                variants::<ConditionStatus>().flat_map(|it| variants::<Reason>().map(move |reason| (it, reason)))
            {
                let condition = json!({"type": kind, "status": truth, "reason": reason, "message": "m", "lastTransitionTime": "2026-01-01T00:00:00Z"});
                let status = json!({"object": {"group": "group-1"}, "conditions": [condition], "facts": {}});
                let found = examine(&scene, &[serde_json::from_value(status).unwrap()], &[]);
                let is_asked_for = kind == ConditionType::Suspended || reason == Reason::Suspended;
                if truth != kind.when_healthy()
                    && !is_asked_for
                    && (kind == ConditionType::Stalled || !is_measured(reason))
                {
                    assert_eq!(found.len(), 1, "{condition}");
                }
            }
        }
    }

    #[test]
    fn sealer_of_a_partner_is_named_when_it_is_down() {
        let sealers = ["a", "b", "d", "e"];
        let with_live = |count: usize| {
            let own = node("a", Some(5), &sealers).with(|it| it.live = it.sealers[..count].iter().copied().collect());
            partners_down(&scene(vec![own]))
                .map(|it| it.severity)
                .collect::<Vec<_>>()
        };
        assert_eq!([with_live(4), with_live(3)], [vec![], vec![Severity::Problem]]);
    }

    #[test]
    fn only_sealer_of_a_group_is_a_warning() {
        assert_eq!(without_spare(&scene(vec![node("a", Some(5), &["a"])])).count(), 1);
    }
}
