//! `replace-key`, with which an agency replaces its governance key (docs/guides/keys.md).
//!
//! The command has the operator generate the key, and declares the proposal for each group. It does not vote with the old
//! key unless a proposal cannot pass otherwise: that key may be lost, and its vote proves nothing to the partners.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use althing_crds::v1alpha1::AgencyStatus;
use althing_planner::exchange::confirmed_keys::ClaimedKeys;
use althing_planner::governance::Decision;
use althing_planner::governance::replacement::waiting_account;
use althing_planner::health::replaced_keys;
use althing_planner::name::AgencyName;
use althing_planner::pki::inspect;
use althing_planner::plan::Identity;
use althing_types::{Address, GroupId};
use anyhow::{Context, ensure};
use clap::Args;
use serde_json::json;

use crate::backend::Backend;
use crate::founding::Common;
use crate::founding::members::revoked;
use crate::founding::session::Session;
use crate::founding::view::View;
use crate::phrase::{PHRASE_FILE, Phrase};
use crate::revocation::AgencyManifest;
use crate::status::{Approval, NamespaceStatus, Review, StatusClient};
use crate::vote::adopt::adopt;
use crate::vote::{Voter, conclude};

#[derive(Debug, Args)]
pub(super) struct ReplaceKeyArgs {
    /// Your agency
    #[arg(value_name = "AGENCY")]
    agency: String,
    /// Confirm that the agency cannot vote until its partners have moved its seat to the new key
    #[arg(long, conflicts_with = "resume")]
    yes: bool,
    /// Continue the last replacement: show its phrase, and take the steps that are left
    #[arg(long)]
    resume: bool,
    /// How long to search each group's history for the old key's rights on contracts and tables
    #[arg(long, value_name = "SECONDS", default_value_t = super::rights::SEARCH_SECONDS)]
    search: u16,
}

/// Runs `replace-key`.
pub(super) async fn run<P: Args>(
    session: &mut Session<'_>,
    args: &ReplaceKeyArgs,
    common: &Common<P>,
) -> anyhow::Result<()> {
    let backend = &**session.backend;
    let applied = backend.applied().await?;
    let mut manifest = AgencyManifest::load(backend, &applied, common, Some(&args.agency))?;
    let name = manifest.name.clone();
    ensure!(
        args.yes || args.resume,
        "this gives up the governance key of {name} for good, and {name} cannot vote until its partners have voted for the new one. To \
         go ahead, add --yes. To continue a replacement that has begun, add --resume"
    );
    let status = applied.agencies.get(&name).and_then(|it| it.status.as_ref());
    let status = status.with_context(|| format!("Agency {name} has not been applied"))?;
    let mut number = status.governance_key.max(manifest.spec.governance_key);
    let view = session.view().await?;
    let resume = session.command(&view, &format!("replace-key {name} --resume"));
    if args.yes && !awaits_certificate(backend, &name, status).await {
        let present = status.certificate.as_deref().and_then(ClaimedKeys::read);
        ensure!(
            present.is_some(),
            "nothing was changed, because {name} has no certificate that names its governance account. Ask the registrar for one"
        );
        number = Some(status.unused_ca_key.context("the Agency's status has no unusedCaKey")?);
        let written = manifest
            .change(backend, &[(&["spec", "governanceKey"], json!(number))])
            .await?;
        session.report.written.extend(written);
        if !session.applies {
            session.next(
                "you",
                format!("have {} applied, and run {resume} --no-apply", session.dir.display()),
            );
            return Ok(());
        }
    }
    let number = number.filter(|it| *it > 1);
    let number = number.with_context(|| {
        format!("{name} has not replaced its governance key; to do so, give --yes in place of --resume")
    })?;
    let (view, keys) = session.until(|view| new_keys(view, &name, number)).await?;
    let phrase = Phrase::of_claim(name.as_str(), &keys);
    if view.folder.files.contains_key(PHRASE_FILE) && *view.own_agency()?.0 == name {
        session.keep(&view, PHRASE_FILE.to_owned(), format!("{phrase}\n"))?;
    }
    session.report.phrase = Some(phrase.to_string());
    session.note(format!("The new governance account of {name} is {}.", keys.account));
    let newest = view.applied.agencies.get(&name).and_then(|it| it.status.as_ref());
    let revoked = revoked(view.consortium()?.1.spec.revocations.as_ref());
    let new_key = inspect::key_hash(&keys.ca_key).to_string();
    let unrevoked = unrevoked_keys(newest.into_iter().chain([status]), &new_key, &revoked);
    if !unrevoked.is_empty() {
        session.note(format!(
            "Peers accept the replaced CA key until it is revoked. Its hash is {unrevoked}."
        ));
    }
    let waiting = Box::pin(propose_move(session, &name, number)).await?;
    if !waiting.is_empty() {
        let text = "you, when the votes have passed, for the rights on contracts and tables";
        session.next(text, resume);
    }
    let time = Duration::from_secs(args.search.into());
    Box::pin(session.propose_inherited_rights(&name, &waiting, time)).await?;
    if !unrevoked.is_empty() {
        session.next(
            "the registrar, when it and your partners have confirmed the new key and your nodes use it",
            format!("revoke --key {} --yes", unrevoked.replace(", ", " --key ")),
        );
    }
    Ok(())
}

