//! Reports the unhealthy status conditions that the last `althing up` recorded, unless the running nodes supply more
//! recent information.

use althing_cli::doctor::{Finding, Subject, Symptom, UP};
use althing_cli::status::NamespaceStatus;
use althing_planner::health::status::{Condition, ConditionType, ObjectRef, ObjectStatus, Reason};

/// Returns whether other `doctor` checks get current information about `reason` from the nodes. A recorded condition
/// with such a reason is unreliable, because it dates from the last `up`, which often ends while nodes are still
/// starting.
const fn is_measured(reason: Reason) -> bool {
    use Reason::{
        ConsensusStalled, Fenced, Forked, Halted, Joining, Moving, NoFaultTolerated, NoQuorum, NotInSync, NotObserved,
        NotRunning, Progressing, SealersDown, SealersShareStore, StoreRefused, StoreUnavailable, TakingOver,
    };
    matches!(
        reason,
        Progressing | NotObserved | NotRunning | NotInSync | Joining | Halted
    ) || matches!(
        reason,
        NoFaultTolerated | SealersDown | NoQuorum | ConsensusStalled | Forked | Reason::SnapshotNotLoaded
    ) || matches!(
        reason,
        Moving | TakingOver | StoreUnavailable | StoreRefused | Fenced | SealersShareStore
    )
}

/// Returns a finding for each recorded unhealthy condition that may still apply. Conditions that a finding in `found`
/// already quotes, with more specific advice, are skipped.
pub(super) fn examine(status: &NamespaceStatus, statuses: &[ObjectStatus], found: &[Finding]) -> Vec<Finding> {
    let mut findings = vec![];
    for recorded in statuses {
        let is_external = recorded.details.source.is_some() && matches!(recorded.object, ObjectRef::Node(_));
        for (_, condition) in recorded.unhealthy_conditions(is_external) {
            let subject = Subject::Object(recorded.object.clone());
            let is_told = |it: &Finding| it.location.subject == subject && it.why == condition.message;
            let is_stalled = condition.kind == ConditionType::Stalled;
            if found.iter().any(is_told) || !is_stalled && is_outdated(status, recorded, condition) {
                continue;
            }
            let symptom = Symptom::Condition {
                reason: Some(condition.reason),
                message: condition.message.clone(),
            };
            let why = format!(
                "the last althing up left it in this state ({})",
                condition.reason.as_str()
            );
            let advice = "do what the message says, then run althing up, which also checks whether the problem remains";
            let finding = if is_stalled {
                Finding::problem(subject, symptom, why, advice)
            } else {
                Finding::warning(subject, symptom, why, advice)
            };
            findings.push(finding.fixed_by(UP));
        }
    }
    findings
}

fn is_outdated(status: &NamespaceStatus, recorded: &ObjectStatus, condition: &Condition) -> bool {
    // Votes that were missing at the last `up` may have been cast since.
    let is_decided = |name| {
        let is_read = status
            .groups
            .iter()
            .any(|it| it.name.as_ref() == Some(name) && it.chain.is_some());
        let mut changes = recorded.details.changes.iter();
        is_read && changes.any(|it| !it.id.is_empty()) && status.approvals.iter().all(|it| it.group != *name)
    };
    match &recorded.object {
        ObjectRef::Group(name) if matches!(condition.reason, Reason::ChainDiffers | Reason::PermissionDiffers) => {
            is_decided(name)
        }
        // A bridge's agents have just been queried, and their reports supersede all but these reasons.
        ObjectRef::Bridge(_) => !matches!(
            condition.reason,
            Reason::ReferenceMissing | Reason::AwaitingAccount | Reason::NotPermitted
        ),
        _ => is_measured(condition.reason),
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::health::status::ConditionStatus;
    use serde_json::json;

    use super::*;
    use crate::testing::status::status_of;
    use crate::testing::variants;

    #[test]
    fn every_unhealthy_condition_is_a_finding_or_measured_anew() {
        let status = status_of(vec![]);
        for kind in variants::<ConditionType>() {
            for (truth, reason) in
                variants::<ConditionStatus>().flat_map(|it| variants::<Reason>().map(move |reason| (it, reason)))
            {
                let condition = json!({"type": kind, "status": truth, "reason": reason, "message": "m", "lastTransitionTime": "2026-01-01T00:00:00Z"});
                let recorded = json!({"object": {"group": "group-1"}, "conditions": [condition], "facts": {}});
                let found = examine(&status, &[serde_json::from_value(recorded).unwrap()], &[]);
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
}
