//! The notes in which the founding commands say what single agencies can do to a group. This module performs no I/O.

use althing_crds::v1alpha1::AgencyTolerance;
use althing_planner::governance::tolerance::{Shares, describe, small_group_note};
use serde_json::{Value, json};

use super::members::revoked;
use super::view::View;

/// Describes the tolerance with which `group` starts. Returns `None` if there is no such Group.
pub(crate) fn at_start(view: &View, group: &str) -> Option<String> {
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

/// Appends the explanation for a group of two or three agencies to `note`.
fn explained(note: String, tolerance: &AgencyTolerance) -> String {
    match small_group_note(tolerance) {
        Some(explanation) => format!("{note} {explanation}"),
        None => note,
    }
}
