//! `expel` and `leave`, which propose to remove an agency from each group that it is in.

use std::collections::BTreeSet;
use std::time::Duration;

use althing_governance::{Governance, Role};
use althing_planner::governance::{Decision, DecisionError, account_of, replacement};
use althing_planner::health::status::abridge_list;
use althing_planner::name::AgencyName;
use althing_types::permissions::Permission;
use althing_types::{Address, GroupId, NodeId};
use anyhow::{Context, bail, ensure};
use clap::Args;

use super::abandon;
use super::rights::SEARCH_SECONDS;
use crate::founding::session::Session;
use crate::founding::view::View;
use crate::status::{Approval, GroupState, NamespaceStatus, Review};
use crate::vote::own_agency;

#[derive(Debug, Args)]
pub(super) struct ExpelArgs {
    /// The agency to remove
    #[arg(value_name = "AGENCY")]
    agency: String,
    /// Also remove the node with this nodeID, which belongs to the agency although no manifest here says so
    #[arg(long = "node", value_name = "NODEID")]
    nodes: Vec<NodeId>,
    #[command(flatten)]
    removal: RemovalArgs,
}

#[derive(Debug, Args)]
pub(super) struct LeaveArgs {
    #[command(flatten)]
    removal: RemovalArgs,
    /// End the group on your nodes without a vote, because a partner is gone for good; its ledger is kept
    #[arg(long, requires = "group", conflicts_with_all = ["own", "search"])]
    abandon: bool,
    /// Confirm that your nodes will no longer serve the abandoned group
    #[arg(long, requires = "abandon")]
    yes: bool,
}

#[derive(Debug, Args)]
struct RemovalArgs {
    /// Only in this group, by name or number [default: every group that the agency is in]
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    /// Your agency [default: your only one, or for expel your first other one]
    #[arg(long = "as", value_name = "AGENCY")]
    own: Option<String>,
    /// How long to search each group's history for the agency's rights on contracts and tables; 0 skips the search
    #[arg(long, value_name = "SECONDS", default_value_t = SEARCH_SECONDS)]
    search: u16,
}

/// The proposals that remove an agency, and the groups for which there can be none.
#[derive(Debug, Default)]
struct Removal {
    approvals: Vec<Approval>,
    /// For each group in which the agency must stay, the reason.
    obstacles: Vec<String>,
    /// What the proposals do not remove.
    remarks: Vec<String>,
    /// The groups that the agency is to be removed from, or has been removed from already.
    groups: BTreeSet<GroupId>,
}

/// Runs `expel`.
pub(super) async fn expel(session: &mut Session<'_>, args: &ExpelArgs) -> anyhow::Result<()> {
    let (view, status) = session.view_with_status().await?;
    let index = &status.index;
    let (agency, _) = index.accounts.get_key_value(args.agency.as_str()).with_context(|| {
        let known = abridge_list(index.accounts.keys()).join(", ");
        format!(
            "no manifest here names the agency {}; the known agencies are {known}",
            args.agency
        )
    })?;
    let own = match &args.removal.own {
        Some(name) => Some(own_agency(&status, name)?),
        None => {
            let mut others = index.own.iter().filter(|it| *it != agency);
            let has_seat = |it: &&AgencyName| {
                status
                    .agencies
                    .iter()
                    .any(|all| all.name == **it && !all.seats.is_empty())
            };
            others.clone().find(has_seat).or_else(|| others.next())
        }
    };
    let own = own.filter(|it| *it != agency);
    let own = own.with_context(|| format!("{agency} is your own agency; to remove it, run `leave`"))?;
    for node in &args.nodes {
        if let Some(owner) = status.owners.of_node(node).filter(|it| *it != agency.as_str()) {
            bail!("--node {}…: that node belongs to {owner}", node.short());
        }
    }
    let decision = Decision::Expel(agency.clone());
    let nodes = args.nodes.iter().copied().collect();
    let removal = plan(&status, &decision, own, &nodes, args.removal.group.as_deref())?;
    carry_out(session, &view, &status, &decision, removal, own, args.removal.search).await?;
    session.note(format!(
        "{agency} keeps the blocks that it has received. It stays in any group that you are not in. To keep its nodes from connecting at \
         all, the registrar runs `revoke --agency {agency}`."
    ));
    Ok(())
}

