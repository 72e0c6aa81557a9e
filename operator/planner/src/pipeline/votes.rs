//! Plans the local agencies' votes by comparing each group's on-chain state with its manifest. Also collects the input
//! for planning leases, the on-chain permissions to restart a node.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::Approval;

use super::outcomes::Outcomes;
use crate::governance::{
    AgencyRequest, Directory, Names, VotePlan, Voter, VotingContext, cannot_vote_from_outside, is_outside, plan_votes,
    requested_entries,
};
use crate::health::report::problems::Diagnosis;
use crate::kinds::Context;
use crate::kinds::group::PlannedGroup;
use crate::name::GroupName;
use crate::restarts::{GroupChain, LeaseContext, LeaseNode, NamespaceSnapshot};
use crate::transaction::ChainTarget;

/// The maximum number of vote transactions in one plan, divided equally among the groups. Each seat votes on each entry
/// in each group, so there can be many. Later plans contain the rest.
const TRANSACTIONS_MAX: usize = 4096;

impl Outcomes {
    /// Iterates over the planned groups whose on-chain governance state has been observed, each with that state.
    pub(crate) fn chains<'a>(&'a self, ctx: &Context<'a>) -> impl Iterator<Item = (&'a PlannedGroup, GroupChain<'a>)> {
        let ctx = *ctx;
        self.groups.values().flatten().filter_map(move |group| {
            let view = self.chain_view(&ctx, &group.group.name)?;
            let chain = ChainTarget::of(&group.genesis.genesis, view);
            Some((group, GroupChain { chain, view }))
        })
    }

    pub(crate) const fn names(&self) -> Names<'_> {
        Names {
            nodes: &self.node_ids,
            accounts: &self.accounts,
        }
    }

    /// Plans the votes for each group, by comparing its observed on-chain state with `spec.agreed`.
    pub(super) fn vote_plans(
        &self,
        ctx: &Context<'_>,
        voters: &[Voter],
        diagnosis: &Diagnosis,
    ) -> BTreeMap<GroupName, VotePlan> {
        let share = TRANSACTIONS_MAX.div_ceil(self.groups.len().max(1));
        let owners = self.owners();
        let vote_plans = self.chains(ctx).map(|(group, GroupChain { chain, view })| {
            let name = &group.group.name;
            let requests = self.requests(name);
            let context = VotingContext {
                group: name,
                chain,
                entries: &group.entries,
                requests: &requests,
                voters,
                directory: Directory {
                    names: self.names(),
                    owners: &owners,
                },
                live: diagnosis.liveness(chain.group).map_or(&[], |it| &it.live),
            };
            let mut plan = plan_votes(&context, view);
            let has_seat = voters
                .iter()
                .any(|it| view.governance.seats().contains_key(&it.account));
            if has_seat && is_outside(&ctx.observed.answers.reports, chain.group) {
                let why = (!plan.differences.is_empty()).then(|| cannot_vote_from_outside(view.now.height));
                plan = VotePlan {
                    differences: Vec::from_iter(why),
                    ..VotePlan::default()
                };
            }
            // A group refuses all votes until its snapshot is loaded.
            let share = if diagnosis.is_loading(chain.group) { 0 } else { share };
            plan.transactions.truncate(share);
            plan.transactions.shrink_to_fit();
            (name.clone(), plan)
        });
        vote_plans.collect()
    }

    /// Returns the changes that external agencies have requested in a group.
    fn requests(&self, group: &GroupName) -> Vec<AgencyRequest> {
        let others = self.agencies.values().flatten();
        let asking = others.flat_map(|agency| agency.requests.iter().map(move |requests| (&agency.name, requests)));
        let asking = asking.filter(|(_, requests)| requests.group == group.as_str());
        asking
            .flat_map(|(agency, requests)| {
                let entries = requested_entries(agency, requests, &self.node_ids, &self.accounts).into_iter();
                entries.map(|entry| AgencyRequest {
                    agency: agency.clone(),
                    entry,
                })
            })
            .collect()
    }

    /// Collects the input for planning restart leases: the groups' on-chain state, the local nodes and the local
    /// agencies' accounts.
    pub(super) fn lease_context<'a>(
        &'a self,
        ctx: &Context<'a>,
        snapshot: &'a NamespaceSnapshot,
        voters: &'a [Voter],
    ) -> LeaseContext<'a> {
        let chains = self.chains(ctx);
        let own = ctx.observed.nodes.processes.iter().map(|(name, found)| {
            let own = LeaseNode {
                id: found.process.node_id,
                agency: found.process.agency.clone(),
            };
            (name.clone(), own)
        });
        LeaseContext {
            snapshot,
            chains: chains.map(|(group, chain)| (group.group.name.clone(), chain)).collect(),
            nodes: own.collect(),
            voters,
            names: self.names(),
        }
    }

    /// Lists the local agencies whose governance key is available, with their accounts and approval modes.
    pub(super) fn voters(&self, ctx: &Context<'_>) -> impl Iterator<Item = Voter> {
        let own = ctx
            .manifests
            .agencies
            .iter()
            .filter(|(_, object)| object.spec.external.is_none());
        own.filter_map(|(name, object)| {
            Some(Voter {
                agency: name.clone(),
                account: *self.accounts.get(name)?,
                follows_manifests: object.spec.approval != Some(Approval::Manual),
            })
        })
    }
}
