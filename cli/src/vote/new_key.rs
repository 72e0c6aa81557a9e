//! Verifies an agency's new governance key for `vote --phrase`. This module performs no I/O.
//!
//! A thief with the agency's old keys can announce a key of his own and propose it under the same title. Only the phrase,
//! heard from the agency, tells the two apart.

use althing_governance::{ChangeRequest, Governance};
use althing_planner::exchange::confirmed_keys::{ClaimedKeys, ConfirmedKeys};
use althing_planner::governance::replacement;
use althing_planner::governance::tolerance::Owners;
use althing_planner::health::status::StatusDetails;
use althing_planner::name::AgencyName;
use anyhow::{Context, ensure};

use crate::bundle::new_key::{claims_in, confirm_keys};
use crate::founding::folder::Folder;
use crate::founding::view::View;
use crate::phrase::Phrase;
use crate::status::{Approval, NamespaceStatus};

/// Adds each agency's replaced and announced keys to `owners`, with the confirmations that are only in the folder of `view`.
pub(super) fn with_other_keys(mut owners: Owners, status: &NamespaceStatus, view: &View) -> Owners {
    for (name, agency) in &view.known.agencies {
        let mut details = agency.status.as_ref().map(StatusDetails::from).unwrap_or_default();
        let confirmed = ConfirmedKeys::of(&view.known, name.as_str()).accounts();
        if let Some((newest, earlier)) = confirmed.split_last()
            && status.index.accounts.get(name) == Some(newest)
        {
            details.former_accounts.extend(earlier);
        }
        owners = owners.with_keys(name, &details.former_accounts, &details.announced_keys);
    }
    owners
}

/// Returns the folder of `view` with the confirmation of the key that `approval` gives to `agency`, if a phrase was
/// `heard`. Without a confirmation, the proposal stays unverified.
///
/// # Errors
///
/// Fails if the phrase is not that of this key.
pub(super) fn with_confirmation(
    view: &View,
    status: &NamespaceStatus,
    approval: &Approval,
    agency: &AgencyName,
    heard: Option<&Phrase>,
) -> anyhow::Result<Folder> {
    let mut folder = view.folder.clone();
    let Some(heard) = heard else {
        return Ok(folder);
    };
    let keys = keys_with_phrase(view, agency, heard)?;
    let chain = status.group(approval.group_id).and_then(|group| group.chain.as_ref());
    let chain = chain.with_context(|| format!("none of your nodes reports the state of group {}", approval.group))?;
    ensure!(
        !is_old_key(&chain.governance, status, approval, agency, &keys),
        "nothing was changed: this is the phrase of the key of {agency} that is being replaced. Ask {agency} for its new phrase, which \
         `replace-key {agency} --resume` shows. If it has not replaced that key, the proposal comes from a thief"
    );
    ensure!(
        is_for_keys(&chain.governance, status, approval, agency, &keys),
        "nothing was changed: the phrase is that of a new key of {agency}, but this proposal is for another key or has other changes. It \
         may come from a thief. Have {agency} read out the id of its proposal too"
    );
    if !status.index.own.contains(agency) {
        confirm_keys(&mut view.known.clone(), agency, &keys)?.edit(&mut folder)?;
    }
    Ok(folder)
}

/// Returns the keys of `agency` that have the phrase `heard`, among those that are announced, confirmed, in use or in
/// its manifest.
fn keys_with_phrase(view: &View, agency: &AgencyName, heard: &Phrase) -> anyhow::Result<ClaimedKeys> {
    let object = view.known.agencies.get(agency);
    let status = object.and_then(|it| it.status.as_ref());
    let declared = object.and_then(|it| it.spec.external.as_ref());
    let confirmed = ConfirmedKeys::of(&view.known, agency.as_str())
        .request()
        .map(|(_, pem)| pem);
    let known = status.iter().flat_map(|it| {
        let present = it.certificate_signing_request.iter().chain(&it.certificate);
        it.announced_keys.iter().chain(present)
    });
    let mut claims = confirmed
        .iter()
        .chain(known)
        .filter_map(|pem| ClaimedKeys::read(pem))
        .chain(declared.into_iter().flat_map(claims_in));
    claims.find(|it| Phrase::of_claim(agency.as_str(), it) == *heard).with_context(|| {
        format!(
            "nothing was changed: the phrase is not that of any key that is announced for {agency}. If {agency} read it out from the \
             output of `replace-key`, the announcement may come from a thief. Have {agency} run `bundle export`, give that file and the \
             phrase to `bundle import`, and then run `approvals` again"
        )
    })
}

/// Returns whether `keys` have been replaced already, or are those that `approval` replaces.
fn is_old_key(
    state: &Governance,
    status: &NamespaceStatus,
    approval: &Approval,
    agency: &AgencyName,
    keys: &ClaimedKeys,
) -> bool {
    let freeze = ChangeRequest::Frozen(keys.account, true);
    let mut requests = approval.proposal.iter().flat_map(|it| it.requests());
    requests.any(|it| *it == freeze)
        || state.is_in_force(&freeze)
        || status.owners.former_accounts(agency).contains(&keys.account)
}

/// Returns whether `approval` is the proposal that moves the rights of `agency` to `keys`.
fn is_for_keys(
    state: &Governance,
    status: &NamespaceStatus,
    approval: &Approval,
    agency: &AgencyName,
    keys: &ClaimedKeys,
) -> bool {
    let expected = replacement::proposal(state, status.directory(), agency, keys.account);
    // Of a proposal that has passed, the chain keeps only the title. It was for these keys if nothing is left to move.
    expected == approval.proposal
}