/// Runs `leave`.
pub(super) async fn leave(session: &mut Session<'_>, args: &LeaveArgs) -> anyhow::Result<()> {
    if let Some(group) = args.removal.group.as_ref().filter(|_| args.abandon) {
        return Box::pin(abandon::run(session, group, args.yes)).await;
    }
    let args = &args.removal;
    let (view, status) = session.view_with_status().await?;
    let own = match (&args.own, Vec::from_iter(&status.index.own).as_slice()) {
        (Some(name), _) => own_agency(&status, name)?,
        (None, [only]) => *only,
        (None, all) => bail!(
            "say which of your agencies leaves, with --as: {}",
            abridge_list(all.iter()).join(", ")
        ),
    };
    let decision = Decision::Leave(own.clone());
    let removal = plan(&status, &decision, own, &BTreeSet::new(), args.group.as_deref())?;
    carry_out(session, &view, &status, &decision, removal, own, args.search).await?;
    session.note(
        "Keep your nodes running until the proposal has passed, because the group may need them to record the votes. Until then, \
         `vote ID --withdraw` takes it back."
            .to_owned(),
    );
    Ok(())
}

async fn carry_out(
    session: &mut Session<'_>,
    view: &View,
    status: &NamespaceStatus,
    decision: &Decision,
    removal: Removal,
    own: &AgencyName,
    search_seconds: u16,
) -> anyhow::Result<()> {
    if !removal.approvals.is_empty() {
        session.propose(view, status, removal.approvals, own).await?;
    }
    let warnings = removal.obstacles.iter().map(|it| format!("warning: {it}."));
    session.report.notes.extend(warnings.chain(removal.remarks));
    // The search comes last, so that nothing which the agency has put into the history can delay the proposals.
    let time = Duration::from_secs(search_seconds.into());
    let groups = status.groups.iter().filter(|it| removal.groups.contains(&it.id));
    for group in groups.filter(|_| !time.is_zero()) {
        session.report_remaining(status, group, decision, time).await;
    }
    Ok(())
}

/// Computes the proposal for each of the namespace's groups that the decision's agency is in, or only for `wanted`. `own`
/// is the proposing agency. Fails if there is no group in which a proposal can pass.
fn plan(
    status: &NamespaceStatus,
    decision: &Decision,
    own: &AgencyName,
    nodes: &BTreeSet<NodeId>,
    wanted: Option<&str>,
) -> anyhow::Result<Removal> {
    let agency = decision.agency();
    let named = status.groups.iter().filter_map(|it| Some((it.name.as_ref()?, &it.id)));
    let wanted = wanted.map(|it| crate::group_arg::find(it, named)).transpose()?;
    let is_wanted = |group: &&GroupState| wanted.is_none_or(|(_, id)| *id == group.id);
    let mut removal = Removal::default();
    for group in status.groups.iter().filter(is_wanted) {
        let label = group.label();
        let Some(review) = Review::of(status, group) else {
            if group.declared {
                let program = status.platform.program();
                let why = format!(
                    "{label} was left out, because none of your nodes reports its state; `{program} doctor` says why"
                );
                removal.obstacles.push(why);
            }
            continue;
        };
        let state = review.state();
        let account = replacement::acting_account(state, status.directory(), agency);
        let account = account.ok_or_else(|| DecisionError::UnknownAgency(agency.clone()))?;
        let proposal = match decision.proposal(state, status.directory(), nodes) {
            // Repeating the command repeats the search for what remains.
            Err(DecisionError::NothingToChange) if state.frozen().contains(&account) => {
                removal
                    .remarks
                    .push(format!("The removal of {agency} from {label} has already passed."));
                removal.groups.insert(group.id);
                continue;
            }
            Err(DecisionError::NothingToChange) => continue,
            proposal => proposal.with_context(|| format!("no proposal can be made in {label}"))?,
        };
        let approval = review.proposal(proposal);
        let way_out = abandon::advice(status, group).map(|it| format!(". {it}"));
        let cannot_vote = (way_out.is_some() && group.lacks_quorum()).then(|| {
            "too few of its sealers are live to record a vote; bring them back, or recover the group (docs/guides/quorum-recovery.md)"
                .to_owned()
        });
        match obstacle(state, &approval, decision, account, own).or(cannot_vote) {
            Some(why) => {
                let way_out = way_out.unwrap_or_default();
                removal
                    .obstacles
                    .push(format!("{agency} stays in {label}: {why}{way_out}"));
            }
            None => {
                removal.remarks.extend(remarks(status, &approval, state, agency));
                removal.approvals.push(approval);
                removal.groups.insert(group.id);
            }
        }
    }
    if removal.approvals.is_empty() {
        ensure!(
            removal.obstacles.is_empty(),
            "nothing was changed. {}",
            removal.obstacles.join(". ")
        );
    }
    if removal.groups.is_empty() {
        bail!(
            "{agency} has no node, seat or permission in {}",
            wanted.map_or("any of your groups", |(name, _)| name.as_str())
        );
    }
    Ok(removal)
}

