//! The plan of one namespace as a pipeline of values. Each step reads the complete results of earlier ones.
//!
//! | step | result |
//! | --- | --- |
//! | `accepted` | the manifests in force: a spec that does not work is replaced by the accepted one, and facts of partners by newer ones from `bundle_gossip` |
//! | `outcomes` | the outcome of every object; `membership` derives the groups of a node from it, and `conflicts` and `peer_limits` hold those whose settings cannot work together, `genesis_size` a new Group whose accounts do not fit |
//! | `bridges` | the last of those outcomes, and the agents that may run |
//! | `bundle_gossip` | the bundles from peers that are stored |
//! | `checkpoints` | the block of each group that each own agency trusts |
//! | `signing` | the public facts that are signed for other agencies |
//! | `revocations` | the revoked identities that nodes refuse |
//! | `runtimes` | the files, groups and peers of each own node |
//! | `desired` | everything that should exist, and the writes that are missing |
//! | `processes` | the nodes to start, restart, suspend or stop; [`decide`] gives them their turns |
//! | `votes` | the votes of own agencies |
//! | `report` | the statuses |

mod accepted;
mod bridges;
mod bundle_gossip;
mod checkpoints;
mod conflicts;
mod desired;
mod genesis_size;
mod membership;
mod outcomes;
mod peer_limits;
mod processes;
mod report;
mod revocations;
mod runtimes;
mod signing;
mod votes;

pub use accepted::{EffectiveManifests, in_force};

use jiff::Timestamp;

use self::outcomes::Outcomes;
use self::processes::ProcessPlan;
use self::report::StatusContext;
use crate::controller::Context;
use crate::controller::agency::Orders;
use crate::governance::Voter;
use crate::manifest::NamespaceManifests;
use crate::plan::disruption::{ChainLeases, decide};
use crate::plan::{NamespacePlan, Observed, Placement};

/// Plans one namespace: a pure function. Planning again after the steps were applied gives a plan without steps.
pub fn plan_namespace(
    manifests: &NamespaceManifests,
    observed: &Observed,
    placement: &Placement,
    now: Timestamp,
) -> NamespacePlan {
    plan(&in_force(manifests, observed, placement, now), observed, placement, now)
}

/// Plans what the manifests in force ask for. [`plan_namespace`] is all of it, for an edge whose observations do not depend on manifests.
pub fn plan(
    in_force: &EffectiveManifests<'_>,
    observed: &Observed,
    placement: &Placement,
    now: Timestamp,
) -> NamespacePlan {
    let ctx = &Context {
        manifests: &in_force.manifests,
        observed,
        placement,
        now,
    };
    let mut orders = Orders::default();
    let outcomes = &Outcomes::evaluate(ctx, &mut orders);
    let mut arrivals = bundle_gossip::admit(ctx, outcomes);
    let checkpoints = outcomes.checkpoints(ctx);
    let signed = outcomes.sign(ctx, &checkpoints, &arrivals.echoes, &mut orders);
    arrivals.keep_own(outcomes, &signed.bundles);
    let revocations = revocations::by_consortium(ctx, outcomes);
    let runtimes = outcomes.runtimes(ctx, &revocations, &checkpoints);
    let mut desired = outcomes.desired(ctx, &runtimes);
    let mut steps = desired::writes(ctx, outcomes, &desired, orders);
    let process_plan = ProcessPlan::of(ctx, outcomes, &runtimes, &desired.processes);
    let voters: Vec<Voter> = outcomes.voters(ctx).collect();
    let context = outcomes.lease_context(ctx, &process_plan.snapshot, &voters);
    let mut leases = ChainLeases::new(&context);
    let disruptions = decide(&process_plan.snapshot, process_plan.candidates(), &mut leases, ctx.now);
    // Only after `decide` is it known which leases no candidate needs.
    let lease_plan = leases.finish();
    let disruptions = process_plan.with_undeclared(disruptions);
    steps.extend(process_plan.steps(&disruptions));
    desired.suspended = process_plan.suspended(&steps);
    let vote_plans = outcomes.vote_plans(ctx, &voters);
    let report = StatusContext {
        vote_plans: &vote_plans,
        ctx,
        outcomes,
        signed: &signed,
        checkpoints: &checkpoints,
        revocations: &revocations,
        refused: &in_force.refused,
        runtimes: &runtimes,
        snapshot: &process_plan.snapshot,
        disruptions: &disruptions,
        steps: &steps,
        suspended: &desired.suspended,
    };
    let mut statuses = report.statuses();
    for status in &mut statuses {
        report::bundle_gossip::describe(ctx, &in_force.overlaid, &arrivals, &signed, status);
    }
    desired.bundles = arrivals.records;
    NamespacePlan {
        namespace: ctx.manifests.namespace.clone(),
        desired,
        steps,
        disruptions,
        // Leases go first: what a lease act rests on is checked against the nonce that it takes.
        acts: lease_plan
            .acts
            .into_iter()
            .chain(vote_plans.into_values().flat_map(|group| group.acts))
            .collect(),
        leases: lease_plan.held,
        statuses,
    }
}
