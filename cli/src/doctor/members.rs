//! Finds agencies that are half in and half out of a group, and removals that have passed but are held up.

use althing_governance::Role;
use althing_planner::governance::{ChainView, obstacle, partial_members};
use althing_planner::health::status::Reason;

use super::finding::Finding;
use super::location::Subject;
use crate::status::{GroupState, NamespaceStatus};

/// Examines each group whose governance state a node has supplied.
pub(super) fn examine(status: &NamespaceStatus) -> impl Iterator<Item = Finding> {
    let chains = status
        .groups
        .iter()
        .filter_map(|group| Some((group, group.chain.as_ref()?)));
    chains.flat_map(|(group, chain)| partial(status, group, chain).chain(held_up(status, group, chain)))
}

fn partial(status: &NamespaceStatus, group: &GroupState, chain: &ChainView) -> impl Iterator<Item = Finding> {
    let manifest = status.manifests.as_ref().zip(group.name.as_ref());
    let local = manifest.and_then(|(all, name)| all.groups.get(name)?.spec.local.as_ref());
    let mut found = partial_members(&chain.governance, &[], status.directory());
    found.retain(|member| local.is_none_or(|it| !it.partial_members.contains(&member.agency.to_string())));
    let program = status.platform.program();
    found.into_iter().map(move |member| {
        let agency = &member.agency;
        let verb = if status.index.own.contains(agency) {
            "leave --as"
        } else {
            "expel"
        };
        let removal = format!("{program} {verb} {agency} --group {}", group.id);
        let remedy = if member.is_joining {
            format!(
                "add agency/{agency} to the permission Read in spec.agreed.permissions (docs/guides/access-control.md)"
            )
        } else {
            format!("to complete its removal, run {removal}")
        };
        let advice =
            format!("{remedy}. If this state is intended, list {agency} in spec.local.partialMembers of the Group");
        Finding::new(Subject::Group(group.id), Reason::PartialMember, member.description).advising(advice)
    })
}

/// Reports the removals of sealers that wait for a restart lease, or have waited so long that they were set aside. A
/// shorter wait for attestations is normal.
fn held_up(status: &NamespaceStatus, group: &GroupState, chain: &ChainView) -> impl Iterator<Item = Finding> {
    let state = &chain.governance;
    let names = status.index.names();
    let is_leased = state.lease().is_some_and(|lease| lease.granted);
    let pending = state.pending(chain.now).into_iter();
    let removals = pending.filter(move |it| it.to == Role::Free && (it.is_deferred || is_leased));
    removals.filter_map(move |pending| {
        let node = names.node_with_agency(&pending.node, &status.owners);
        let why = obstacle(state, &pending, names)?;
        let why = format!("the committee has voted {node} out, but it still seals and receives every block: {why}");
        Some(Finding::new(Subject::Group(group.id), Reason::RemovalBlocked, why))
    })
}
