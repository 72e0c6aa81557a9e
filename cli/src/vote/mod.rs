//! `approvals` lists the changes that are open to a vote, and `vote` submits a manual vote.
//!
//! Both work on this machine and on a cluster, through a [`StatusClient`].

mod cast;
mod render;
#[cfg(test)]
mod tests;
mod verification;
mod void;

use std::time::{Duration, Instant};

use althing_planner::name::AgencyName;
use althing_planner::plan::KeyPurpose;
use anyhow::{Context, bail, ensure};
use clap::Args;

use crate::key_file;
use crate::status::{Approval, Gap, GroupState, NamespaceStatus, StatusClient};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;

pub use cast::{Outcome, Voter, build_transaction, cast, outcome};
pub use verification::Verification;
pub(crate) use verification::{Unverified, check_verified};
pub(crate) use void::void_earlier_votes;

/// The minimum number of hex digits of a governance change's id that the user must give to select that change.
const ID_LETTERS_MIN: usize = 6;
/// How long `vote` waits for the group to have a quorum before it gives up. Nodes that have just started need a moment
/// to connect to each other.
const QUORUM_WAIT: Duration = Duration::from_secs(10);

/// Arguments of `vote`.
#[derive(Debug, Args)]
pub struct VoteArgs {
    /// The id of the change, or a prefix of it, as listed by approvals
    #[arg(required_unless_present = "withdraw_all")]
    change: Option<String>,
    /// The agency that votes [default: the only one that has a seat and has not voted]
    #[arg(long = "as", value_name = "AGENCY")]
    agency: Option<String>,
    /// Vote with the account in this key file, for a seat that a person holds: PEM, DER or a keystore
    #[arg(long, value_name = "FILE", conflicts_with = "agency")]
    key: Option<std::path::PathBuf>,
    /// Withdraw the vote instead of casting it
    #[arg(long)]
    withdraw: bool,
    /// Withdraw all open votes of the agency in every group, and void the votes that it has signed but not yet sent
    #[arg(long, requires = "agency", conflicts_with_all = ["change", "withdraw", "key"])]
    withdraw_all: bool,
}

/// Prints the changes that are open to a vote. Returns false if no group's governance state could be read.
pub async fn show(client: &StatusClient, format: Format) -> anyhow::Result<bool> {
    let status = client.fetch().await?;
    let read = warn_of_gaps(&status);
    match format {
        Format::Json => output::json(&status.approvals)?,
        Format::Table if read > 0 && status.approvals.is_empty() => {
            output::line_to_stderr("No change is waiting for votes.");
        }
        Format::Table => output::text(&render::text(&status, Painter::for_stdout()))?,
    }
    Ok(read > 0)
}

/// Prints a warning for each part of `status` that could not be read. Returns the number of groups whose governance
/// state is available.
fn warn_of_gaps(status: &NamespaceStatus) -> usize {
    for gap in &status.gaps {
        output::warning(gap);
    }
    let read = status.groups.iter().filter(|group| group.chain.is_some()).count();
    if status.groups.is_empty() && status.own_nodes().any(|it| it.state.is_running()) {
        output::line_to_stderr("your nodes are not in any group yet, so there is nothing to vote on");
    } else if read == 0 && !status.gaps.contains(&Gap::PortForward) {
        output::line_to_stderr(&format!("none of your nodes answers; {}", status.index.remedy));
    }
    read
}

