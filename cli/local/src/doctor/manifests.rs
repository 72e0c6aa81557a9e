//! Reports problems with the manifests, such as refused or partly applied ones, from the statuses that the last
//! `althing up` recorded.
//!
//! The nodes cannot report these problems. For example, once a node has restarted a group that lost its quorum, it does
//! not notice if the document that authorised this is missing from `spec.recovery`.

use althing_cli::doctor::{Finding, Subject, Symptom, UP};
use althing_cli::status::{Gap, NamespaceStatus};
use althing_planner::health::status::{ConditionType, ObjectStatus, Reason};

pub(super) fn examine(statuses: &[ObjectStatus]) -> Vec<Finding> {
    let mut findings = vec![];
    for status in statuses {
        let stalled = status.condition(ConditionType::Stalled);
        findings.extend(stalled.filter(|it| it.reason == Reason::InvalidSpec).map(|refusal| {
            let advice = "correct the field, then althing up";
            Finding::problem(
                Subject::Object(status.object.clone()),
                Symptom::ManifestRefused,
                &refusal.message,
                advice,
            )
            .fixed_by(UP)
        }));
        findings.extend(status.notes().map(|notes| {
            let advice = "this was found by the last althing up, so run that again to check; if the note remains, change the manifest";
            Finding::warning(
                Subject::Object(status.object.clone()),
                Symptom::PartlyApplied,
                notes,
                advice,
            )
            .fixed_by(UP)
        }));
        findings.extend(status.condition(ConditionType::WellKnownKey).map(|found| {
            let advice =
                "use the group for tests only, or move the coins; a committee, if it has one, can freeze the accounts";
            Finding::warning(
                Subject::Object(status.object.clone()),
                Symptom::WellKnownKey,
                &found.message,
                advice,
            )
        }));
        findings.extend(missing_permission(status));
        let in_sync = status.condition(ConditionType::InSync);
        findings.extend(
            in_sync
                .filter(|it| it.reason == Reason::RecoveryMissing)
                .map(|missing| {
                    let command = format!("althing recover {} --recorded", status.object.name());
                    let advice = format!("put the output of {command} into spec.recovery, then althing up");
                    Finding::problem(
                        Subject::Object(status.object.clone()),
                        Symptom::RecoveryMissing,
                        &missing.message,
                        advice,
                    )
                    .fixed_by(command)
                }),
        );
    }
    findings
}

/// Warns if the namespace's manifests cannot be read. The nodes keep running without them, but the governance changes
/// that they declare are then not shown as waiting for a vote.
pub(super) fn unreadable(status: &NamespaceStatus) -> Option<Finding> {
    let why = status.gaps.iter().find_map(|gap| match gap {
        Gap::Manifests(why) => Some(why),
        _ => None,
    })?;
    let advice = "correct the files, or name their new location with althing up -f DIR; until then, changes that wait for your vote may not be shown";
    let location = Subject::Namespace(status.namespace.clone());
    Some(Finding::warning(location, Symptom::ManifestsUnreadable, why, advice))
}

/// Warns if a read, send or deploy permission that a Group declares had not taken effect on the chain at the last `up`.
/// The user might otherwise believe that access has been restricted or granted.
fn missing_permission(status: &ObjectStatus) -> Option<Finding> {
    let found = status.condition(ConditionType::InSync)?;
    (found.reason == Reason::PermissionDiffers).then(|| {
        Finding::warning(
            Subject::Object(status.object.clone()),
            Symptom::PermissionNotInForce,
            &found.message,
            "if the vote has passed since, althing up clears this; otherwise correct the entry, or get the missing votes",
        )
    })
}

#[cfg(test)]
mod tests {
    use althing_planner::health::status::{ConditionStatus, ConditionUpdate, conditions};
    use serde_json::json;

    use super::*;

    #[test]
    fn permission_that_is_not_in_force_is_a_warning() {
        for (reason, is_found) in [(Reason::PermissionDiffers, true), (Reason::ChainDiffers, false)] {
            let mut status: ObjectStatus =
                serde_json::from_value(json!({"object": {"group": "group-1"}, "conditions": [], "facts": {}})).unwrap();
            let found = ConditionUpdate::new(
                ConditionType::InSync,
                ConditionStatus::False,
                reason,
                "it is not known yet",
            );
            status.conditions = conditions(&[found], &[], None, jiff::Timestamp::UNIX_EPOCH);
            assert_eq!(missing_permission(&status).is_some(), is_found);
        }
    }

    #[test]
    fn manifests_that_cannot_be_read_are_a_finding() {
        let mut status = crate::testing::status::status_of(vec![]);
        assert!(unreadable(&status).is_none());
        status.gaps.push(Gap::Manifests("declared twice".into()));
        assert_eq!(unreadable(&status).unwrap().why, "declared twice");
    }
}