/// Lists the hashes of the CA keys in `statuses` that are neither `new_key` nor `revoked`, separated by commas. A status has the
/// old key in `keyHash` until the registrar has certified the new one, and afterwards in a note.
fn unrevoked_keys<'a>(
    statuses: impl Iterator<Item = &'a AgencyStatus>,
    new_key: &str,
    revoked: &BTreeSet<String>,
) -> String {
    let mut hashes = BTreeSet::new();
    for status in statuses {
        let noted = replaced_keys::named_in(ready_message(status).unwrap_or_default());
        hashes.extend(noted.iter().map(ToString::to_string).chain(status.key_hash.clone()));
    }
    hashes.retain(|it| it != new_key && !revoked.contains(it));
    Vec::from_iter(hashes).join(", ")
}

fn ready_message(status: &AgencyStatus) -> Option<&str> {
    let ready = status.conditions.iter().find(|it| it.type_ == "Ready");
    ready.map(|it| it.message.as_str())
}

/// Returns whether a usable new key is waiting for the registrar, so that repeating the command must not generate another.
async fn awaits_certificate(backend: &dyn Backend, name: &AgencyName, status: &AgencyStatus) -> bool {
    let key = Identity::voting_key(name, status.governance_key);
    status.governance_key.is_some() && status.governance_key == status.next_ca_key && backend.key(key).await.is_ok()
}

/// Returns the agency's new keys once the operator has published them, which it does only after their backup.
fn new_keys(view: &View, name: &AgencyName, number: i64) -> anyhow::Result<ClaimedKeys> {
    let status = view.applied.agencies.get(name).and_then(|it| it.status.as_ref());
    let published = status
        .filter(|it| it.governance_key >= Some(number))
        .and_then(|status| {
            let account: Address = status.governance_account.as_ref()?.parse().ok()?;
            let claims = status.certificate_signing_request.iter().chain(&status.certificate);
            claims
                .filter_map(|pem| ClaimedKeys::read(pem))
                .find(|it| it.account == account)
        });
    let why = status
        .and_then(ready_message)
        .map(|it| format!(" ({it})"))
        .unwrap_or_default();
    published
        .with_context(|| format!("the new keys of {name} are not ready{why}; continue with --resume in place of --yes"))
}

