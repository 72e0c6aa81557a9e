//! A synchronous round of reconciliation, and the traits through which it reads and changes the outside world.
//!
//! An *edge* is the code that observes the current state, applies the steps of a plan and writes statuses. Planning itself is pure.
//!
//! ```text
//!          ┌──────────────── one round ────────────────┐
//! PlaceNodes, Observe ─▶ plan_namespace (pure) ─▶ Apply ─▶ WriteStatus
//!          └────────── until no step is left ──────────┘
//! ```
//!
//! The package `althing-local-edge` implements these traits with folders and processes, and this crate's tests implement them in
//! memory. The package `althing-operator` does not implement them: its asynchronous driver calls the planner directly.
//!
//! [`entropy`] provides the system's randomness to both edges. Planning never uses it.

pub mod entropy;

use std::borrow::Cow;
use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::health::status::{ObjectRef, ObjectStatus};
use crate::manifest::{Manifests, NamespaceManifests};
use crate::name::{AgencyName, Namespace};
use crate::pipeline;
use crate::plan::{NamespacePlan, Observed, Placement, Step};

/// Reads the current state of a namespace without changing it.
pub trait Observe {
    /// The error type for reading or changing the state of a namespace.
    type Error: std::error::Error + Send + Sync + 'static;

    /// Reads the public state of a namespace: every identity, genesis, file, data folder, process and status, whether
    /// or not a manifest still names it.
    fn observe(&mut self, namespace: &Namespace) -> Result<Observed, Self::Error>;
}

/// Chooses where nodes listen and how they find each other.
pub trait PlaceNodes: Observe {
    /// Assigns addresses and ports to the local nodes of a namespace. An assignment changes only if the node's manifest
    /// asks for it. `all` has the manifests of every namespace, because those on one machine share its ports.
    fn place(&mut self, all: &Manifests, namespace: &Namespace) -> Result<Placement, Self::Error>;
}

/// Carries out the steps of a plan.
pub trait Apply: Observe {
    /// Applies one step of a plan, either completely or not at all. Applying a step twice is harmless.
    fn apply(&mut self, namespace: &Namespace, step: &Step, now: Timestamp) -> Result<(), Self::Error>;

    /// Returns false for a step that the round must leave out of its plan. By default, all steps are wanted.
    fn is_wanted(&self, _step: &Step) -> bool {
        true
    }

    /// Imports the private keys from the Secrets that accompany the manifests. The default implementation does nothing.
    fn take_keys(&mut self, _all: &Manifests, _manifests: &NamespaceManifests) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Writes the files of the Secrets that nodes name. A plan holds only their names.
    fn write_secrets(&mut self, _all: &Manifests, _plan: &NamespacePlan) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Starts, restarts and stops the signers of HSMs to match the plan. Returns whether that has changed a key's file,
    /// which makes the plan out of date. The default implementation does nothing.
    fn run_signers(&mut self, _all: &Manifests, _plan: &NamespacePlan) -> Result<bool, Self::Error> {
        Ok(false)
    }

    /// Starts, restarts and stops bridge agents to match the plan. An agent that fails to start is not an
    /// error here, because the next observation reports the cause. The default implementation does nothing.
    fn run_agents(&mut self, _all: &Manifests, _plan: &NamespacePlan) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Fails if the plan's nodes are running elsewhere. The default implementation accepts every plan.
    fn check_starts(&mut self, _all: &Manifests, _plan: &NamespacePlan) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Takes the next action for the key backups, and adds their state to the plan's statuses. The default implementation
    /// does nothing.
    fn back_up_keys(&mut self, _all: &Manifests, _plan: &mut NamespacePlan, _now: Timestamp) {}

    /// Stores each object's last accepted spec, to be read back as [`PlanRecords::accepted`](crate::plan::PlanRecords::accepted).
    fn keep_accepted(&mut self, namespace: &Namespace, specs: &BTreeMap<ObjectRef, String>) -> Result<(), Self::Error>;

    /// Stores the plan's records of client keys and revocations, to be read back as [`PlanRecords::access`](crate::plan::PlanRecords::access). The record of an
    /// agency that the plan lacks must stay, because its manifest may return. Returns whether a record has changed.
    fn keep_access(&mut self, plan: &NamespacePlan) -> Result<bool, Self::Error>;

    /// Stores each agency's gossiped bundle of public data, to be read back as [`PlanRecords::bundles`](crate::plan::PlanRecords::bundles). The bundles take
    /// effect in the next round.
    fn keep_bundles(&mut self, namespace: &Namespace, records: BTreeMap<AgencyName, String>)
    -> Result<(), Self::Error>;
}

/// Publishes the statuses of a plan.
pub trait WriteStatus: Observe {
    /// Writes the statuses that differ from the ones written last.
    fn write_statuses(&mut self, namespace: &Namespace, statuses: &[ObjectStatus]) -> Result<(), Self::Error>;
}

/// All the I/O that a [`round`] of reconciliation needs: assigning addresses, observing, applying steps and writing
/// statuses.
pub trait Edge: PlaceNodes + Apply + WriteStatus {}

impl<E: PlaceNodes + Apply + WriteStatus> Edge for E {}

/// Assigns the nodes' addresses, observes a namespace and returns its plan, without applying it. Fails if the
/// operator's I/O layer does.
pub fn plan_once<E: PlaceNodes>(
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

/// Reconciles a namespace once: computes a plan, applies its steps in order and writes the statuses. `on_step` is
/// called before each step. Stops at the edge's first error.
///
/// The caller repeats this until [`NamespacePlan::is_at_rest`] is true of the returned plan.
pub fn round<E: Edge>(
    edge: &mut E,
    all: &Manifests,
    manifests: &NamespaceManifests,
    now: Timestamp,
    mut on_step: impl FnMut(&Step),
) -> Result<NamespacePlan, E::Error> {
    edge.take_keys(all, manifests)?;
    let mut plan = plan_once(edge, all, manifests, now)?;
    // A lock-out replaces keys only once they are recorded as revoked.
    if edge.keep_access(&plan)? {
        plan = plan_once(edge, all, manifests, now)?;
    }
    // Signers start first, because steps and nodes need them.
    if edge.run_signers(all, &plan)? {
        plan = plan_once(edge, all, manifests, now)?;
    }
    plan.steps.retain(|step| edge.is_wanted(step));
    edge.check_starts(all, &plan)?;
    // Store the specs first, because files derived from them stay behind if a later step fails.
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
    // Agents start last, so that their nodes are already listening.
    if plan.is_at_rest() {
        edge.run_agents(all, &plan)?;
    }
    edge.back_up_keys(all, &mut plan, now);
    edge.write_statuses(&plan.namespace, &plan.statuses)?;
    Ok(plan)
}
