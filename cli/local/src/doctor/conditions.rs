//! Reports the unhealthy conditions that the supervisor or `althing up` last recorded, unless the running nodes supply
//! more recent information.

use althing_cli::doctor::{Finding, Subject};
use althing_cli::status::NamespaceStatus;
use althing_planner::governance::{Change, Stage};
use althing_planner::health::reason::Origin;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::{Condition, ConditionType, ObjectRef, ObjectStatus, Reason};

/// Returns a finding for each recorded unhealthy condition that may still apply.
pub(super) fn examine(status: &NamespaceStatus, statuses: &[ObjectStatus]) -> Vec<Finding> {
    let mut findings = vec![];
    for recorded in statuses {
        let is_external = recorded.details.source.is_some() && matches!(recorded.object, ObjectRef::Node(_));
        for (severity, condition) in recorded.unhealthy_conditions(is_external) {
            // `Ready` has the same message, followed by any notes.
            if condition.kind == ConditionType::Reconciling && recorded.notes_while_waiting().is_some() {
                continue;
            }
            let severity = match condition.reason.entry().severity {
                _ if condition.kind == ConditionType::Stalled => Severity::Problem,
                _ if is_outdated(status, recorded, condition) => {
                    let notes = recorded
                        .notes_while_waiting()
                        .filter(|_| condition.kind == ConditionType::Ready);
                    let subject = Subject::Object(recorded.object.clone());
                    findings.extend(notes.map(|it| Finding::new(subject, Reason::PartlyApplied, it)));
                    continue;
                }
                // Waiting for a partner is no failure of this machine.
                usual => severity.max(usual.unwrap_or(Severity::Warning)),
            };
            findings.push(Finding::recorded(recorded.object.clone(), condition, severity));
        }
    }
    findings
}

/// A condition is up to a few seconds old, or much older while no supervisor runs.
fn is_outdated(status: &NamespaceStatus, recorded: &ObjectStatus, condition: &Condition) -> bool {
    // Votes that were missing may have been cast since.
    let is_decided = |name| {
        let is_read = status
            .groups
            .iter()
            .any(|it| it.name.as_ref() == Some(name) && it.chain.is_some());
        let changes = &recorded.details.changes;
        // An entry with a wrong change number is never voted on.
        let was_open = |it: &Change| {
            !it.id.is_empty() && !matches!(it.stage, Stage::StaleManifest | Stage::TooEarly | Stage::Refused)
        };
        is_read
            && !changes.is_empty()
            && changes.iter().all(was_open)
            && status.approvals.iter().all(|it| it.group != *name)
    };
    match (&recorded.object, condition.reason) {
        (ObjectRef::Group(name), Reason::ChainDiffers | Reason::PermissionDiffers) => is_decided(name),
        // The check of an agent's process says why it does not run.
        (ObjectRef::Bridge(_), Reason::PodCannotStart) => true,
        (ObjectRef::Agency(_) | ObjectRef::Consortium(_), reason) => reason.entry().origin == Origin::Passing,
        (_, reason) => matches!(reason.entry().origin, Origin::Reports | Origin::Passing),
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
                let found = examine(&status, &[serde_json::from_value(recorded).unwrap()]);
                let is_asked_for = kind == ConditionType::Suspended || reason == Reason::Suspended;
                if truth != kind.when_healthy()
                    && !is_asked_for
                    && (kind == ConditionType::Stalled || reason.entry().origin == Origin::Plan)
                {
                    assert_eq!(found.len(), 1, "{condition}");
                }
            }
        }
    }
}
