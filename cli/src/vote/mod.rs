//! `approvals` lists the proposals that are open to a vote, and `vote` adopts one into the manifests and votes for it.
//!
//! Both work on this machine and on a cluster, through a [`StatusClient`].

pub(crate) mod adopt;
mod cast;
mod new_key;
mod offer;
mod render;
mod support;
#[cfg(test)]
mod tests;
mod verification;
mod void;

use althing_governance::ProposalId;
use althing_planner::name::AgencyName;
use anyhow::{Context, anyhow, ensure};
use clap::Args;

use crate::founding::Workspace;
use crate::members::{Acceptance, accept_offer, withdraw_offer};
use crate::phrase::Phrase;
use crate::status::{Approval, Gap, GroupOffer, NamespaceStatus, StatusClient};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;

pub(crate) use cast::check_acceptable;
pub use cast::{Outcome, Voter, build_transaction, cast, outcome};
pub(crate) use render::card;
pub use support::{Choice, Supported, support};
pub(crate) use support::{check_share, command_after_sync, conclude, own_agency};
pub use verification::Verification;
pub(crate) use verification::{Unverified, check_verified};
pub(crate) use void::void_earlier_votes;

/// Arguments of `vote`.
#[derive(Debug, Args)]
pub struct VoteArgs {
    /// The whole id of each proposal or offer, as listed by approvals
    #[arg(value_name = "ID", required_unless_present = "withdraw_all", value_parser = parse_id)]
    ids: Vec<ProposalId>,
    /// The agency that votes [default: the only one that has a seat and has not voted]
    #[arg(long = "as", value_name = "AGENCY")]
    agency: Option<String>,
    /// Vote with the account in this key file, for a seat that a person holds: PEM, DER or a keystore
    #[arg(long, value_name = "FILE", conflicts_with_all = ["agency", "no_apply"])]
    key: Option<std::path::PathBuf>,
    /// The 35-digit phrase that a new agency, or one with a new key, has read out to you
    #[arg(long, value_name = "DIGITS")]
    phrase: Option<Phrase>,
    /// Let a new agency have more nodes than you have, or a voting weight above 1
    #[arg(long)]
    allow_more: bool,
    /// Vote without writing the proposal into your manifests
    #[arg(long, conflicts_with_all = ["phrase", "no_apply"])]
    no_adopt: bool,
    /// For an offered group that tolerates no fault: restart your nodes in it only in a maintenance window
    #[arg(long)]
    no_pause: bool,
    /// Withdraw the vote instead of casting it, and remove the proposal from your manifests
    #[arg(long)]
    withdraw: bool,
    /// Withdraw all open votes of the agency in every group, and void the votes that it has signed but not yet sent
    #[arg(long, requires = "agency", conflicts_with_all = ["ids", "withdraw", "key", "phrase", "no_apply"])]
    withdraw_all: bool,
}

/// Parses a proposal's id. A prefix is refused, because a rival could search for two proposals that share it, show one
/// and have the vote count for the other.
fn parse_id(text: &str) -> Result<ProposalId, String> {
    let refusal = "give the whole id of the proposal, 0x and 64 hex digits, as the command approvals shows it";
    text.parse().map_err(|_| refusal.to_owned())
}

/// Prints the proposals that are open to a vote, and the offers of private groups. Returns false if there is no offer and no
/// group's governance state could be read.
pub async fn show(client: &StatusClient, format: Format) -> anyhow::Result<bool> {
    let status = client.fetch().await?;
    let read = warn_of_gaps(&status);
    match format {
        Format::Json => {
            let proposals = status.approvals.iter().map(Card::Proposal);
            let offers = status.offers.iter().map(Card::Offer);
            output::json(&Vec::from_iter(proposals.chain(offers)))?;
        }
        Format::Table if read > 0 && status.approvals.is_empty() && status.offers.is_empty() => {
            output::line_to_stderr("No proposal is waiting for votes.");
        }
        Format::Table => output::text(&render::text(&status, Painter::for_stdout()))?,
    }
    Ok(read > 0 || !status.offers.is_empty())
}

