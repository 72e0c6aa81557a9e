//! Writes proposals into a namespace's folder of manifests, which stays the source of truth for its votes. This module
//! performs no I/O.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::Agreed;
use althing_planner::exchange::confirmed_keys::ConfirmedKeys;
use althing_planner::governance::adopt::{with_passed, with_proposal, without_proposal};
use althing_planner::governance::tolerance::Owners;
use althing_planner::name::{AgencyName, GroupName};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::founding::folder::Folder;
use crate::founding::view::View;
use crate::phrase::Phrase;
use crate::status::{Approval, NamespaceStatus};

/// Returns `status` as it will be once the folder of `view` is applied: with its names and its `spec.agreed`.
pub(crate) fn preview(status: &NamespaceStatus, view: &View) -> NamespaceStatus {
    let mut status = status.clone();
    let index = &mut status.index;
    // What the operator has accepted stays, because it has checked the signatures.
    for (name, id) in view.node_ids() {
        index.nodes.entry(name).or_insert(id);
    }
    for (name, account) in view.accounts() {
        index.accounts.entry(name).or_insert(account);
    }
    for (name, group) in &view.known.groups {
        index
            .agreed
            .insert(name.clone(), group.spec.agreed.clone().unwrap_or_default());
    }
    for (name, account) in &mut index.accounts {
        *account = ConfirmedKeys::of(&view.known, name.as_str()).newest_account(*account);
    }
    let owners = Owners::new(&index.nodes, &index.accounts, |node| {
        view.known.agency_name_of(node.as_str())
    });
    status.owners = super::new_key::with_other_keys(owners, &status, view);
    status.review_proposals();
    status
}

/// Returns the folder with the Agency and the Nodes of a joining `agency`, from the bundle that its nodes have passed on.
/// Returns `None` until that bundle has arrived.
///
/// # Errors
///
/// Fails if the bundle is invalid, or if the agency's keys are new here and `phrase` does not confirm them.
pub(super) fn with_newcomer(
    view: &View,
    agency: &AgencyName,
    phrase: Option<&Phrase>,
) -> anyhow::Result<Option<Folder>> {
    let bundle = view.checked_public_data(&view.received_from(agency.as_str()))?;
    let Some(object) = bundle.agencies.get(agency) else {
        return Ok(None);
    };
    let expected = Phrase::of(agency.as_str(), object)?;
    match phrase {
        Some(phrase) => check_phrase(agency, &expected, phrase)?,
        // The registrar's signature is not enough: it could certify a key of its own under any name.
        None => ensure!(
            expected.is_known(agency.as_str(), &view.known),
            "{}",
            phrase_needed(agency)
        ),
    }
    let mut folder = view.folder.clone();
    folder.take(&bundle)?;
    Ok(Some(folder))
}

/// Fails unless the phrase that the user has `heard` is the `expected` one of `agency`.
pub(super) fn check_phrase(agency: &AgencyName, expected: &Phrase, heard: &Phrase) -> anyhow::Result<()> {
    ensure!(
        expected == heard,
        "the phrase is not that of the {agency} that asks to join. Check that it is not your own phrase. If {agency} read it out from \
         its phrase.txt, the request comes from somebody else who uses that name"
    );
    Ok(())
}

/// Returns the message for a voter who has not verified the keys of `agency`.
pub(super) fn phrase_needed(agency: &AgencyName) -> String {
    format!("the key of {agency} is new to you: call it, and give the phrase that it reads out to --phrase")
}

/// Edits `folder` so that its Group supports `approval`, or with `withdraw` no longer does. `status` must be the
/// [`preview`] of that folder.
///
/// # Errors
///
/// Fails if the folder lacks the Group, or if the group's state is unknown.
pub(crate) fn adopt(
    folder: &mut Folder,
    status: &NamespaceStatus,
    approval: &Approval,
    withdraw: bool,
) -> anyhow::Result<()> {
    let name = &approval.group;
    let chain = status.group(approval.group_id).and_then(|group| group.chain.as_ref());
    let chain = chain.with_context(|| format!("none of your nodes reports the state of group {name}"))?;
    let state = &chain.governance;
    let names = status.index.names();
    let before = status.index.agreed.get(name).cloned().unwrap_or_default();
    let after = match (&approval.proposal, &approval.decision) {
        (Some(proposal), _) if withdraw => without_proposal(&before, proposal, state, names),
        (Some(proposal), _) => with_proposal(&before, proposal, state, names),
        (None, Some(decision)) => with_passed(&before, decision, state, status.directory()),
        (None, None) => return Ok(()),
    };
    write(folder, name, &before, &after)
}

/// Replaces only the lists of `spec.agreed` that differ, so that the comments in the others are preserved.
fn write(folder: &mut Folder, group: &GroupName, before: &Agreed, after: &Agreed) -> anyhow::Result<()> {
    let lists = |agreed: &Agreed| serde_json::from_value::<BTreeMap<String, Value>>(json!(agreed));
    let before = lists(before)?;
    let mut after = lists(after)?;
    for key in before.keys() {
        after.entry(key.clone()).or_insert_with(|| json!([]));
    }
    for (key, list) in after {
        if before.get(&key) != Some(&list) {
            folder.set(("Group", group.as_str()), &["spec", "agreed", &key], list)?;
        }
    }
    Ok(())
}
