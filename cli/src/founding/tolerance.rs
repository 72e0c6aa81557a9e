//! The notes in which the founding commands say what single agencies can do to a group. This module performs no I/O.

use althing_crds::v1alpha1::{AgencyTolerance, Agreed, AgreedSeat};
use althing_planner::governance::entries;
use althing_planner::governance::tolerance::{Owners, Shares, ToleranceChange, describe, small_group_note};
use althing_planner::name::AgencyName;
use serde_json::{Value, json};

use super::approve::Requests;
use super::members::revoked;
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

/// Describes who gets the sealers, seats, permissions and coins in the genesis of `group`, its other settings, and the resulting tolerance.
/// The invited founders need this, because the registrar alone has drafted the genesis.
pub(super) fn founding_terms(view: &View, group: &str) -> Vec<String> {
    let Some(object) = view.known.groups.get(group) else {
        return vec![];
    };
    let genesis = &object.spec.genesis;
    let with_agency = |node: &String| {
        let agency = view.known.agency_name_of(node).unwrap_or("an unknown agency");
        format!("{node} of {agency}")
    };
    let sealers: Vec<_> = genesis.sealers.iter().map(with_agency).collect();
    let mut notes = vec![format!("Sealers: {}.", sealers.join(", "))];
    if let Some(committee) = &genesis.committee {
        let seats: Vec<_> = committee
            .seats
            .iter()
            .map(|it| format!("{} with weight {}", it.agency, it.weight))
            .collect();
        notes.push(format!(
            "Seats: {}. A change needs more than {}% of the weight.",
            seats.join(", "),
            committee.threshold
        ));
    }
    notes.push(match &genesis.permissions {
        Some(it) => format!(
            "Permissions: read [{}], send [{}], deploy [{}].",
            it.read.join(", "),
            it.send.join(", "),
            it.deploy.join(", ")
        ),
        None => "Permissions: everybody may read, send and deploy.".to_owned(),
    });
    for account in &genesis.accounts {
        let code = account
            .code
            .as_ref()
            .map(|it| format!(", and {} bytes of code", it.len() / 2 - 1));
        notes.push(format!(
            "In block 0, {} has a balance of {}{}.",
            account.address,
            account.balance.as_deref().unwrap_or("0"),
            code.unwrap_or_default()
        ));
    }
    // Everything else is listed without naming its fields, so that a new one cannot be forgotten.
    if let Value::Object(mut fields) = json!(genesis) {
        fields.retain(|field, _| !["sealers", "committee", "permissions", "accounts"].contains(&field.as_str()));
        let fields: Vec<_> = fields.iter().map(|(field, value)| format!("{field} {value}")).collect();
        notes.push(format!("Other settings: {}.", fields.join(", ")));
    }
    if genesis.snapshot.is_some() {
        let text = "warning: the group begins with the state in a snapshot, which can hold any balances and contracts. Get that file, and \
                    check it (docs/guides/import-state.md).";
        notes.push(text.to_owned());
    }
    let lists = view.known.consortiums.values().map(|it| it.spec.revocations.as_ref());
    let revoked: Vec<_> = lists.flat_map(revoked).collect();
    if !revoked.is_empty() {
        notes.push(format!("Revoked: {}.", revoked.join(", ")));
    }
    notes.extend(at_start(view, group));
    notes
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
        return Some(unknown(&why.to_string()));
    }
    let state = status.and_then(|it| it.groups.iter().find(|it| it.label() == *group));
    let Some(chain) = state.and_then(|it| it.chain.as_ref()) else {
        return Some(unknown("no node gives the state of the group"));
    };
    let owners = Owners::new(&nodes, &accounts, |node| view.known.agency_name_of(node.as_str()));
    let changes: Vec<_> = entries.into_iter().map(|it| it.request).collect();
    let change = ToleranceChange::of(chain, &owners, &changes, &view.known.bridges_on(group))?;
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
