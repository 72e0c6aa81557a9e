//! Carries out one `vote`: finds the proposal, verifies a joining agency, adopts the proposal into the manifests, and casts
//! the vote. This module prints only progress, so the web console uses it too.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use althing_crds::v1alpha1;
use althing_governance::ProposalId;
use althing_planner::governance::{Decision, needs_manual_vote};
use althing_planner::name::AgencyName;
use althing_planner::plan::KeyPurpose;
use anyhow::{Context, anyhow, bail, ensure};
use serde::Serialize;

use super::adopt::{adopt, check_phrase, phrase_needed, preview, with_newcomer};
use super::cast::{Outcome, POLL_INTERVAL, Voter, build_transaction, cast, check_acceptable};
use crate::founding::Workspace;
use crate::founding::folder::Folder;
use crate::founding::session::Session;
use crate::founding::view::View;
use crate::key_file;
use crate::phrase::Phrase;
use crate::status::{Approval, GroupState, NamespaceStatus, Review, StatusClient};
use crate::terminal::progress::Progress;

/// How long a vote waits for the group to have a quorum before it gives up. Nodes that have just started need a moment
/// to connect to each other.
const QUORUM_WAIT: Duration = Duration::from_secs(10);
/// How long a vote waits for an unknown proposal while a known agency is in no group, and so may be about to request it.
const REQUEST_WAIT: Duration = Duration::from_secs(30);

/// What a voter asks for, apart from the proposal.
#[derive(Clone, Debug, Default)]
pub struct Choice {
    /// The agency that votes, or `None` for the only one that can.
    pub agency: Option<String>,
    /// The key file of a person who holds a seat, instead of an agency.
    pub key: Option<PathBuf>,
    /// The phrase that the voter has heard from the agency that the proposal is about.
    pub phrase: Option<Phrase>,
    /// Whether a joining agency may get more than the voter has.
    pub allow_more: bool,
    /// Whether to withdraw the vote instead of casting it.
    pub withdraw: bool,
    /// Whether to leave the manifests as they are.
    pub no_adopt: bool,
}

/// The result of [`support`].
#[derive(Clone, Debug, Serialize)]
pub struct Supported {
    #[serde(skip)]
    pub approval: Approval,
    /// The result on the chain, or `None` if only files were written.
    #[serde(flatten)]
    pub outcome: Option<Outcome>,
    /// The files of the folder of manifests that were created or changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub written: Vec<PathBuf>,
    /// The command that a person must run once the written files have been applied, if any.
    #[serde(rename = "next", skip_serializing_if = "Option::is_none")]
    pub command_after_sync: Option<String>,
}

/// Votes for the proposal `id`, or withdraws that vote, and waits until the chain shows the result.
///
/// A decision or a list of several changes is first adopted into the manifests of `workspace`, unless they declare it. A
/// single change is adopted only if the user has named the folder, and a vote with a key file never. `announce` gets the proposal once all checks have passed.
///
/// # Errors
///
/// Fails if there is no such proposal, if it is refused or has unverified keys, if it must be adopted and `workspace` is an
/// error or lacks the Group, or if the vote is not committed.
pub async fn support(
    client: &StatusClient,
    workspace: &anyhow::Result<Workspace>,
    id: ProposalId,
    choice: &Choice,
    announce: &dyn Fn(&Approval, Option<&Voter>),
) -> anyhow::Result<Supported> {
    let status = await_proposal(client, workspace.as_ref().ok(), id).await?;
    let approval = find(&status, id)?;
    let is_named = workspace.as_ref().is_ok_and(|it| it.is_named || !it.applies);
    // The manifests speak for the agencies. If a person's vote were written there, the operator would cast theirs too.
    let adopts = choice.key.is_none() && (is_named || approval.needs_adoption(choice.withdraw));
    if choice.no_adopt || !(adopts || choice.phrase.is_some()) {
        let voter = select_voter(&status, &approval, choice)?;
        check(&status, &approval, voter.as_ref(), choice)?;
        announce(&approval, voter.as_ref());
        let outcome = Some(conclude(client, &approval, voter.as_ref(), choice.withdraw).await?);
        return Ok(Supported {
            approval,
            outcome,
            written: vec![],
            command_after_sync: None,
        });
    }
    let advice = "the proposal must be written into your manifests; name their folder with -f, or vote without that by --no-adopt";
    let workspace = workspace
        .as_ref()
        .map_err(|error| anyhow!("{error:#}"))
        .context(advice)?;
    let mut session = workspace.session();
    let view = session.view().await?;
    view.folder.get("Group", approval.group.as_str()).context(advice)?;
    let mut folder = match &approval.decision {
        Some(Decision::ReplaceKey(agency)) if !choice.withdraw => {
            super::new_key::with_confirmation(&view, &status, &approval, agency, choice.phrase.as_ref())?
        }
        _ => verified_folder(&mut session, &view, &approval, choice).await?,
    };
    let status = preview(&status, &view.with(folder.clone())?);
    let approval = find(&status, id)?;
    let voter = select_voter(&status, &approval, choice)?;
    if workspace.applies {
        check(&status, &approval, voter.as_ref(), choice)?;
    } else if !choice.withdraw {
        check_share(&approval, choice.allow_more)?;
        check_acceptable(&status, &approval)?;
    }
    announce(&approval, voter.as_ref());
    if choice.key.is_none() {
        adopt(&mut folder, &status, &approval, choice.withdraw)?;
    }
    let applied = session.commit_anyway(&view, folder).await?;
    let outcome = if workspace.applies {
        Some(conclude(client, &approval, voter.as_ref(), choice.withdraw).await?)
    } else {
        None
    };
    applied?;
    let voter = voter.filter(|_| !workspace.applies);
    Ok(Supported {
        command_after_sync: voter
            .and_then(|it| command_after_sync(&view, &status, &approval, &it.name, choice.withdraw)),
        approval,
        outcome,
        written: session.report.written,
    })
}

