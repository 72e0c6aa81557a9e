//! Manifests that the last `althing up` refused. Their nodes may never have started, so no node can report them.
//! Nor does a node miss a `spec.recovery` while it has the recovered block.

use althing_operator::edge::local::LocalView;
use althing_operator::status::{ConditionType, Reason};

use super::finding::Finding;

pub(super) fn examine(view: &LocalView) -> anyhow::Result<Vec<Finding>> {
    let mut findings = vec![];
    for namespace in view.namespaces()? {
        for status in view.statuses(&namespace)? {
            let stalled = status.condition(ConditionType::Stalled);
            if let Some(refusal) = stalled.filter(|it| it.reason == Reason::InvalidSpec) {
                let advice = "correct the field, then althing up";
                findings.push(Finding::problem(
                    &status.object,
                    "its manifest was refused",
                    &refusal.message,
                    advice,
                ));
            }
            let in_sync = status.condition(ConditionType::InSync);
            if let Some(missing) = in_sync.filter(|it| it.reason == Reason::RecoveryMissing) {
                findings.push(Finding::problem(
                    &status.object,
                    "its manifest lacks the group's recovery",
                    &missing.message,
                    "put the output of althing recover GROUP --recorded into spec.recovery, then althing up",
                ));
            }
        }
    }
    Ok(findings)
}
