//! Decides which agencies take part in a group. Only they sign its genesis, and only they hear of it from each other.
//!
//! The answer depends on the Group's manifest and on its last status, and not on the nodes' reports. It therefore stays the
//! same while nodes restart, and the command lines can compute it too.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Group, MemberRole};
use althing_types::NodeId;

use crate::health::status::{ObjectRef, StatusDetails};
use crate::kinds::Context;
use crate::kinds::agency::PlannedAgency;
use crate::manifest::NamespaceManifests;
use crate::name::{GroupName, NodeName};
use crate::pipeline::outcomes::Outcomes;

/// Returns whether an agency takes part in a group. The manifests must include their statuses.
pub fn takes_part(manifests: &NamespaceManifests, group: &Group, agency: &str) -> bool {
    let status = group.status.as_ref().map(StatusDetails::from);
    let id_of = |node: &NodeName| {
        manifests
            .nodes
            .get(node)?
            .status
            .as_ref()?
            .node_id
            .as_ref()?
            .parse()
            .ok()
    };
    participants(manifests, group, status.as_ref(), id_of).contains(agency)
}

/// Returns the names of the agencies that take part in a Group of a plan.
pub(crate) fn of_group<'a>(ctx: &Context<'a>, name: &GroupName) -> BTreeSet<&'a str> {
    let status = ctx.status_details(&ObjectRef::Group(name.clone()));
    let id_of = |node: &NodeName| ctx.status_details(&ObjectRef::Node(node.clone()))?.node_id;
    let group = ctx.manifests.groups.get(name);
    group.map_or_else(BTreeSet::new, |group| participants(ctx.manifests, group, status, id_of))
}

/// Returns the other agencies that take part in a group with `own`, and whose accounts are not revoked. There are none if
/// `own` does not take part itself.
pub(crate) fn partners<'a>(
    ctx: &Context<'_>,
    outcomes: &'a Outcomes,
    own: &PlannedAgency,
    group: &GroupName,
) -> Vec<&'a PlannedAgency> {
    let mut names = of_group(ctx, group);
    let chain = outcomes.chains.get(&own.consortium).and_then(|it| it.as_ref().ok());
    let (Some(chain), true) = (chain, names.remove(own.name.as_str())) else {
        return vec![];
    };
    let revoked = &chain.consortium.revocations.accounts;
    names
        .into_iter()
        .filter_map(|name| outcomes.agencies.get(name)?.as_ref().ok())
        .filter(|it| it.consortium == own.consortium && !revoked.contains(&it.governance_account))
        .collect()
}

/// Returns the agencies that have a committee seat or a node in the group, or are declared to get one.
///
/// A founder's seat counts until `spec.agreed` takes it away. A founding node counts until the status shows that it has
/// left the chain or, if the status lists no members, until `spec.agreed` removes it. The members in `spec.invitation`
/// count until the chain's state is known.
fn participants<'a>(
    manifests: &'a NamespaceManifests,
    group: &'a Group,
    status: Option<&StatusDetails>,
    id_of: impl Fn(&NodeName) -> Option<NodeId>,
) -> BTreeSet<&'a str> {
    // An invited agency has only the registrar's word for the founders' names.
    let founding = group
        .spec
        .genesis
        .committee
        .iter()
        .filter(|_| group.spec.invitation.is_none());
    let founding = founding.flat_map(|it| &it.seats);
    let mut agencies: BTreeSet<_> = founding.map(|seat| seat.agency.as_str()).collect();
    for seat in group.spec.agreed.iter().flat_map(|it| it.latest_seats()) {
        if seat.weight > 0 {
            agencies.insert(&seat.agency);
        } else {
            agencies.remove(seat.agency.as_str());
        }
    }
    let chain = status.filter(|it| !it.sealers.is_empty());
    let is_member = |role: Option<MemberRole>| role.is_some_and(|it| it != MemberRole::Free);
    let nodes = manifests
        .nodes
        .iter()
        .filter(|(name, _)| match chain.and_then(|it| Some((it, id_of(name)?))) {
            Some((chain, id)) => {
                chain.sealers.contains(&id)
                    || chain.observers.contains(&id)
                    || is_member(group.spec.agreed_role(name.as_str()))
            }
            None => is_member(group.spec.declared_role(name.as_str())),
        });
    agencies.extend(nodes.map(|(_, node)| node.spec.agency.as_str()));
    if !status.is_some_and(StatusDetails::has_chain_state) {
        let invited = group.spec.invitation.iter().flat_map(|it| &it.members);
        agencies.extend(invited.map(String::as_str));
    }
    agencies
}