/// Returns the command that casts or withdraws the vote of `agency` without applying any manifest, for use after a folder
/// that was only written has been applied. Returns `None` if the operator votes by itself then.
pub(crate) fn command_after_sync(
    view: &View,
    status: &NamespaceStatus,
    approval: &Approval,
    agency: &AgencyName,
    withdraw: bool,
) -> Option<String> {
    let policy = view.known.agencies.get(agency).and_then(|it| it.spec.approval);
    let is_manual =
        policy == Some(v1alpha1::Approval::Manual) || approval.proposal.as_ref().is_some_and(needs_manual_vote);
    let option = if withdraw { " --withdraw" } else { "" };
    let words = format!("vote {} --as {agency}{option}", approval.id);
    (is_manual || withdraw).then(|| status.platform.command(&view.known.namespace, &words))
}

/// Fetches the status once the group of the proposal `id` has a quorum, or after a short wait for that.
async fn await_proposal(
    client: &StatusClient,
    workspace: Option<&Workspace>,
    id: ProposalId,
) -> anyhow::Result<NamespaceStatus> {
    let started = Instant::now();
    let mut progress = Progress::new();
    let status = loop {
        let status = client.fetch().await?;
        let (limit, why) = match find(&status, id) {
            Ok(it) if status.group(it.group_id).is_some_and(GroupState::lacks_quorum) => {
                let why = format!("too few sealers of group {} are live to record a vote", it.group_id);
                (QUORUM_WAIT, why)
            }
            Err(_) if let Some(agency) = outsider(&status) => (
                REQUEST_WAIT,
                format!("no proposal has this id, but {agency} may be about to request it"),
            ),
            _ => break status,
        };
        if started.elapsed() >= limit {
            break status;
        }
        progress.waiting_since(started, &format!("{why}; waiting up to {} s", limit.as_secs()));
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Some(workspace) = workspace.filter(|it| it.applies && limit == REQUEST_WAIT) {
            workspace.backend.catch_up().await?;
        }
    };
    progress.finish();
    Ok(status)
}

/// Returns a known external agency whose nodes have never been in one of the namespace's groups.
fn outsider(status: &NamespaceStatus) -> Option<&AgencyName> {
    let chains = || status.groups.iter().filter_map(|group| group.chain.as_ref());
    let was_member = |node| {
        let subject = althing_governance::Subject::Node(node);
        chains().any(|it| it.governance.members().contains_key(&node) || it.governance.next_number(&subject) > 1)
    };
    let mut external = status
        .index
        .accounts
        .keys()
        .filter(|it| !status.index.own.contains(*it));
    external.find(|agency| !status.owners.nodes_of(agency.as_str()).any(was_member))
}

/// Finds the open or recently passed proposal `id`.
fn find(status: &NamespaceStatus, id: ProposalId) -> anyhow::Result<Approval> {
    let open = status.approvals.iter().find(|it| it.id == id).cloned();
    let passed = || {
        status
            .groups
            .iter()
            .find_map(|group| Review::of(status, group)?.passed(&id))
    };
    open.or_else(passed).with_context(|| {
        format!(
            "no proposal with the id {id} is waiting for votes. It may have passed, have been withdrawn, or have become void because \
             another proposal changed the committee or one of its subjects; {} approvals lists those that are open",
            status.platform.program()
        )
    })
}

