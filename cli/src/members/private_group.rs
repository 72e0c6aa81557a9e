//! Declares a private group in the folder of manifests, and deletes it again. The agency that opens the group and the
//! partners that accept its offer use the same functions, so they all write the same Group.

use althing_crds::v1alpha1::OfferTerms;
use althing_planner::exchange::offer;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::GroupName;
use althing_types::{B256, FaultModel};
use anyhow::{Context, bail, ensure};
use serde_json::json;

use crate::founding::folder::{Folder, group_file};
use crate::founding::members::revoked;
use crate::founding::session::{NotApplied, Session};
use crate::founding::view::View;
use crate::founding::{Report, Workspace, founders, tolerance};
use crate::status::GroupOffer;

/// How a founder accepts an offer.
#[derive(Clone, Copy, Debug, Default)]
pub struct Acceptance {
    /// Whether to leave out `spec.local.pauseForRestarts`.
    pub no_pause: bool,
    /// Whether to wait until the group runs, if no other founder is missing.
    pub waits: bool,
}

/// Accepts an offer: writes its Group into the folder of `workspace`, and applies that unless the workspace only writes.
///
/// # Errors
///
/// Fails, before anything is written, if the offer has an obstacle, or if the folder gives the group another genesis than the
/// one that the offer's id covers. Also fails if the folder cannot be written or applied.
pub async fn accept_offer(workspace: &Workspace, offer: &GroupOffer, how: Acceptance) -> anyhow::Result<Report> {
    let mut session = workspace.session();
    let done = Box::pin(accept(&mut session, offer, how)).await;
    let (report, done) = session.finish(done);
    done.map(|()| report)
}

/// Takes back this namespace's offer of `group`, or its acceptance, and deletes the Group from the folder of `workspace`.
///
/// # Errors
///
/// Fails if the group may have started, or if the folder cannot be written or applied.
pub async fn withdraw_offer(workspace: &Workspace, group: &GroupName) -> anyhow::Result<Report> {
    let mut session = workspace.session();
    let done = Box::pin(withdraw(&mut session, group)).await;
    let (report, done) = session.finish(done);
    done.map(|()| report)
}

async fn accept(session: &mut Session<'_>, offer: &GroupOffer, how: Acceptance) -> anyhow::Result<()> {
    let group = &offer.group;
    if let Some(obstacle) = &offer.obstacle {
        bail!("the offer of {group} cannot be accepted: {obstacle}");
    }
    let view = session.view().await?;
    ensure!(
        genesis_hash(&view, &offer.terms)? == offer.genesis_hash,
        "the manifests in {} give {group} other keys than the offer has; apply the folder, and look at `approvals` again",
        session.dir.display()
    );
    let view = declare(session, &view, &offer.terms, how.no_pause).await?;
    if !session.applies {
        session.next("you", format!("have {} applied", session.dir.display()));
        return Ok(());
    }
    let is_external = |name: &&str| {
        view.known
            .agencies
            .get(*name)
            .is_some_and(|it| it.spec.external.is_some())
    };
    let mut missing = offer.missing().map(|it| it.as_str()).filter(is_external);
    let is_last = view.may_have_started(group) || missing.next().is_none();
    if is_last && how.waits {
        return report_start(session, group).await;
    }
    session.note(format!("You have accepted {group}. It starts when all founders have."));
    Ok(())
}

/// Computes the genesis hash that the operator will derive for the Group of `terms` from the manifests in `view`.
pub(super) fn genesis_hash(view: &View, terms: &OfferTerms) -> anyhow::Result<B256> {
    let spec = offer::parsed_spec(view.consortium()?.0.as_str(), terms);
    founders::genesis_hash(view, &spec.context("the time of the offer is not valid")?)
}

/// Fails if the Consortium's revocation list names a founder's account or a sealer.
pub(super) fn check_not_revoked(view: &View, terms: &OfferTerms) -> anyhow::Result<()> {
    let revoked = revoked(view.consortium()?.1.spec.revocations.as_ref());
    let is_revoked =
        |key: Option<String>| key.is_some_and(|key| revoked.iter().any(|it| it.eq_ignore_ascii_case(&key)));
    let accounts = view.accounts();
    let ids = view.node_ids();
    for founder in &terms.founders {
        let agency = &founder.agency;
        let status = view
            .known
            .agencies
            .get(agency.as_str())
            .and_then(|it| it.status.as_ref());
        let account = accounts.get(agency.as_str()).map(ToString::to_string);
        ensure!(
            !is_revoked(account) && !is_revoked(status.and_then(|it| it.key_hash.clone())),
            "{agency} is revoked, so it cannot found a group"
        );
        for node in &founder.sealers {
            let id = ids.get(node.as_str()).map(ToString::to_string);
            ensure!(!is_revoked(id), "{node} is revoked; choose the sealers with --nodes");
        }
    }
    Ok(())
}