/// Returns why `own` cannot get the removal of the agency with `account` passed, if there is a reason.
fn obstacle(
    state: &Governance,
    approval: &Approval,
    decision: &Decision,
    account: Address,
    own: &AgencyName,
) -> Option<String> {
    if let Decision::Expel(agency) = decision {
        if state.is_indispensable(&account) {
            let others = state.seats().keys().filter(|it| **it != account);
            let weight = state.weight_of(&others.copied().collect());
            return Some(format!(
                "a proposal needs {} votes there, and the other members have only {weight}, so it cannot pass without {agency}. Ask {agency} \
                 to run `leave`, or move to a new group without it (docs/guides/import-state.md)",
                state.required_weight()
            ));
        }
        if !approval
            .may_vote
            .iter()
            .chain(&approval.may_withdraw)
            .any(|it| it == own)
        {
            return Some(format!(
                "{own} has no seat there, so one of the members must run `expel`"
            ));
        }
    }
    approval.refusal.clone()
}

/// Describes the members and the permission entries that stay in the group and might belong to `agency`.
fn remarks(status: &NamespaceStatus, approval: &Approval, state: &Governance, agency: &AgencyName) -> Vec<String> {
    let group = &approval.group;
    let names = status.index.names();
    let after = state.after(approval.proposal.iter().flat_map(|it| it.requests()));
    let mut remarks = vec![];
    let members = after.members().iter().filter(|(_, role)| **role != Role::Free);
    for (node, _) in members.filter(|(node, _)| status.owners.of_node(node).is_none()) {
        remarks.push(format!(
            "warning: no manifest here names the owner of node {node}, which stays in {group}. If it belongs to {agency}, run `expel` with \
             --node and this nodeID."
        ));
    }
    for permission in Permission::ALL {
        let grantees = after.permissions().get(permission);
        let unowned = grantees.entries().iter();
        let unowned: Vec<_> = unowned
            .filter(|it| account_of(it).is_some_and(|it| names.agency_name(it).is_none()))
            .collect();
        if grantees.is_open() && permission != Permission::Read {
            remarks.push(format!(
                "In {group}, everybody may {permission}, so any other account of {agency} still may."
            ));
        } else if !unowned.is_empty() {
            remarks.push(format!(
                "In {group}, the permission {permission} keeps {}. Remove any that belongs to {agency} (docs/guides/access-control.md).",
                abridge_list(unowned.iter()).join(", ")
            ));
        }
    }
    remarks
}