/// Returns the folder of `view`, with the manifests of the agency that `approval` admits if they were missing.
async fn verified_folder(
    session: &mut Session<'_>,
    view: &View,
    approval: &Approval,
    choice: &Choice,
) -> anyhow::Result<Folder> {
    let phrase = choice.phrase.as_ref();
    let Some(agency) = approval.newcomer.as_ref().filter(|_| !choice.withdraw) else {
        match (&approval.decision, phrase) {
            (Some(Decision::Admit(agency, _)), Some(heard)) if let Some(known) = view.known.agencies.get(agency) => {
                check_phrase(agency, &Phrase::of(agency.as_str(), known)?, heard)?;
            }
            (_, Some(_)) => bail!("leave out --phrase: this proposal brings no new agency"),
            (_, None) => {}
        }
        return Ok(view.folder.clone());
    };
    ensure!(
        phrase.is_some() || view.known.agencies.contains_key(agency),
        "{}",
        phrase_needed(agency)
    );
    session.senders = vec![agency.clone()];
    let arrived = session.until_received(|view| match with_newcomer(view, agency, phrase) {
        Ok(None) => bail!(
            "no data of {agency} has arrived. Its nodes pass it on once it has run `accept`; if they cannot connect, have it run \
             `bundle export`, and give that file to `bundle import`"
        ),
        Ok(Some(folder)) => Ok(Ok(folder)),
        Err(refusal) => Ok(Err(refusal)),
    });
    arrived.await?
}

/// Fails if a joining agency asks for more than an equal share, unless the user has allowed that.
pub(crate) fn check_share(approval: &Approval, allow_more: bool) -> anyhow::Result<()> {
    match &approval.excess {
        Some(excess) if !allow_more => bail!("{excess}. If you agree, add --allow-more"),
        _ => Ok(()),
    }
}

/// Runs every check of a vote that is possible before it is sent.
fn check(status: &NamespaceStatus, approval: &Approval, voter: Option<&Voter>, choice: &Choice) -> anyhow::Result<()> {
    if let Some(voter) = voter {
        build_transaction(status, approval, voter, choice.withdraw)?;
    } else {
        check_acceptable(status, approval)?;
    }
    check_share(approval, choice.allow_more || choice.withdraw || approval.declared)
}

/// Casts or withdraws the vote on the newest block. Without a voter, the proposal has passed already.
pub(crate) async fn conclude(
    client: &StatusClient,
    approval: &Approval,
    voter: Option<&Voter>,
    withdraw: bool,
) -> anyhow::Result<Outcome> {
    match voter {
        Some(voter) => cast(client, &client.fetch().await?, approval, voter, withdraw).await,
        None => Ok(Outcome::Passed),
    }
}

/// Returns who votes: the holder of `--key`, the agency given with `--as`, or else the only local agency that can cast or
/// withdraw this vote. Returns `None` if the proposal has passed.
fn select_voter(status: &NamespaceStatus, approval: &Approval, choice: &Choice) -> anyhow::Result<Option<Voter>> {
    if approval.passed {
        ensure!(
            !choice.withdraw,
            "the proposal has passed, so a vote can no longer be withdrawn"
        );
        return Ok(None);
    }
    if let Some(file) = &choice.key {
        let voter = key_file::read(KeyPurpose::Account, file).and_then(Voter::with_key);
        return Ok(Some(
            voter.with_context(|| format!("read the account's key in {}", file.display()))?,
        ));
    }
    let agency = match &choice.agency {
        Some(name) => own_agency(status, name)?,
        None => only_voter(approval, choice.withdraw)?,
    };
    Voter::agency(status, agency).map(Some)
}

/// Returns the local agency that `--as` names.
pub(crate) fn own_agency<'a>(status: &'a NamespaceStatus, name: &str) -> anyhow::Result<&'a AgencyName> {
    status.index.own.get(name).with_context(|| {
        format!(
            "--as {name}: you do not have the voting key of that agency; you can vote as {}",
            listed(&status.index.own)
        )
    })
}

fn only_voter(approval: &Approval, withdraw: bool) -> anyhow::Result<&AgencyName> {
    let eligible = match (withdraw, approval.may_vote.as_slice()) {
        // Repeating the command after a vote changes nothing, but completes the manifests.
        (true, _) | (false, []) => &approval.may_withdraw,
        (false, _) => &approval.may_vote,
    };
    match eligible.as_slice() {
        [agency] => Ok(agency),
        [] => bail!(
            "none of your agencies can cast or withdraw this vote; that needs a seat on the committee of group {}",
            approval.group
        ),
        several => bail!(
            "several of your agencies could cast this vote; choose one with --as: {}",
            listed(several)
        ),
    }
}

fn listed<'a>(names: impl IntoIterator<Item = &'a AgencyName>) -> String {
    Vec::from_iter(names.into_iter().map(AgencyName::as_str)).join(", ")
}
