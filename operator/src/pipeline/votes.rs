//! Compares each chain with its manifest, and collects the facts that votes and leases are decided on.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::Approval;

use super::findings::Findings;
use crate::controller::Context;
use crate::controller::group::GroupFacts;
use crate::governance::{Agreement, Ask, Names, Opinion, Voice, agree, asked};
use crate::name::GroupName;
use crate::plan::disruption::{Ground, GroupChain, OwnNode, Scene};
use crate::transaction::Chain;

impl Findings {
    /// Every group whose chain was told of.
    pub(crate) fn chains<'a>(&'a self, ctx: &Context<'a>) -> impl Iterator<Item = (&'a GroupFacts, GroupChain<'a>)> {
        let ctx = *ctx;
        self.groups.values().flatten().filter_map(move |group| {
            let view = self.told(&ctx, &group.group.name)?;
            let chain = Chain::of(&group.genesis.genesis, view);
            Some((group, GroupChain { chain, view }))
        })
    }

    const fn names(&self) -> Names<'_> {
        Names {
            nodes: &self.node_ids,
            accounts: &self.accounts,
        }
    }

    /// Every group whose chain was told of, against what its manifest declares.
    pub(super) fn agreements(&self, ctx: &Context<'_>, voices: &[Voice]) -> BTreeMap<GroupName, Agreement> {
        let agreements = self.chains(ctx).map(|(group, GroupChain { chain, view })| {
            let name = &group.group.name;
            let asks = self.asks(name);
            let opinion = Opinion {
                group: name,
                chain,
                entries: &group.entries,
                asks: &asks,
                voices,
                names: self.names(),
            };
            (name.clone(), agree(&opinion, view))
        });
        agreements.collect()
    }

    /// The requests of other agencies in a group.
    fn asks(&self, group: &GroupName) -> Vec<Ask> {
        let others = self.agencies.values().flatten();
        let asking = others.flat_map(|agency| agency.wishes.iter().map(move |wishes| (&agency.name, wishes)));
        let asking = asking.filter(|(_, wishes)| wishes.group == group.as_str());
        asking
            .flat_map(|(agency, wishes)| {
                let entries = asked(agency, wishes, &self.node_ids, &self.accounts).into_iter();
                entries.map(|entry| Ask {
                    agency: agency.clone(),
                    entry,
                })
            })
            .collect()
    }

    /// The facts on which leases are decided.
    pub(super) fn ground<'a>(&'a self, ctx: &Context<'a>, scene: &'a Scene, voices: &'a [Voice]) -> Ground<'a> {
        let chains = self.chains(ctx);
        let own = ctx.observed.processes.iter().map(|(name, found)| {
            let own = OwnNode {
                id: found.process.node_id,
                agency: found.process.agency.clone(),
            };
            (name.clone(), own)
        });
        Ground {
            scene,
            chains: chains.map(|(group, chain)| (group.group.name.clone(), chain)).collect(),
            nodes: own.collect(),
            voices,
            names: self.names(),
        }
    }

    /// The own agencies whose governance key is here.
    pub(super) fn voices(&self, ctx: &Context<'_>) -> impl Iterator<Item = Voice> {
        let own = ctx
            .manifests
            .agencies
            .iter()
            .filter(|(_, object)| object.spec.external.is_none());
        own.filter_map(|(name, object)| {
            Some(Voice {
                agency: name.clone(),
                account: *self.accounts.get(name)?,
                follows_manifests: object.spec.approval != Some(Approval::Manual),
            })
        })
    }
}