/// Submits a vote, waits until it is committed, and prints the result. Returns false if no group's governance state
/// could be read.
///
/// # Errors
///
/// Fails if the arguments do not identify exactly one change and one agency, or if the vote is not committed.
pub async fn run(client: &StatusClient, args: &VoteArgs, format: Format) -> anyhow::Result<bool> {
    let change = match (&args.change, &args.agency) {
        (None, Some(agency)) if args.withdraw_all => return withdraw_all(client, agency, format).await,
        (change, _) => change.as_deref().unwrap_or_default(),
    };
    let mut status = client.fetch().await?;
    if warn_of_gaps(&status) == 0 {
        return Ok(false);
    }
    let id = find(&status, change)?.group_id;
    let lacks_quorum = |status: &NamespaceStatus| status.group(id).is_some_and(GroupState::lacks_quorum);
    let started = Instant::now();
    if lacks_quorum(&status) {
        output::line_to_stderr(&format!(
            "too few sealers of group {id} are live to record a vote; waiting up to {} s for more",
            QUORUM_WAIT.as_secs()
        ));
    }
    while lacks_quorum(&status) && started.elapsed() < QUORUM_WAIT {
        tokio::time::sleep(cast::POLL_INTERVAL).await;
        status = client.fetch().await?;
    }
    let approval = find(&status, change)?;
    let voter = match &args.key {
        Some(file) => key_file::read(KeyPurpose::Account, file)
            .and_then(Voter::with_key)
            .with_context(|| format!("read the account's key in {}", file.display()))?,
        None => Voter::agency(&status, &select_voter(&status, approval, args)?)?,
    };
    let effect = match &approval.effect_text {
        Some(effect) if !args.withdraw => format!("; {effect}"),
        _ => String::new(),
    };
    let transaction = build_transaction(&status, approval, &voter, args.withdraw)?;
    output::line_to_stderr(&format!("{transaction}{effect}"));
    if let Some(owner) = &approval.owner {
        output::line_to_stderr(&format!("{} belongs to {owner}", approval.subject));
    }
    if !args.withdraw
        && let Some(tolerance) = approval.tolerance.as_ref()
    {
        output::line_to_stderr(&format!("if it passes: {tolerance}"));
    }
    let outcome = cast(client, &status, approval, &voter, args.withdraw).await?;
    match format {
        Format::Json => output::json(&outcome)?,
        Format::Table => output::text(&format!("{}\n", outcome.describe(approval, status.index.names())))?,
    }
    Ok(true)
}

/// Voids the earlier votes of `agency`, and prints the result for each group. Returns false if that failed in any group.
async fn withdraw_all(client: &StatusClient, agency: &str, format: Format) -> anyhow::Result<bool> {
    let groups = void_earlier_votes(client, &AgencyName::new(agency)?).await?;
    match format {
        Format::Json => output::json(&groups)?,
        Format::Table if groups.is_empty() => output::line_to_stderr(&format!("{agency} has no seat in any group")),
        Format::Table => groups
            .iter()
            .try_for_each(|group| output::text(&format!("{group}\n")))?,
    }
    Ok(groups.iter().all(|group| group.error.is_none()))
}

/// Finds the pending governance change whose id begins with `text`. Fails if the prefix is too short or does not match
/// exactly one change.
fn find<'a>(status: &'a NamespaceStatus, text: &str) -> anyhow::Result<&'a Approval> {
    let wanted = text.strip_prefix("0x").unwrap_or(text).to_lowercase();
    ensure!(
        wanted.len() >= ID_LETTERS_MIN,
        "{text:?} is too short for the id of a change; give at least its first {ID_LETTERS_MIN} digits, as the command approvals shows them"
    );
    let all = status.approvals.iter();
    let mut found = all.filter(|it| it.id.to_string().trim_start_matches("0x").starts_with(&wanted));
    let first = found.next().with_context(|| {
        format!(
            "no change whose id begins with {wanted} is waiting for votes; {} approvals lists those that are",
            status.platform.program()
        )
    })?;
    ensure!(
        found.next().is_none(),
        "the ids of several changes begin with {wanted}; give more digits of the id"
    );
    Ok(first)
}

/// Returns the agency to vote as: the one given with `--as`, or else the only local agency that can cast or withdraw
/// this vote.
fn select_voter(status: &NamespaceStatus, approval: &Approval, args: &VoteArgs) -> anyhow::Result<AgencyName> {
    let listed =
        |names: &mut dyn Iterator<Item = &AgencyName>| names.map(AgencyName::as_str).collect::<Vec<_>>().join(", ");
    if let Some(name) = &args.agency {
        let agency = status.index.own.get(name.as_str()).with_context(|| {
            format!(
                "--as {name}: you do not have the voting key of that agency; you can vote as {}",
                listed(&mut status.index.own.iter())
            )
        })?;
        return Ok(agency.clone());
    }
    let eligible = if args.withdraw {
        &approval.may_withdraw
    } else {
        &approval.may_vote
    };
    match eligible.as_slice() {
        [agency] => Ok(agency.clone()),
        [] => bail!(
            "none of your agencies can cast or withdraw this vote; that needs a seat on the committee of group {}",
            approval.group
        ),
        several => bail!(
            "several of your agencies could cast this vote; choose one with --as: {}",
            listed(&mut several.iter())
        ),
    }
}
