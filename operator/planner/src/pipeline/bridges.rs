//! Plans all Bridges of a namespace and lists their agents. Bridges are planned last and nothing refers to them, so an
//! invalid one affects no other object.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{Bridge, BridgeSpec};

use super::outcomes::Outcomes;
use crate::governance::tolerance::Shares;
use crate::health::status::ObjectRef;
use crate::kinds::bridge::{self, BridgeDependencies, PlannedBridge, recorded_agents};
use crate::kinds::{Context, Outcome, PlanError, inherited};
use crate::name::{AgentName, BridgeName, GroupName, NodeName};
use crate::plan::KeyOrder;
use crate::plan::agent::{AGENTS_MAX, Agents};

impl Outcomes {
    pub(super) fn plan_bridges(
        &self,
        ctx: &Context<'_>,
        orders: &mut Vec<KeyOrder>,
    ) -> BTreeMap<BridgeName, Outcome<PlannedBridge>> {
        let takes_part = |node: &NodeName, name: &GroupName| {
            let group = ctx.manifests.groups.get(name);
            group.is_some_and(|group| self.node_takes_part(ctx, node, name, group))
        };
        let owners = self.owners();
        let mut available = AGENTS_MAX;
        let mut plan = |name: &BridgeName, object: &Bridge| {
            check_contracts_stay(ctx, name, object)?;
            let tolerance = |group: &GroupName| {
                let current = self
                    .chain_view(ctx, group)
                    .map(|it| Shares::of_chain(&it.governance, &owners).tolerance());
                let recorded = || ctx.status_details(&ObjectRef::Group(group.clone()))?.tolerance.clone();
                let initial = || {
                    // A group that has a bridge's contracts may have changed since its genesis. The agents check its
                    // sealers too.
                    if object.spec.contracts.is_some() {
                        return None;
                    }
                    let genesis = &ctx.manifests.groups.get(group)?.spec.genesis;
                    Some(Shares::of_genesis(genesis, ctx.manifests).tolerance())
                };
                current.or_else(recorded).or_else(initial)
            };
            let known = BridgeDependencies {
                groups: &self.groups,
                takes_part: &takes_part,
                tolerance: &tolerance,
                owners: &owners,
            };
            let mut keys = vec![];
            let planned = bridge::plan(ctx, bridge::validate(name, object)?, &known, &mut keys)?;
            available = available.checked_sub(planned.own.len()).ok_or_else(|| {
                let accepted = format!("at most {AGENTS_MAX} in all Bridges of a namespace together");
                PlanError::field(
                    "spec.signers",
                    format!("{} local signers", planned.own.len()),
                    &accepted,
                )
            })?;
            orders.extend(keys);
            Ok(planned)
        };
        // Accepted Bridges come first, so that a new one cannot use up their share of the agent limit.
        let mut bridges: Vec<_> = ctx.manifests.bridges.iter().collect();
        bridges.sort_by_cached_key(|(name, _)| {
            !ctx.observed
                .records
                .accepted
                .contains_key(&ObjectRef::Bridge((*name).clone()))
        });
        bridges
            .into_iter()
            .map(|(name, object)| (name.clone(), plan(name, object)))
            .collect()
    }

    /// Returns the bridge agents that should run, excluding those of suspended agencies and undeployed
    /// bridges.
    pub(super) fn agents(&self, ctx: &Context<'_>) -> Agents {
        let mut agents = Agents::new();
        for (name, outcome) in &self.bridges {
            match outcome {
                Ok(planned) if planned.bridge.contracts.is_none() => {}
                Ok(planned) => agents.extend(
                    (planned.own.iter())
                        .map(|(agency, agent)| (AgentName::new(name.clone(), agency.clone()), agent.clone().ok())),
                ),
                // The Bridge cannot be planned, so its agents keep running unchanged. The spec is consulted too,
                // because a restored namespace has no status yet.
                Err(_) => {
                    let details = ctx.status_details(&ObjectRef::Bridge(name.clone()));
                    let recorded = recorded_agents(name, details.map_or(&[], |it| &it.signers)).map(|(agent, _)| agent);
                    agents.extend(recorded.chain(ctx.manifests.agents_of(name)).map(|agent| (agent, None)));
                }
            }
        }
        agents.retain(|agent, _| !inherited::suspends_agency(ctx.manifests, agent.agency()));
        agents
    }
}

/// Fails if `spec.contracts` was removed from a Bridge that does not set `spec.allowDelete`. A Git
/// revert can easily remove the field, and that stops the agents just as a deletion does.
fn check_contracts_stay(ctx: &Context<'_>, name: &BridgeName, object: &Bridge) -> Outcome<()> {
    if object.spec.contracts.is_some() || object.spec.allow_delete {
        return Ok(());
    }
    let before = ctx.observed.records.accepted.get(&ObjectRef::Bridge(name.clone()));
    let before = before.and_then(|text| serde_json::from_str::<BridgeSpec>(text).ok());
    let Some(contracts) = before.and_then(|spec| spec.contracts) else {
        return Ok(());
    };
    let accepted = format!(
        "the deployed contracts (foreign: {}, home: {}), because tokens could be stuck in them if no agent serves them. To abandon these \
         contracts, set spec.allowDelete to true",
        contracts.foreign, contracts.home
    );
    Err(PlanError::field("spec.contracts", "none", &accepted))
}