/// Returns the folder of `view` with the Group of `terms`. If the folder has that Group already, only `no_pause` changes it.
pub(super) fn with_group(view: &View, terms: &OfferTerms, no_pause: bool) -> anyhow::Result<Folder> {
    let name = GroupName::new(terms.group.as_str())?;
    let object = ("Group", name.as_str());
    let mut folder = view.folder.clone();
    if view.known.groups.contains_key(&name) {
        ensure!(
            offer::terms_of(&view.known, &name).as_ref() == Some(terms),
            "you already have another group named {name}; its founders must choose another name"
        );
        let local = &folder.get(object.0, object.1)?["spec"]["local"];
        if no_pause && local["pauseForRestarts"] == true {
            folder.set(object, &["spec", "local", "pauseForRestarts"], json!(false))?;
        }
        return Ok(folder);
    }
    if let Some((other, _)) = view
        .known
        .groups
        .iter()
        .find(|(_, it)| it.spec.group_id == terms.group_id)
    {
        bail!(
            "your Group {other} has the number {} too; {name} must be offered again, which draws another number",
            terms.group_id
        );
    }
    let mut spec = offer::spec(view.consortium()?.0.as_str(), terms);
    spec["local"] = json!({"offer": true, "pauseForRestarts": !no_pause});
    let comment = "A private group. All its founders have the same spec.genesis, so do not edit it.";
    folder.add(&group_file(name.as_str()), comment, object, spec)?;
    Ok(folder)
}

/// Writes and applies the Group of `terms`, and reports its terms. Returns the view once the operator has planned the Group,
/// or at once if the session only writes.
pub(super) async fn declare(
    session: &mut Session<'_>,
    view: &View,
    terms: &OfferTerms,
    no_pause: bool,
) -> anyhow::Result<View> {
    let group = terms.group.as_str();
    let folder = with_group(view, terms, no_pause)?;
    let edited = view.with(folder.clone())?;
    session.report.notes.extend(describe(&edited, terms));
    session.commit(view, folder, false).await?;
    if !session.applies {
        return Ok(edited);
    }
    let planned = session.until(|view| view.genesis_hash(group).map(drop)).await?;
    Ok(planned.0)
}

/// Describes the sealers, the permissions and the tolerance of the Group of `terms`, which `view` has.
fn describe(view: &View, terms: &OfferTerms) -> Vec<String> {
    let group = terms.group.as_str();
    let founders = terms.founders.iter();
    let founders: Vec<_> = founders
        .map(|it| format!("{} ({})", it.agency, it.sealers.join(", ")))
        .collect();
    let mut notes = vec![format!(
        "{group} has the number {}. Its founders and their sealers are {}. Each has one seat, and nobody else may read, send or deploy.",
        terms.group_id,
        founders.join(", ")
    )];
    notes.extend(tolerance::at_start(view, group));
    let sealers = terms.founders.iter().map(|it| it.sealers.len()).sum();
    if FaultModel::Byzantine.faults_tolerated(sealers) == 0 {
        let local = view.known.groups.get(group).and_then(|it| it.spec.local.as_ref());
        let consequence = if local.is_some_and(|it| it.pause_for_restarts) {
            "it pauses briefly whenever one of your sealers restarts"
        } else {
            "your sealers in it restart only in a maintenance window (spec.local.pauseUntil)"
        };
        notes.push(format!("The group tolerates no failed sealer, so {consequence}."));
    }
    notes
}

/// Waits until a group that all founders have accepted runs, and reports its URL.
pub(super) async fn report_start(session: &mut Session<'_>, group: &GroupName) -> anyhow::Result<()> {
    let ready = session.until(|view| view.check_ready("Group", group.as_str())).await;
    let (view, ()) = ready.map_err(|error| {
        if error.is::<NotApplied>() {
            return error;
        }
        error.context(format!(
            "you have accepted {group}, which starts by itself when its sealers are connected"
        ))
    })?;
    session.note(format!("{group} runs."));
    session.note_endpoints().await;
    let token = session
        .backend
        .platform()
        .command(&view.known.namespace, "token create NAME");
    session.next("you, for each application", token);
    Ok(())
}

/// Deletes a Group that has been offered or accepted, and has not started. The operator then withdraws the offer.
pub(super) async fn withdraw(session: &mut Session<'_>, group: &GroupName) -> anyhow::Result<()> {
    // The last partner may have accepted a moment ago.
    session.backend.catch_up().await?;
    let view = session.view().await?;
    view.consortium()?;
    let Some(object) = view.known.groups.get(group) else {
        session.note(format!("You have no group named {group}, so nothing is withdrawn."));
        return Ok(());
    };
    ensure!(
        object.spec.local.as_ref().is_some_and(|it| it.offer),
        "{group} was not opened by an offer, so there is nothing to withdraw"
    );
    ensure!(
        !view.may_have_started(group),
        "all founders may have accepted {group}, so it can no longer be withdrawn; to get out of it, use `leave --group {group}`. {}",
        super::abandon::hint(group)
    );
    let mut folder = view.folder.clone();
    folder.remove("Group", group.as_str());
    let is_recorded = session.backend.genesis(group).await.is_ok();
    let obsolete = [ObjectRef::Group(group.clone())];
    session
        .replace(&view, &obsolete, is_recorded.then_some(group), folder)
        .await?;
    session.note(format!(
        "{group} is withdrawn and deleted. A partner that has accepted it deletes its own Group with `open-group {group} --withdraw`."
    ));
    Ok(())
}
