//! The condition `VotedOut` of a Group: its chain has removed an own node that the manifest has as a member.

use althing_crds::v1alpha1::MemberRole;

use super::Report;
use crate::governance::Stage;
use crate::name::{GroupName, NodeName};
use crate::status::{ConditionType, Facts, Finding, Reason, Truth};

impl Report<'_> {
    /// Reads the members from the group's `facts`, which keep the last known ones: without a member here nothing reports the chain.
    pub(super) fn voted_out(&self, group: &GroupName, facts: &Facts) -> Option<Finding> {
        let manifests = self.ctx.manifests;
        let spec = &manifests.groups.get(group)?.spec;
        let was_member = |node: &NodeName| {
            let mut entries = spec.agreed.iter().flat_map(|agreed| &agreed.members);
            // A node that has yet to join is no member either, but the number of its entry is not used up.
            let mut stale = facts
                .changes
                .iter()
                .filter(|change| change.stage == Stage::StaleManifest);
            match entries.find(|entry| entry.node == node.as_str()) {
                Some(entry) => entry.role != MemberRole::Free && stale.any(|change| change.subject == node.as_str()),
                None => spec.genesis.sealers.iter().any(|sealer| sealer == node.as_str()),
            }
        };
        let is_own = |node: &NodeName| {
            manifests
                .nodes
                .get(node)
                .is_some_and(|node| node.spec.external.is_none())
        };
        let is_member = |id| facts.sealers.contains(id) || facts.observers.contains(id);
        let nodes = self.findings.node_ids.iter();
        let removed = nodes.filter(|(node, id)| is_own(node) && !is_member(id) && was_member(node));
        let removed: Vec<_> = removed.map(|(node, _)| node.as_str()).collect();
        (!removed.is_empty()).then(|| {
            let text = format!(
                "the committee has removed {} from the group, which the manifest does not declare",
                removed.join(", ")
            );
            Finding::new(ConditionType::VotedOut, Truth::True, Reason::VotedOut, text)
        })
    }
}
