//! Adjusts the statuses of objects that `spec.suspend` has stopped. A suspension is intended, so these objects count as
//! ready.

use super::StatusContext;
use crate::health::status::{ConditionStatus, ConditionType, ConditionUpdate, ObjectRef, Reason, abridge_list};
use crate::kinds::inherited::{image, suspended_by, suspends_agency};
use crate::name::{GroupName, NodeName};

impl StatusContext<'_> {
    /// Adds the `Suspended` condition to `found` if the object is suspended. Once its nodes have stopped, also replaces
    /// the conditions that would report this as a failure.
    pub(super) fn note_suspension(&self, object: &ObjectRef, found: &mut Vec<ConditionUpdate>) {
        let Some((text, running)) = self.suspension(object) else {
            return;
        };
        let update = |kind, truth, text: &str| ConditionUpdate::new(kind, truth, Reason::Suspended, text);
        if !running.is_empty() {
            let text = format!("not stopped yet: {}", abridge_list(running.into_iter()).join(", "));
            let kind = ConditionType::Suspended;
            let reason = Reason::Progressing;
            found.push(ConditionUpdate::new(kind, ConditionStatus::False, reason, text));
            return;
        }
        let has_ledger = matches!(object, ObjectRef::Node(_) | ObjectRef::Group(_) | ObjectRef::Bridge(_));
        for finding in found.iter_mut() {
            match finding.kind {
                ConditionType::Ready if finding.reason == Reason::Done => {
                    *finding = update(finding.kind, ConditionStatus::True, &text);
                }
                // With `QuorumAtRisk` unknown, a resumed group is treated like a new one, whose missing quorum is not
                // reported as lost.
                ConditionType::InSync | ConditionType::QuorumAtRisk if has_ledger => {
                    *finding = update(finding.kind, ConditionStatus::Unknown, &text);
                }
                _ => {}
            }
        }
        found.push(update(ConditionType::Suspended, ConditionStatus::True, &text));
    }

    /// Returns the status message of a suspended object, and those of its nodes that still have a process. Returns
    /// `None` if the object is not suspended.
    fn suspension(&self, object: &ObjectRef) -> Option<(String, Vec<&NodeName>)> {
        if let ObjectRef::Group(name) = object {
            let text = "all of its nodes here are suspended".to_owned();
            return self.is_group_suspended(name).then_some((text, vec![]));
        }
        let manifests = self.ctx.manifests;
        if let ObjectRef::Bridge(name) = object {
            let own = &self.outcomes.bridges.get(name)?.as_ref().ok()?.own;
            let is_suspended = !own.is_empty() && own.keys().all(|agency| suspends_agency(manifests, agency));
            return is_suspended.then(|| ("all of its agents here are suspended".to_owned(), vec![]));
        }
        let by = suspended_by(manifests, object)?;
        let is_its = |node: &&NodeName| match object {
            ObjectRef::Node(name) => name == *node,
            ObjectRef::Agency(name) => manifests
                .nodes
                .get(*node)
                .is_some_and(|it| it.spec.agency == name.as_str()),
            _ => manifests
                .consortium_of(&ObjectRef::Node((*node).clone()))
                .is_some_and(|it| it.as_str() == object.name()),
        };
        let warning = self.untried_image(object).unwrap_or_default();
        let text = format!("suspended, with keys and data kept; to resume, remove spec.suspend from {by}{warning}");
        Some((text, self.snapshot.nodes.keys().filter(is_its).collect()))
    }

    /// Returns a warning to append to a suspended node's message, if it will resume with a different image than it last
    /// ran and so skip the canary period.
    fn untried_image(&self, object: &ObjectRef) -> Option<String> {
        let ObjectRef::Node(name) = object else { return None };
        let (last, _) = self.snapshot.last_images.get(name)?;
        let next = image(self.ctx.manifests, name).filter(|next| self.snapshot.has_pods && *next != last)?;
        Some(format!(
            "; it then starts with {next} instead of {last}, without a canary period"
        ))
    }

    /// Returns whether the group has local members, and all of them are suspended and have stopped or are stopping.
    pub(super) fn is_group_suspended(&self, name: &GroupName) -> bool {
        let members = self.snapshot.groups.get(name).map(|group| &group.members);
        members.is_some_and(|members| !members.is_empty() && members.is_subset(self.suspended))
    }
}
