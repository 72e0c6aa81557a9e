//! `approvals` lists the changes that are open to a vote, and `vote` submits a manual vote.
//!
//! Both work on this machine and on a cluster, through a [`VoteBackend`].

mod ballots;
mod local;
mod table;

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Agreed;
use althing_operator::governance::{Act, AgencyRequest, Call, ChainView};
use althing_operator::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_types::{Address, Genesis, NodeId};
use anyhow::Context;
use clap::Args;

pub(crate) use local::{ApprovalsArgs, LocalBackend, LocalVoteArgs, approvals, read_index, vote};

use crate::output::{self, Format};
use ballots::NamespaceBallots;

/// Arguments of `vote`.
#[derive(Debug, Args)]
pub struct VoteArgs {
    /// The id of the change, or a prefix of it, as listed by approvals
    change: String,
    /// The agency that votes [default: the only one that has a seat and has not voted]
    #[arg(long = "as", value_name = "AGENCY")]
    agency: Option<String>,
    /// Withdraw the vote instead of casting it
    #[arg(long)]
    withdraw: bool,
}

/// The namespace's nodes, accounts and declared changes, without chain state.
#[derive(Debug)]
pub struct NamespaceIndex {
    pub namespace: Namespace,
    pub nodes: BTreeMap<NodeName, NodeId>,
    /// Its Agencies' accounts.
    pub accounts: BTreeMap<AgencyName, Address>,
    /// Those of them that may vote from here.
    pub own: BTreeSet<AgencyName>,
    /// The state that the manifests declare for each group.
    pub agreed: BTreeMap<GroupName, Agreed>,
    /// Changes requested by agencies without a seat.
    pub asks: BTreeMap<GroupName, Vec<AgencyRequest>>,
    /// Advice on starting the nodes, shown when none responds.
    pub remedy: &'static str,
}

/// Reads chain state and submits votes.
#[allow(async_fn_in_trait, reason = "a program runs its one command on one thread")]
pub trait VoteBackend {
    /// Reads each group's chain state from the namespace's node with the highest block. Omits groups for which no node responds.
    async fn fetch_chains(&self) -> anyhow::Result<BTreeMap<GroupName, ChainView>>;

    /// The recorded genesis of a group.
    async fn genesis(&self, group: &GroupName) -> anyhow::Result<Genesis>;

    /// Signs with the agency's governance key and submits the transaction to a node. Does not wait for a block.
    async fn submit(&self, act: &Act) -> anyhow::Result<()>;
}

/// Lists the open changes; false if no node responds.
pub async fn show(backend: &impl VoteBackend, index: NamespaceIndex, format: Format) -> anyhow::Result<bool> {
    let all = NamespaceBallots::fetch(backend, index).await?;
    let rows: Vec<_> = all.rows().collect();
    match format {
        Format::Json => output::json(&rows)?,
        Format::Table if all.groups.is_empty() => output::line_to_stderr(&format!(
            "no node of {} answers; {}",
            all.index.namespace, all.index.remedy
        )),
        Format::Table if rows.is_empty() => output::line_to_stderr(&format!(
            "nothing is voted on in the {} groups of {}",
            all.groups.len(),
            all.index.namespace
        )),
        Format::Table => output::text(&table::table(&rows).to_string())?,
    }
    Ok(!all.groups.is_empty())
}

/// Submits a vote, waits until it is committed, and prints the result.
pub async fn cast(backend: &impl VoteBackend, index: NamespaceIndex, vote_args: &VoteArgs) -> anyhow::Result<bool> {
    let all = NamespaceBallots::fetch(backend, index).await?;
    let (ballots, open) = all.find(&vote_args.change)?;
    let agency = all.select_voter(ballots, open, vote_args)?;
    let subject = open.ballot.request.subject();
    let account = all.index.accounts.get(&agency).copied().unwrap_or_default();
    let name = all.names().subject(&subject);
    let call = if vote_args.withdraw {
        let found = ballots.view.governance.vote_of(&subject, &account);
        let found =
            found.with_context(|| format!("{agency} has no vote on {name} in group {} to take back", ballots.group))?;
        Call::Withdraw {
            subject,
            voted_in: found.at.height,
        }
    } else {
        Call::Vote {
            ballot: open.ballot.clone(),
            seen: ballots.view.now.height,
        }
    };
    let act = Act {
        group: ballots.group.clone(),
        chain: ballots.chain,
        agency: agency.clone(),
        subject: name,
        call,
    };
    output::line_to_stderr(&format!("{act}; {}", open.effect));
    backend.submit(&act).await?;
    let outcome = all.wait(backend, ballots, open, account, vote_args.withdraw).await?;
    output::text(&(outcome + "\n"))?;
    Ok(true)
}
