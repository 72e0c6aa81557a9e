//! `open-group`: chooses the terms of a private group, and declares it so that the operator offers it to the partners.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{OfferFounder, OfferTerms};
use althing_planner::exchange::offer::{self, SEALERS_MAX};
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_types::NodeId;
use anyhow::{Context, anyhow, bail, ensure};
use clap::Args;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::private_group;
use crate::founding::args::name;
use crate::founding::session::Session;
use crate::founding::view::View;

/// The numbers that a private group may get. Those below are left to the groups that people number by hand.
const NUMBERS: std::ops::RangeInclusive<i32> = 1_000..=32_767;

#[derive(Debug, Args)]
pub(super) struct OpenGroupArgs {
    /// The name of the new group
    #[arg(value_name = "NAME", value_parser = name::<GroupName>)]
    group: GroupName,
    /// The partners, named with commas
    #[arg(long, value_name = "AGENCY", value_delimiter = ',', value_parser = name::<AgencyName>,
          required_unless_present = "withdraw")]
    with: Vec<AgencyName>,
    /// Your agency [default: the only one]
    #[arg(long = "as", value_name = "AGENCY", value_parser = name::<AgencyName>)]
    agency: Option<AgencyName>,
    /// The sealers of all founders, named with commas [default: the same number of each founder's nodes]
    #[arg(long, value_name = "NODE", value_delimiter = ',', value_parser = name::<NodeName>)]
    nodes: Vec<NodeName>,
    /// If the group tolerates no fault, restart your nodes in it only in a maintenance window
    #[arg(long)]
    no_pause: bool,
    /// Take back your offer or your acceptance, and delete the group, if it has not started
    #[arg(long, conflicts_with_all = ["with", "agency", "nodes", "no_pause"])]
    withdraw: bool,
}

/// Declares the group, or finds it declared by an earlier run, and reports the offer.
pub(super) async fn open_group(session: &mut Session<'_>, args: &OpenGroupArgs) -> anyhow::Result<()> {
    let group = &args.group;
    if args.withdraw {
        return private_group::withdraw(session, group).await;
    }
    session.backend.catch_up().await?;
    let view = session.view().await?;
    view.consortium()?;
    let terms = if view.known.groups.contains_key(group) {
        earlier_terms(&view, args)?
    } else {
        ensure!(
            session.backend.genesis(group).await.is_err(),
            "you have had a group named {group}, whose genesis is still recorded; choose another name"
        );
        let mut random = [0; 4];
        getrandom::fill(&mut random).map_err(|error| anyhow!("draw a group number: {error}"))?;
        let inventory = session.backend.inventory()?;
        let run = inventory.running.iter().flat_map(|it| &it.groups).map(|(id, _)| *id);
        let used = inventory.groups.values().map(|it| it.get()).chain(run).collect();
        new_terms(&view, args, free_number(&view, &used, u32::from_be_bytes(random))?)?
    };
    let hash = private_group::genesis_hash(&view, &terms)?;
    let view = private_group::declare(session, &view, &terms, args.no_pause).await?;
    if view.may_have_started(group) {
        return private_group::report_start(session, group).await;
    }
    let id = offer::id(&terms, hash);
    let expiry = offer::expiry(&terms);
    let withdraw = session.command(&view, &format!("open-group {group} --withdraw"));
    ensure!(
        view.now < expiry,
        "the offer of {group} expired at {expiry}; withdraw it with `{withdraw}`, and open the group again"
    );
    let is_external = |name: &&str| {
        view.known
            .agencies
            .get(*name)
            .is_some_and(|it| it.spec.external.is_some())
    };
    let founders = terms.founders.iter().map(|it| it.agency.as_str());
    let partners: Vec<_> = founders.filter(is_external).collect();
    if !session.applies {
        session.next("you", format!("have {} applied", session.dir.display()));
    }
    if !partners.is_empty() {
        session.report.offer = Some(id);
        session.note(format!(
            "{group} starts when all founders have accepted it. They see the offer in `approvals` until {expiry}."
        ));
        session.next(partners.join(", "), format!("[kubectl] althing vote {id}"));
    }
    Ok(())
}

/// Returns the agencies that are to found the group: the user's own, and the partners.
fn founders<'a>(view: &'a View, args: &'a OpenGroupArgs) -> anyhow::Result<BTreeSet<&'a AgencyName>> {
    let own: Vec<_> = view.own_agencies().map(|(name, _)| name).collect();
    let opener = match (&args.agency, own.as_slice()) {
        (Some(given), _) if own.contains(&given) => given,
        (Some(given), _) => bail!("--as {given}: that is not one of your agencies"),
        (None, [only]) => only,
        (None, []) => bail!("the folder has no Agency of your own"),
        (None, _) => bail!("you run several agencies; choose the one that opens the group with --as"),
    };
    for partner in &args.with {
        ensure!(
            partner != opener,
            "--with {partner}: that is your own agency; name only your partners"
        );
        ensure!(
            view.known.agencies.contains_key(partner),
            "--with {partner}: you have no manifest of that agency; `status` lists those that you know"
        );
    }
    Ok(args.with.iter().chain([opener]).collect())
}

