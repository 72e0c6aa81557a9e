//! Computes the plan of one namespace in stages. Each stage reads the complete results of the earlier ones.
//!
//! 1. `accepted` determines the effective manifests. It applies newer gossiped data, and replaces invalid edits by the
//!    last accepted specs.
//! 2. `outcomes` validates and plans each object, with the rules in `kinds`. `conflicts`, `peer_limits` and
//!    `genesis_size` then stall objects whose settings conflict or exceed a limit, and `membership` derives each node's
//!    groups.
//! 3. `bridges` plans the bridges and their agents, and `relayers` the relayers of links.
//! 4. `exchange::bundle_gossip` verifies the bundles received from peers, and selects those to store.
//! 5. `checkpoints` chooses the block of each group that each local agency trusts.
//! 6. `exchange::signing` plans the signatures over the public data for other agencies.
//! 7. `revocations` determines which revoked identities the nodes refuse, and `revocation_cost` what forcing that costs.
//! 8. `runtimes` computes the files, groups and peers of each local node, with the CA keys from `agency_keys`.
//! 9. `desired` assembles the desired state, and the writes that lead to it. `access` adds the access policy of
//!    nodes that could not be planned.
//! 10. `processes` finds the nodes to start, restart, suspend or stop, and [`decide`] selects those that may be
//!     disrupted now.
//! 11. `votes` plans the votes of local agencies.
//! 12. `health::report` builds the statuses.

pub(crate) mod accepted;
mod access;
mod agency_keys;
mod bridges;
pub(crate) mod checkpoints;
mod conflicts;
mod desired;
mod genesis_size;
mod membership;
pub(crate) mod outcomes;
mod peer_limits;
mod processes;
pub(crate) mod relayers;
mod revocation_cost;
pub(crate) mod revocations;
pub(crate) mod runtimes;
mod votes;

pub use accepted::{EffectiveManifests, in_force};

use jiff::Timestamp;

use self::outcomes::Outcomes;
use self::processes::ProcessPlan;
use crate::exchange::bundle_gossip::received;
use crate::governance::Voter;
use crate::health::report::{self, StatusContext};
use crate::kinds::Context;
use crate::kinds::agency::Orders;
use crate::manifest::NamespaceManifests;
use crate::plan::{NamespacePlan, Observed, Placement};
use crate::restarts::{ChainLeases, decide};

/// Computes the plan for one namespace from its manifests and observed state, without any I/O. Repeatedly applying the
/// steps and planning again leads to a plan without steps.
pub fn plan_namespace(
    manifests: &NamespaceManifests,
    observed: &Observed,
    placement: &Placement,
    now: Timestamp,
) -> NamespacePlan {
    plan(&in_force(manifests, observed, placement, now), observed, placement, now)
}

/// Computes the plan for manifests that `in_force` has already resolved. [`plan_namespace`] combines both calls, for
/// callers whose observations do not depend on the effective manifests.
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
    let mut arrivals = received::admit(ctx, outcomes);
    let checkpoints = outcomes.checkpoints(ctx);
    let signed = outcomes.sign(ctx, &checkpoints, &arrivals.echoes, &mut orders);
    arrivals.keep_own(outcomes, &signed.bundles, &signed.group_bundles);
    let revocations = revocations::by_consortium(ctx, outcomes);
    let runtimes = outcomes.runtimes(ctx, &revocations, &checkpoints);
    let mut desired = outcomes.desired(ctx, &runtimes);
    let held_files = revocations::for_held_nodes(ctx, &revocations, &desired);
    desired.files.extend(held_files);
    let client_files = outcomes.client_files_of_held_nodes(ctx, &desired);
    desired.files.extend(client_files);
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
    let diagnosis = report::problems::Diagnosis::of(ctx, outcomes, &process_plan.snapshot);
    let vote_plans = outcomes.vote_plans(ctx, &voters, &diagnosis);
    let report = StatusContext {
        vote_plans: &vote_plans,
        ctx,
        outcomes,
        signed: &signed,
        checkpoints: &checkpoints,
        revocations: &revocations,
        refused: &in_force.refused,
        overlaid: &in_force.overlaid,
        runtimes: &runtimes,
        snapshot: &process_plan.snapshot,
        diagnosis: &diagnosis,
        disruptions: &disruptions,
        steps: &steps,
        suspended: &desired.suspended,
    };
    let mut statuses = report.statuses();
    for status in &mut statuses {
        report::bundle_gossip::describe(ctx, outcomes, &in_force.overlaid, &arrivals, &signed, status);
    }
    desired.bundles = arrivals.records;
    NamespacePlan {
        namespace: ctx.manifests.namespace.clone(),
        desired,
        steps,
        disruptions,
        // Lease transactions come before votes.
        transactions: lease_plan
            .transactions
            .into_iter()
            .chain(vote_plans.into_values().flat_map(|group| group.transactions))
            .collect(),
        leases: lease_plan.held,
        statuses,
    }
}
