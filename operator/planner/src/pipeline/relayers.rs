//! Plans the relayers that Groups declare. Nothing depends on a relayer, so one that cannot be planned is only stopped and
//! reported.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::GroupRelayer;

use super::outcomes::Outcomes;
use crate::health::status::{ObjectRef, Reason, abridge_list};
use crate::kinds::group::PlannedGroup;
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError, inherited};
use crate::name::{AgencyName, GroupName, NodeName};
use crate::plan::relayer::{Access, EDITIONS, Relayer, Relayers};
use crate::plan::{Identity, KeyOrder, UserSecret};

/// The result of planning each declared relayer, by its group and the chain id of the peer.
pub(crate) type PlannedRelayers = BTreeMap<GroupName, BTreeMap<u64, Outcome<Relayer>>>;

impl Outcomes {
    pub(super) fn plan_relayers(&self, ctx: &Context<'_>, orders: &mut Vec<KeyOrder>) -> PlannedRelayers {
        let mut planned = PlannedRelayers::new();
        let mut keys = vec![];
        for (name, declared) in ctx.manifests.relayers() {
            let relayer = match self.groups.get(name) {
                Some(Ok(group)) => self.plan_relayer(ctx, group, declared, &mut keys),
                _ => Err(PlanError::pending(Reason::DependencyNotReady, "its Group is not ready")),
            };
            planned
                .entry(name.clone())
                .or_default()
                .insert(declared.chain_id.unsigned_abs(), relayer);
        }
        // All relayers of an agency have the same keys.
        let by_identity: BTreeMap<_, _> = keys
            .into_iter()
            .map(|order: KeyOrder| (order.identity.clone(), order))
            .collect();
        orders.extend(by_identity.into_values());
        planned
    }

    fn plan_relayer(
        &self,
        ctx: &Context<'_>,
        group: &PlannedGroup,
        declared: &GroupRelayer,
        orders: &mut Vec<KeyOrder>,
    ) -> Outcome<Relayer> {
        let found = ctx.manifests.agencies.get_key_value(declared.agency.as_str());
        let (agency, _) = found.filter(|(_, it)| it.spec.external.is_none()).ok_or_else(|| {
            PlanError::field("agency", &declared.agency, "an Agency whose keys are in this namespace")
        })?;
        let own = self.nodes_for_relayer(ctx, agency, group)?;
        let chain_id = declared.chain_id.unsigned_abs();
        if chain_id == group.genesis.genesis.evm_chain_id {
            return Err(PlanError::field("chainId", chain_id, "the chain id of the other group"));
        }
        let peer = if let Some(name) = &declared.endpoints_secret_name {
            let key = (
                ObjectRef::Group(group.group.name.clone()),
                UserSecret::peer_endpoints(name),
            );
            if let Some(fault) = ctx.observed.credentials.secret_faults.get(&key) {
                return Err(PlanError::pending(Reason::DependencyNotReady, fault));
            }
            Access::Secret(key.1)
        } else {
            let groups = || self.groups.values().flatten();
            let peer = groups()
                .find(|it| it.genesis.genesis.evm_chain_id == chain_id)
                .ok_or_else(|| {
                    let here = groups().map(|it| format!("{} has {}", it.group.name, it.genesis.genesis.evm_chain_id));
                    let accepted = format!(
                        "a Secret with the URLs of the peer, because no ready Group here has the chain id {chain_id} ({})",
                        abridge_list(Vec::from_iter(here).iter()).join(", ")
                    );
                    PlanError::field("endpointsSecretName", "none", &accepted)
                })?;
            self.nodes_for_relayer(ctx, agency, peer)?
        };
        let [standard, sm] = EDITIONS.map(|edition| {
            let identity = Identity::relayer(agency, edition);
            key::account(ctx, &identity, Ok(edition), &KeyEvidence::default(), orders)
        });
        Ok(Relayer {
            agency: agency.clone(),
            chain_ids: [group.genesis.genesis.evm_chain_id, chain_id],
            accounts: [standard?, sm?],
            sides: [own, peer],
        })
    }

    fn nodes_for_relayer(&self, ctx: &Context<'_>, agency: &AgencyName, group: &PlannedGroup) -> Outcome<Access> {
        let name = &group.group.name;
        let object = ctx.manifests.groups.get(name);
        let takes_part = |node: &NodeName| object.is_some_and(|it| self.node_takes_part(ctx, node, name, it));
        let nodes = crate::kinds::own_nodes::of(ctx, agency, group, takes_part)?;
        Ok(Access::Nodes(
            nodes.into_iter().map(|it| (it.name.clone(), it.url)).collect(),
        ))
    }

    /// Returns the relayers that should run, which excludes those of suspended agencies.
    pub(super) fn desired_relayers(&self, ctx: &Context<'_>) -> Relayers {
        let runs = |it: &&Relayer| !inherited::suspends_agency(ctx.manifests, &it.agency);
        let of_group = |all: &BTreeMap<u64, Outcome<Relayer>>| {
            let planned = all
                .iter()
                .filter_map(|(id, it)| Some((*id, it.as_ref().ok().filter(runs)?.clone())));
            planned.collect()
        };
        self.relayers
            .iter()
            .map(|(name, all)| (name.clone(), of_group(all)))
            .collect()
    }
}