/// Returns the terms of the Group that an earlier run has declared. Fails if `args` ask for other ones.
pub(super) fn earlier_terms(view: &View, args: &OpenGroupArgs) -> anyhow::Result<OfferTerms> {
    let founders = founders(view, args)?;
    let nodes: BTreeSet<_> = args.nodes.iter().map(NodeName::as_str).collect();
    let is_same = |terms: &OfferTerms| {
        let agencies = terms.founders.iter().map(|it| it.agency.as_str());
        let sealers = terms.founders.iter().flat_map(|it| &it.sealers).map(String::as_str);
        agencies.eq(founders.iter().map(|it| it.as_str())) && (nodes.is_empty() || nodes == sealers.collect())
    };
    let group = &args.group;
    let terms = offer::terms_of(&view.known, group).filter(is_same);
    terms.with_context(|| {
        format!(
            "you already have a group named {group} with other terms; choose another name or, if it has not started, delete it with \
             `open-group {group} --withdraw`"
        )
    })
}

/// Returns a number from [`NUMBERS`] that neither a Group nor `used` has. It is `random`, because the partners may have
/// private groups whose numbers are not known here.
pub(super) fn free_number(view: &View, used: &BTreeSet<u32>, random: u32) -> anyhow::Result<i32> {
    let declared: BTreeSet<_> = view.known.groups.values().map(|it| it.spec.group_id).collect();
    let free = NUMBERS.filter(|it| !declared.contains(it) && !used.contains(&it.unsigned_abs()));
    let free: Vec<_> = free.collect();
    let position = usize::try_from(random)?.checked_rem(free.len());
    Ok(free[position.context("no group number is free")?])
}

/// Returns the terms of a new group with the number `group_id`.
pub(super) fn new_terms(view: &View, args: &OpenGroupArgs, group_id: i32) -> anyhow::Result<OfferTerms> {
    let founders = founders(view, args)?;
    let sealers = if args.nodes.is_empty() {
        default_sealers(view, &founders)
    } else {
        chosen_sealers(view, &founders, &args.nodes)?
    };
    let founder = |agency: &&AgencyName| {
        let sealers = sealers.get(*agency).filter(|it| !it.is_empty());
        let sealers = sealers.with_context(|| {
            format!("{agency} would have no sealer; every founder needs a Node whose key is known here, and one in --nodes if you give that")
        })?;
        Ok(OfferFounder {
            agency: agency.to_string(),
            sealers: sealers.iter().map(ToString::to_string).collect(),
        })
    };
    let terms = OfferTerms {
        group: args.group.to_string(),
        group_id,
        timestamp: Time(Timestamp::from_second(view.now.as_second())?),
        founders: founders.iter().map(founder).collect::<anyhow::Result<_>>()?,
    };
    offer::check(&terms).map_err(anyhow::Error::msg)?;
    private_group::check_not_revoked(view, &terms)?;
    Ok(terms)
}

type Sealers<'a> = BTreeMap<&'a AgencyName, BTreeSet<&'a NodeName>>;

/// Gives each founder the same number of sealers, so that none has more power than the others. Nodes that are in none of
/// the known groups may have been retired, so they are taken only from a founder that has no others.
fn default_sealers<'a>(view: &'a View, founders: &BTreeSet<&'a AgencyName>) -> Sealers<'a> {
    let ids = view.node_ids();
    let statuses = view.known.groups.values().filter_map(|it| it.status.as_ref());
    let members = statuses.flat_map(|it| it.sealers.iter().chain(&it.observers));
    let members: BTreeSet<NodeId> = members.filter_map(|it| it.parse().ok()).collect();
    let candidates = founders.iter().map(|&agency| {
        let usable = view.nodes_of(agency);
        let usable = usable.filter(|it| ids.contains_key(*it) && !view.known.nodes[*it].spec.suspend);
        let (active, idle): (Vec<_>, Vec<_>) = usable.partition(|it| members.contains(&ids[*it]));
        (agency, if active.is_empty() { idle } else { active })
    });
    let candidates: Vec<_> = candidates.collect();
    // A founder without nodes is left for the caller to name.
    let counts = candidates.iter().map(|(_, nodes)| nodes.len().max(1));
    let count = counts.fold(SEALERS_MAX / founders.len().max(1), usize::min);
    let first = |(agency, nodes): (_, Vec<_>)| (agency, nodes.into_iter().take(count).collect());
    candidates.into_iter().map(first).collect()
}

/// Sorts the Nodes of `--nodes` by founder.
fn chosen_sealers<'a>(
    view: &View,
    founders: &BTreeSet<&'a AgencyName>,
    nodes: &'a [NodeName],
) -> anyhow::Result<Sealers<'a>> {
    let mut sealers = Sealers::new();
    for node in nodes {
        let owner = view.known.agency_name_of(node.as_str());
        let owner = owner.with_context(|| format!("--nodes {node}: you have no manifest of that Node"))?;
        let founder = founders.iter().find(|it| it.as_str() == owner);
        let founder =
            founder.with_context(|| format!("--nodes {node}: it belongs to {owner}, which is not in --with"))?;
        sealers.entry(founder).or_default().insert(node);
    }
    Ok(sealers)
}
