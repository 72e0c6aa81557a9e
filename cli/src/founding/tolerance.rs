//! The notes in which the founding commands say what single agencies can do to a group. This module performs no I/O.

use althing_crds::v1alpha1::{AgencyTolerance, Agreed, AgreedSeat};
use althing_operator::governance::entries;
use althing_operator::governance::tolerance::{Owners, Shares, ToleranceChange, describe, small_group_note};
use althing_operator::name::AgencyName;

use super::approve::Requests;
use super::view::View;
use crate::status::NamespaceStatus;

/// Describes the tolerance with which `group` starts. Returns `None` if there is no such Group.
pub(super) fn at_start(view: &View, group: &str) -> Option<String> {
    let genesis = &view.known.groups.get(group)?.spec.genesis;
    let tolerance = Shares::of_genesis(genesis, &view.known).tolerance();
    Some(explained(
        format!("In {group} as founded, {}.", describe(&tolerance)),
        &tolerance,
    ))
}

/// Describes how the tolerance of a running group changes if all `requests` of `agency` pass. Returns `None` if they
/// change no sealer or seat. `view` must have the agency's manifests; `status` is `None` if it could not be fetched.
pub(super) fn after_joining(
    view: &View,
    status: Option<&NamespaceStatus>,
    agency: &AgencyName,
    requests: &Requests,
) -> Option<String> {
    let group = &requests.group;
    let seat = requests.seat.map(|it| AgreedSeat {
        agency: agency.to_string(),
        weight: it.weight,
        change: it.change,
    });
    let agreed = Agreed {
        members: requests.members.clone(),
        committee: seat.into_iter().collect(),
        ..Agreed::default()
    };
    let nodes = view.node_ids();
    let accounts = view.accounts();
    let (entries, unresolved) = entries(Some(&agreed), &nodes, &accounts);
    let unknown =
        |why: &str| format!("It is not known what one agency can do alone once {agency} has joined {group}: {why}.");
    if let Some(why) = unresolved.first() {
        return Some(unknown(why));
    }
    let state = status.and_then(|it| it.groups.iter().find(|it| it.label() == *group));
    let Some(chain) = state.and_then(|it| it.chain.as_ref()) else {
        return Some(unknown("no node gives the state of the group"));
    };
    let owners = Owners::new(&nodes, &accounts, |node| view.known.agency_name_of(node.as_str()));
    let changes: Vec<_> = entries.into_iter().map(|it| it.request).collect();
    let change = ToleranceChange::of(chain, &owners, &changes)?;
    Some(explained(
        format!("Once {agency} has joined {group}: {change}."),
        &change.then,
    ))
}

/// Appends the explanation for a group of two or three agencies to `note`.
fn explained(note: String, tolerance: &AgencyTolerance) -> String {
    match small_group_note(tolerance) {
        Some(explanation) => format!("{note} {explanation}"),
        None => note,
    }
}
