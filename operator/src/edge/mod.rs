//! A synchronous round of reconciliation, and the traits through which it reads and changes the outside world.
//!
//! An *edge* is the code that observes the current state, applies the steps of a plan and writes statuses. Planning itself is pure.
//!
//! ```text
//!          ┌──────────────── one round ────────────────┐
//! Place, Observe ─▶ plan_namespace (pure) ─▶ Apply ─▶ WriteStatus
//!          └────────── until no step is left ──────────┘
//! ```
//!
//! The package `althing-local-edge` implements these traits with folders and processes, and this crate's tests implement them in
//! memory. The package `althing-kubernetes` does not implement them: its asynchronous driver calls the planner directly.
//!
//! [`entropy`] provides the system's randomness to both edges. Planning never uses it.

pub mod entropy;

use std::borrow::Cow;
use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::manifest::{Manifests, NamespaceManifests};
use crate::name::{AgencyName, Namespace};
use crate::pipeline;
use crate::plan::{NamespacePlan, Observed, Placement, Step};
use crate::status::{ObjectRef, ObjectStatus};

/// Reads the current state of a namespace without changing it.
pub trait Observe {
    /// Why observing failed.
    type Error: std::error::Error + Send + Sync + 'static;

    /// The public facts of one namespace: every identity, genesis, file, data folder, process and status it holds, whether or
    /// not a manifest still names it.
    fn observe(&mut self, namespace: &Namespace) -> Result<Observed, Self::Error>;
}

/// Chooses where nodes listen and how they find each other.
pub trait Place: Observe {
    /// The endpoints of the own nodes of one namespace. All manifests are given because the namespaces of one machine share
    /// its ports. Assigned endpoints are kept: an endpoint only moves when its manifest asks for it.
    fn place(&mut self, all: &Manifests, namespace: &Namespace) -> Result<Placement, Self::Error>;
}

/// Carries out the steps of a plan.
pub trait Apply: Observe {
    /// Carries one step out completely or leaves everything as it was. Doing a step twice is harmless.
    fn apply(&mut self, namespace: &Namespace, step: &Step, now: Timestamp) -> Result<(), Self::Error>;

    /// Takes over the keys that Secrets among the manifests bring, where the edge has to do that itself.
    fn take_keys(&mut self, _all: &Manifests, _manifests: &NamespaceManifests) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Writes the files of the Secrets that nodes name. A plan holds only their names.
    fn write_secrets(&mut self, _all: &Manifests, _plan: &NamespacePlan) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Starts, restarts and stops the agents of bridges, where the edge has to do that itself. One that cannot start is no error: the
    /// next observation names the cause.
    fn run_agents(&mut self, _all: &Manifests, _plan: &NamespacePlan) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Keeps the specs that work, for [`Observed::accepted`].
    fn keep_accepted(&mut self, namespace: &Namespace, specs: &BTreeMap<ObjectRef, String>) -> Result<(), Self::Error>;

    /// Keeps the records of gossiped bundles, for [`Observed::bundles`]. They are in force from the next round on.
    fn keep_bundles(&mut self, namespace: &Namespace, records: BTreeMap<AgencyName, String>)
    -> Result<(), Self::Error>;
}

/// Publishes the statuses of a plan.
pub trait WriteStatus: Observe {
    /// Writes the statuses that differ from the ones written last.
    fn write_statuses(&mut self, namespace: &Namespace, statuses: &[ObjectStatus]) -> Result<(), Self::Error>;
}

/// Everything that [`round`] needs from an edge.
pub trait Edge: Place + Apply + WriteStatus {}

impl<E: Place + Apply + WriteStatus> Edge for E {}

/// Plan one namespace once: place, observe, plan. Nothing is changed.
pub fn plan_once<E: Place>(
    edge: &mut E,
    all: &Manifests,
    manifests: &NamespaceManifests,
    now: Timestamp,
) -> Result<NamespacePlan, E::Error> {
    let mut placement = edge.place(all, &manifests.namespace)?;
    let observed = edge.observe(&manifests.namespace)?;
    let in_force = pipeline::in_force(manifests, &observed, &placement, now);
    // The ports and the address in a refused spec must not move its node.
    if let Cow::Owned(restored) = &in_force.manifests {
        let mut all = all.clone();
        all.namespaces.insert(restored.namespace.clone(), restored.clone());
        placement = edge.place(&all, &restored.namespace)?;
    }
    Ok(pipeline::plan(&in_force, &observed, &placement, now))
}

/// One round: plan, apply every step in order, write the statuses. The caller repeats rounds until [`NamespacePlan::is_at_rest`]; `on_step`
/// is called before each step.
pub fn round<E: Edge>(
    edge: &mut E,
    all: &Manifests,
    manifests: &NamespaceManifests,
    now: Timestamp,
    mut on_step: impl FnMut(&Step),
) -> Result<NamespacePlan, E::Error> {
    edge.take_keys(all, manifests)?;
    let plan = plan_once(edge, all, manifests, now)?;
    // First, because a step that fails leaves the files of these specs behind.
    edge.keep_accepted(&plan.namespace, &plan.desired.accepted)?;
    let records = plan
        .desired
        .bundles
        .iter()
        .map(|(agency, it)| (agency.clone(), it.to_text()));
    edge.keep_bundles(&plan.namespace, records.collect())?;
    edge.write_secrets(all, &plan)?;
    for step in &plan.steps {
        on_step(step);
        edge.apply(&plan.namespace, step, now)?;
    }
    // Last, so that their nodes listen already.
    if plan.is_at_rest() {
        edge.run_agents(all, &plan)?;
    }
    edge.write_statuses(&plan.namespace, &plan.statuses)?;
    Ok(plan)
}