/// One entry of `approvals -o json`. An offer has the field `kind`, with the value `groupOffer`.
#[derive(serde::Serialize)]
#[serde(untagged)]
enum Card<'a> {
    Proposal(&'a Approval),
    Offer(&'a GroupOffer),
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

/// Votes for each proposal in turn, and prints the results. `workspace` has the manifests, and its error matters only if a
/// proposal must be written into them. Returns false if no group's governance state could be read.
///
/// # Errors
///
/// Fails like [`support`].
pub async fn run(
    client: &StatusClient,
    workspace: &anyhow::Result<Workspace>,
    args: &VoteArgs,
    format: Format,
) -> anyhow::Result<bool> {
    if let Some(agency) = args.agency.as_ref().filter(|_| args.withdraw_all) {
        return withdraw_all(client, agency, format).await;
    }
    let status = client.fetch().await?;
    if warn_of_gaps(&status) == 0 && status.offers.is_empty() {
        return Ok(false);
    }
    let choice = Choice {
        agency: args.agency.clone(),
        key: args.key.clone(),
        phrase: args.phrase.clone(),
        allow_more: args.allow_more,
        withdraw: args.withdraw,
        no_adopt: args.no_adopt,
    };
    let announce = |approval: &Approval, voter: Option<&Voter>| {
        if let Some(voter) = voter {
            let verb = if args.withdraw {
                "withdraws its vote for"
            } else {
                "votes for"
            };
            output::line_to_stderr(&format!("{} {verb}:", voter.name));
            card(approval, Painter::OFF).lines().for_each(output::line_to_stderr);
        }
    };
    for id in &args.ids {
        if let Some(found) = status.offer(*id) {
            Box::pin(answer_offer(workspace, &found, args, format)).await?;
            continue;
        }
        let supported = Box::pin(support(client, workspace, *id, &choice, &announce)).await?;
        match format {
            Format::Json => output::json(&supported)?,
            Format::Table => output::text(&summary(&supported, &status))?,
        }
    }
    Ok(true)
}

/// Accepts `offer` or withdraws that acceptance, and prints the report.
async fn answer_offer(
    workspace: &anyhow::Result<Workspace>,
    offer: &GroupOffer,
    args: &VoteArgs,
    format: Format,
) -> anyhow::Result<()> {
    ensure!(
        args.key.is_none() && args.phrase.is_none() && !args.no_adopt,
        "an offer is accepted by writing its Group into your manifests; leave out --key, --phrase and --no-adopt"
    );
    let workspace = workspace.as_ref().map_err(|error| anyhow!("{error:#}"));
    let workspace = workspace.context("the Group must be written into your manifests; name their folder with -f")?;
    let report = if args.withdraw {
        ensure!(
            offer.is_accepted,
            "you have not accepted this offer; to decline it, let it expire"
        );
        withdraw_offer(workspace, &offer.group).await?
    } else {
        output::line_to_stderr(&format!("accepting the offer of {}", offer.group));
        let how = Acceptance {
            no_pause: args.no_pause,
            waits: true,
        };
        accept_offer(workspace, offer, how).await?
    };
    report.print(format, "")
}

/// Describes the files that a vote has written, and its result or the next step.
fn summary(supported: &Supported, status: &NamespaceStatus) -> String {
    let approval = &supported.approval;
    let files: Vec<_> = supported.written.iter().map(|it| it.display().to_string()).collect();
    let written = (!files.is_empty()).then(|| format!("Written, for Git: {}\n", files.join(", ")));
    let result = match (supported.outcome, &supported.command_after_sync) {
        (Some(outcome), _) => outcome.describe(approval, status.index.names()),
        (None, Some(command)) => format!("Next, you: have the folder applied\nNext, you, after that: {command}"),
        (None, None) => "Next, you: have the folder applied".to_owned(),
    };
    format!("{}{result}\n", written.unwrap_or_default())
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
