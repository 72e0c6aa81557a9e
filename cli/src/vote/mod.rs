//! `approvals` and `vote`: what is asked, by whom, what it would do; and a person's answer, which goes to the chain.
//!
//! The same on this machine and of a cluster: a [`Place`] says what chains hold and brings the vote.

mod local;
mod scene;
mod table;

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Agreed;
use althing_operator::governance::{Act, AgencyRequest, Call, ChainView};
use althing_operator::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_types::{Address, Genesis, NodeId};
use anyhow::Context;
use clap::Args;

pub(crate) use local::{Here, Look, Vote, approvals, known, vote};

use crate::output::{self, Format};
use scene::Scene;

/// Arguments of `vote`.
#[derive(Debug, Args)]
pub struct Decision {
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
pub struct Known {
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

/// Where chains are asked and votes are brought.
#[allow(async_fn_in_trait, reason = "a program runs its one command on one thread")]
pub trait Place {
    /// Reads each group's chain state from the namespace's node with the highest block. Omits groups for which no node responds.
    async fn hear(&self) -> anyhow::Result<BTreeMap<GroupName, ChainView>>;

    /// The recorded genesis of a group.
    async fn genesis(&self, group: &GroupName) -> anyhow::Result<Genesis>;

    /// Signs with the governance key of its agency and brings it to a node. It is done when the chain shows it.
    async fn bring(&self, act: &Act) -> anyhow::Result<()>;
}

/// Shows what can be voted on; false when no node answers.
pub async fn show(place: &impl Place, known: Known, format: Format) -> anyhow::Result<bool> {
    let scene = Scene::look(place, known).await?;
    let rows: Vec<_> = scene.rows().collect();
    match format {
        Format::Json => output::json(&rows)?,
        Format::Table if scene.groups.is_empty() => output::line_to_stderr(&format!(
            "no node of {} answers; {}",
            scene.known.namespace, scene.known.remedy
        )),
        Format::Table if rows.is_empty() => output::line_to_stderr(&format!(
            "nothing is voted on in the {} groups of {}",
            scene.groups.len(),
            scene.known.namespace
        )),
        Format::Table => output::text(&table::table(&rows).to_string())?,
    }
    Ok(!scene.groups.is_empty())
}

/// Brings a vote to the chain and says what came of it.
pub async fn cast(place: &impl Place, known: Known, decision: &Decision) -> anyhow::Result<bool> {
    let scene = Scene::look(place, known).await?;
    let (ballots, open) = scene.find(&decision.change)?;
    let agency = scene.voice(ballots, open, decision)?;
    let subject = open.ballot.request.subject();
    let account = scene.known.accounts.get(&agency).copied().unwrap_or_default();
    let name = scene.names().subject(&subject);
    let call = match decision.withdraw {
        true => {
            let found = ballots.view.governance.vote_of(&subject, &account);
            let found = found
                .with_context(|| format!("{agency} has no vote on {name} in group {} to take back", ballots.group))?;
            Call::Withdraw {
                subject,
                voted_in: found.at.height,
            }
        }
        false => Call::Vote {
            ballot: open.ballot.clone(),
            seen: ballots.view.now.height,
        },
    };
    let act = Act {
        group: ballots.group.clone(),
        chain: ballots.chain,
        agency: agency.clone(),
        subject: name,
        call,
    };
    output::line_to_stderr(&format!("{act}; {}", open.effect));
    place.bring(&act).await?;
    let told = scene.wait(place, ballots, open, account, decision.withdraw).await?;
    output::text(&(told + "\n"))?;
    Ok(true)
}