/// Declares the proposal that moves the agency's seat and permissions in each group where it has yet to pass. Returns
/// those groups.
async fn propose_move(session: &mut Session<'_>, name: &AgencyName, number: i64) -> anyhow::Result<Vec<GroupId>> {
    let (view, status) = session.view_with_status().await?;
    let unread = status.groups.iter().filter(|it| it.declared && it.chain.is_none());
    for group in unread {
        let label = group.label();
        session.note(format!(
            "warning: {label} was left out, because none of your nodes reports its state. Repeat with --resume."
        ));
    }
    let decision = Decision::ReplaceKey(name.clone());
    let is_move = |it: &&Approval| it.decision.as_ref() == Some(&decision) && it.title.is_some() && !it.passed;
    let approvals: Vec<_> = status.approvals.iter().filter(is_move).collect();
    if approvals.is_empty() {
        return Ok(vec![]);
    }
    let mut folder = view.folder.clone();
    for approval in &approvals {
        adopt(&mut folder, &status, approval, false)?;
    }
    session.report.proposals.extend(approvals.iter().copied().cloned());
    let applied = session.commit_anyway(&view, folder).await?;
    session.note(
        "The old account keeps its balance, which cannot be transferred once the proposal has passed.".to_owned(),
    );
    let text = "call every partner and the registrar, and read out the phrase. If one of them does not see the proposal, send it the \
                output of `bundle export`";
    session.next("you", text);
    for approval in &approvals {
        let review = status
            .group(approval.group_id)
            .and_then(|group| Review::of(&status, group));
        let state = review.context("the group's state has disappeared")?.state();
        let old = waiting_account(state, status.directory(), name);
        if let Some(old) = old {
            Box::pin(session.report_lists(&status, approval.group_id, name, old)).await;
        }
        if let Some(old) = old.filter(|old| state.is_indispensable(old)) {
            Box::pin(vote_with_old_key(session, &status, approval, (name, number), old)).await?;
        }
        let others = state.seats().keys().filter(|it| Some(**it) != old);
        let others: Vec<_> = others.map(|it| status.index.names().agency(it)).collect();
        if !others.is_empty() {
            let words = format!("[kubectl] althing vote {} --phrase \"PHRASE OF {name}\"", approval.id);
            session.next(others.join(", "), words);
        }
    }
    applied.map(|()| approvals.iter().map(|it| it.group_id).collect())
}

/// Votes for `approval` with the agency's key for the account `old`, or says why that is impossible. `number` is that of
/// its newest key.
async fn vote_with_old_key(
    session: &mut Session<'_>,
    status: &NamespaceStatus,
    approval: &Approval,
    (name, number): (&AgencyName, i64),
    old: Address,
) -> anyhow::Result<()> {
    let group = &approval.group;
    let mut found = None;
    for earlier in 1..number {
        let key = session
            .backend
            .key(Identity::voting_key(name, Some(earlier)))
            .await
            .ok();
        found = found.or_else(|| key.filter(|it| it.public().account() == Some(old)));
    }
    let text = match found {
        None => format!(
            "warning: in {group}, the proposal cannot pass without the old key's own vote, and that key cannot be read here. Restore it \
             from a key backup and repeat with --resume, or move to a new group (docs/guides/import-state.md)."
        ),
        Some(_) if !session.applies => {
            format!(
                "In {group}, the proposal needs the old key's own vote. To cast it, repeat with --resume and without --no-apply."
            )
        }
        Some(key) => {
            let client = StatusClient::new(Arc::clone(session.backend));
            let outcome = conclude(&client, approval, Some(&Voter::with_key(key)?), false).await?;
            format!(
                "In {group}, the proposal needs the old key's own vote, which is cast ({}). If a thief withdraws it, repeat with --resume.",
                outcome.describe(approval, status.index.names())
            )
        }
    };
    session.note(text);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_key_is_named_until_it_is_revoked() {
        let [old, new] = ["ab", "cd"].map(|it| it.repeat(32));
        let status = |key: &str, message: &str| -> AgencyStatus {
            let ready = json!({
                "type": "Ready", "status": "True", "reason": "Done", "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z",
            });
            serde_json::from_value(json!({"keyHash": key, "conditions": [ready]})).unwrap()
        };
        let note = format!("peers accept the replaced CA key until the registrar adds {old} to its revocation list");
        for status in [status(&old, ""), status(&new, &note)] {
            let listed = |revoked| unrevoked_keys([&status].into_iter(), &new, &revoked);
            assert_eq!(listed(BTreeSet::new()), old);
            assert_eq!(listed(BTreeSet::from([old.clone()])), "");
        }
    }
}
