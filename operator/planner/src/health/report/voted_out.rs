//! Detects local nodes that a group's committee has removed although the local manifest did not ask for it.
//!
//! The Group's status remembers them, because nothing reports the chain's state once the last local member has left.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::MemberRole;

use super::StatusContext;
use crate::health::status::{ConditionStatus, ConditionType, ConditionUpdate, ObjectRef, Reason, StatusDetails};
use crate::name::{GroupName, NodeName};

impl StatusContext<'_> {
    /// Returns the local nodes that were removed from the group without being declared `Free`, by comparing the members
    /// in `details` with those of the previous status.
    pub(super) fn voted_out(&self, group: &GroupName, details: &StatusDetails) -> Vec<NodeName> {
        let manifests = self.ctx.manifests;
        let before = self.last_details(&ObjectRef::Group(group.clone()));
        let spec = manifests.groups.get(group).map(|group| &group.spec);
        let source_block = spec.and_then(|it| it.genesis.snapshot.as_ref()?.source_block);
        let genesis_height = source_block.map_or(0, |last| last.unsigned_abs() + 1);
        // A node that has lost its ledger reports the founders until it has met a peer.
        let is_genesis = self
            .ctx
            .observed
            .answers
            .chains
            .get(group)
            .is_some_and(|chain| chain.now.height == genesis_height);
        let removed = self.outcomes.node_ids.iter().filter(|(node, id)| {
            let is_member = |details: &StatusDetails| details.sealers.contains(id) || details.observers.contains(id);
            let is_declared = spec.and_then(|spec| spec.agreed_role(node.as_str())) == Some(MemberRole::Free);
            let is_own = manifests
                .nodes
                .get(*node)
                .is_some_and(|node| node.spec.external.is_none());
            let was_member = before.voted_out.contains(node) || (is_member(&before) && !is_genesis);
            is_own && was_member && !is_member(details) && !is_declared
        });
        removed.map(|(node, _)| node.clone()).collect()
    }

    /// Returns the agencies or accounts that voted to remove the nodes in `removed`. Returns an empty list whenever
    /// that set changes, which makes the operator read the votes again.
    pub(super) fn voted_out_by(&self, group: &GroupName, removed: &[NodeName]) -> Vec<String> {
        let before = self.last_details(&ObjectRef::Group(group.clone()));
        if before.voted_out != removed {
            return vec![];
        }
        let Some(removals) = self.ctx.observed.answers.removals.get(group) else {
            return before.voted_out_by;
        };
        let voters = removed
            .iter()
            .filter_map(|node| removals.get(self.outcomes.node_ids.get(node)?));
        let names = voters.flatten().map(|voter| {
            let agency = self.outcomes.accounts.iter().find(|(_, account)| *account == voter);
            agency.map_or_else(|| voter.to_string(), |(name, _)| name.to_string())
        });
        names.collect::<BTreeSet<_>>().into_iter().collect()
    }
}

pub(super) fn condition(removed: &[NodeName], voters: &[String]) -> Option<ConditionUpdate> {
    let names: Vec<_> = removed.iter().map(NodeName::as_str).collect();
    let votes = match voters {
        [] => String::new(),
        voters => format!(" with the votes of {}", voters.join(", ")),
    };
    let text = format!(
        "the committee has removed {}{votes}, and no entry of spec.agreed.members here asks for that",
        names.join(", ")
    );
    (!removed.is_empty())
        .then(|| ConditionUpdate::new(ConditionType::VotedOut, ConditionStatus::True, Reason::VotedOut, text))
}
