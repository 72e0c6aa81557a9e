//! The plan of one namespace as a pipeline of values. Each step reads the complete results of earlier ones.
//!
//! | step | result |
//! | --- | --- |
//! | `accepted` | the manifests in force: a spec that does not work is replaced by the accepted one |
//! | `findings` | the outcome of every object; `membership` derives the groups of a node from it |
//! | `signing` | the public facts that are signed for other agencies |
//! | `cut_off` | the revoked identities that nodes refuse |
//! | `runs` | the files, groups and peers of each own node |
//! | `desired` | everything that should exist, and the writes that are missing |
//! | `processes` | the nodes to start, restart or stop; [`decide`] gives them their turns |
//! | `votes` | the votes of own agencies |
//! | `report` | the statuses |

mod accepted;
mod cut_off;
mod desired;
mod findings;
mod membership;
mod processes;
mod report;
mod runs;
mod signing;
mod votes;

pub use accepted::{InForce, in_force};

use jiff::Timestamp;

use self::findings::Findings;
use self::processes::Work;
use self::report::Report;
use crate::controller::Context;
use crate::controller::agency::Orders;
use crate::governance::Voice;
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
pub fn plan(in_force: &InForce<'_>, observed: &Observed, placement: &Placement, now: Timestamp) -> NamespacePlan {
    let ctx = &Context {
        manifests: &in_force.manifests,
        observed,
        placement,
        now,
    };
    let mut orders = Orders::default();
    let facts = &Findings::gather(ctx, &mut orders);
    let signed = facts.sign(ctx, &mut orders);
    let cut_offs = cut_off::cut_offs(ctx, facts);
    let runs = facts.runs(ctx, &cut_offs);
    let desired = facts.desired(ctx, &runs);
    let mut steps = desired::writes(ctx, facts, &desired, orders);
    let work = Work::of(ctx, facts, &runs, &desired.processes);
    let voices: Vec<Voice> = facts.voices(ctx).collect();
    let ground = facts.ground(ctx, &work.scene, &voices);
    let mut leases = ChainLeases::new(&ground);
    let disruptions = decide(&work.scene, work.candidates(), &mut leases, ctx.now);
    let taken = leases.finish();
    let disruptions = work.with_undeclared(disruptions);
    steps.extend(work.steps(&disruptions));
    let agreements = facts.agreements(ctx, &voices);
    let report = Report {
        agreements: &agreements,
        ctx,
        findings: facts,
        signed: &signed,
        cut_offs: &cut_offs,
        refused: &in_force.refused,
        runs: &runs,
        scene: &work.scene,
        disruptions: &disruptions,
        steps: &steps,
    };
    let statuses = report.statuses();
    NamespacePlan {
        namespace: ctx.manifests.namespace.clone(),
        desired,
        steps,
        disruptions,
        // Leases go first: what a lease act rests on is checked against the nonce that it takes.
        acts: taken
            .acts
            .into_iter()
            .chain(agreements.into_values().flat_map(|group| group.acts))
            .collect(),
        leases: taken.held,
        statuses,
    }
}
