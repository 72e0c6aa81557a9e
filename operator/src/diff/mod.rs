//! Compares the desired generated objects (children) with those in the cluster, and derives the writes, deletions and
//! conflicts. This module does no I/O.
//!
//! ```text
//! desired ─┬─▶ writes ─┬─ apply        the object is missing, or a field differs
//! live ────┘           ├─ delete       all objects of its owner were generated, and it is not among them
//!                      ├─ conflicts    an immutable field differs
//!                      ├─ taken        the name belongs to another owner
//!                      └─ terminating  the object is being deleted, and is recreated once it is gone
//! ```
//!
//! Invariants:
//!
//! - Unchanged objects are not written, so a converged cluster receives no writes.
//! - A change by an admission controller is accepted once a write has proved its origin (see `admitted`).
//! - Objects of other owners are never overwritten.
//! - No Secret, genesis record, bound PersistentVolumeClaim or node's StatefulSet is ever deleted here. Keys and data
//!   outlive manifests, and only the plan stops a node.

mod admitted;
mod compare;
mod immutable;
mod incomplete;
mod live;
mod ownership;
mod shape;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, AgentName, SignerName};
use althing_planner::plan::agent::Agents;
use althing_planner::plan::console;
use serde::Serialize;
use serde_json::Value;

pub use admitted::{Admitted, Deviation, Effect};
pub use compare::metadata_patch;
pub use live::{LiveChild, LiveChildren};

use crate::child::{Child, ChildKind, Owner};
use crate::names::{self, annotation, label};
pub use incomplete::IncompleteNode;
pub use ownership::{Ownership, ownership, remedy};

/// The writes that bring a namespace's generated objects to their desired state, and the obstacles to doing so.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Writes {
    /// The objects to create or update, in the order in which they are applied.
    pub apply: Vec<Apply>,
    pub delete: Vec<Delete>,
    /// The differences in immutable fields, which no write can repair.
    pub conflicts: Vec<Conflict>,
    /// The desired objects whose names belong to another owner.
    pub taken: Vec<NameTaken>,
    /// The kind, name and owning manifest of each desired object that is currently being deleted.
    pub terminating: Vec<(ChildKind, String, ObjectRef)>,
}

impl Writes {
    /// Returns whether all objects are in their desired state, with nothing to write or report.
    pub const fn is_empty(&self) -> bool {
        self.apply.is_empty()
            && self.delete.is_empty()
            && self.conflicts.is_empty()
            && self.taken.is_empty()
            && self.terminating.is_empty()
    }
}

/// A generated object that must be created or updated.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Apply {
    pub child: Child,
    /// A JSON merge patch to send first. It removes fields that other clients added, which server-side apply would
    /// leave in place. It has the live object's UID and resource version as preconditions.
    pub removal: Option<Value>,
    /// The paths of the fields that differ, or none if the object does not exist. Values are omitted, because the
    /// object may be a Secret.
    pub differs: Vec<String>,
}

impl Apply {
    /// Returns whether this changes the StatefulSet of a running shared console. Nothing may hold that back, because the
    /// change may be meant to lock somebody out (ADR 0107).
    pub fn changes_console(&self) -> bool {
        self.child.kind == ChildKind::StatefulSet && self.child.is_of_console() && !self.differs.is_empty()
    }
}

/// A generated object to delete, provided that it has not changed since it was observed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Delete {
    pub kind: ChildKind,
    pub name: String,
    /// The UID that the object must still have for the deletion to succeed.
    pub uid: String,
    /// The resource version that the object must still have for the deletion to succeed.
    pub resource_version: String,
}

impl Delete {
    pub(crate) fn of(live: &LiveChild) -> Self {
        Self {
            kind: live.kind,
            name: live.name.clone(),
            uid: live.uid().to_owned(),
            resource_version: live.resource_version().to_owned(),
        }
    }
}

/// Returns whether this field of a PersistentVolumeClaim determines which volume it gets. Such a field cannot be
/// changed, but a claim that has no volume yet can be recreated.
fn selects_volume(field: &str) -> bool {
    field.starts_with("spec.") || field.ends_with(annotation::STORAGE_CLASS)
}

/// A difference between the desired and the live object in an immutable field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{kind} {name}: {field} differs and cannot be changed; {remedy}")]
pub struct Conflict {
    /// The kind of the object whose immutable field differs.
    pub kind: ChildKind,
    pub name: String,
    pub owner: Owner,
    pub field: String,
    /// Advice for the user on how to resolve the conflict.
    pub remedy: &'static str,
}

/// A desired object that cannot be written, because its name belongs to another owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{kind} {name} is {by}; it is not touched: {remedy}")]
pub struct NameTaken {
    /// The kind of the object whose name is taken.
    pub kind: ChildKind,
    pub name: String,
    /// The manifest that needs the name and cannot have it.
    pub owner: Owner,
    /// A description of the current owner.
    pub by: String,
    /// Advice for the user on how to resolve the name collision.
    pub remedy: String,
}

/// Computes the writes that turn the `live` objects into the desired `children`.
pub fn writes(children: &[Child], live: &LiveChildren) -> Writes {
    let mut writes = Writes::default();
    let mut claimed: BTreeMap<(ChildKind, &str), Vec<&Child>> = BTreeMap::new();
    for child in children {
        claimed.entry(child.at()).or_default().push(child);
    }
    let mut wanted: BTreeMap<(ChildKind, &str), &Child> = BTreeMap::new();
    for (at, mut claimants) in claimed {
        let found = live.get(&(at.0, at.1.to_owned()));
        // If several manifests want one name, its current owner keeps it. Otherwise the first in sort order gets it.
        let has_it = |child: &Child| found.is_some_and(|live| ownership(child, live) == Ownership::Owned);
        claimants.sort_by_key(|child| (!has_it(child), &child.owner));
        let mut claimants = claimants.into_iter();
        let Some(first) = claimants.next() else { continue };
        let by = || format!("wanted by {} as well", first.owner.object);
        writes.taken.extend(claimants.map(|child| taken(child, by())));
        wanted.insert(at, first);
        writes.plan_child(first, found);
    }
    writes.withhold_pods();
    writes.prune(children, &wanted, live);
    writes
}

fn taken(child: &Child, by: String) -> NameTaken {
    NameTaken {
        kind: child.kind,
        name: child.name.clone(),
        owner: child.owner.clone(),
        by,
        remedy: remedy(child),
    }
}

impl Writes {
    fn plan_child(&mut self, child: &Child, live: Option<&LiveChild>) {
        let Some(live) = live else {
            self.apply.push(Apply {
                child: child.clone(),
                removal: None,
                differs: vec![],
            });
            return;
        };
        match ownership::ownership(child, live) {
            Ownership::Terminating => {
                self.terminating
                    .push((child.kind, child.name.clone(), child.owner.object.clone()))
            }
            Ownership::Foreign(by) => self.taken.push(taken(child, by)),
            Ownership::Owned => self.compare(child, live),
        }
    }

    fn compare(&mut self, child: &Child, live: &LiveChild) {
        let immutable = immutable::conflicts(child, live.body());
        let differs = compare::differences(child, live.body());
        if live.is_empty_claim() && differs.iter().any(|field| selects_volume(field)) {
            self.delete.push(Delete::of(live));
            return;
        }
        if !immutable.is_empty() {
            self.conflicts
                .extend(immutable.into_iter().map(|(field, remedy)| Conflict {
                    kind: child.kind,
                    name: child.name.clone(),
                    owner: child.owner.clone(),
                    field,
                    remedy,
                }));
            return;
        }
        if !differs.is_empty() {
            self.apply.push(Apply {
                child: child.clone(),
                removal: compare::removal(child, live),
                differs,
            });
        }
    }

    /// Drops the StatefulSet write of every manifest that has a name collision, so that no pod mounts another owner's
    /// Secret or ConfigMap. Likewise, no role is bound to another owner's account.
    fn withhold_pods(&mut self) {
        let lacking: BTreeSet<&Owner> = self.taken.iter().map(|taken| &taken.owner).collect();
        self.apply.retain(|apply| {
            let Child { kind, owner, .. } = &apply.child;
            let uses_others = matches!(kind, ChildKind::StatefulSet | ChildKind::RoleBinding);
            !uses_others || !lacking.contains(owner) || apply.changes_console()
        });
    }

    /// Adds deletions for the generated objects of the bridge agents that are not among the planned `agents`. Their key
    /// Secrets are kept.
    pub fn stop_agents(&mut self, manifests: &NamespaceManifests, agents: &Agents, live: &LiveChildren) {
        let is_unwanted = |child: &LiveChild| {
            let ObjectRef::Bridge(bridge) = child.owner()? else {
                return None;
            };
            let is_owned = manifests.bridges.get(&bridge)?.metadata.uid.as_deref()? == child.controller_uid()?;
            let name = AgentName::new(bridge, AgencyName::new(child.label(label::AGENCY)?).ok()?);
            Some(is_owned && child.name.starts_with(&names::agent(&name)) && !agents.contains_key(&name))
        };
        let unwanted = live.values().filter(|child| {
            let is_made = may_be_pruned(child.kind) || child.kind == ChildKind::StatefulSet;
            is_made && !child.is_terminating() && is_unwanted(child) == Some(true)
        });
        self.delete.extend(unwanted.map(Delete::of));
    }

    fn prune(&mut self, children: &[Child], wanted: &BTreeMap<(ChildKind, &str), &Child>, live: &LiveChildren) {
        // Prune only for owners whose objects were all generated. A node that could not be planned gets only its
        // PodDisruptionBudget, but its pod still needs everything else.
        let is_complete = |child: &&Child| match child.owner.object {
            ObjectRef::Node(_) => child.kind == ChildKind::StatefulSet,
            // One agent of a bridge may be missing from the plan while the others are generated.
            ObjectRef::Bridge(_) => false,
            _ => true,
        };
        let complete = children.iter().filter(is_complete);
        let owners: BTreeSet<&str> = complete.map(|child| child.owner.uid.as_str()).collect();
        let unwanted = live.values().filter(|child| {
            // The StatefulSet of the shared web console or of a signer goes with its Service. A signer that cannot be
            // planned at present has the Service only, and keeps running.
            let is_stateless = child.kind == ChildKind::StatefulSet
                && match child.owner() {
                    Some(ObjectRef::Consortium(name)) => {
                        child.name == console::NAME || child.name == names::signer(&SignerName::of_consortium(&name))
                    }
                    Some(ObjectRef::Agency(name)) => child.name == names::signer(&SignerName::of_agency(&name)),
                    // Only its relayers give a Group StatefulSets.
                    Some(ObjectRef::Group(_)) => true,
                    _ => false,
                };
            (may_be_pruned(child.kind)
                || is_stateless && !wanted.contains_key(&(ChildKind::Service, child.name.as_str())))
                && !wanted.contains_key(&(child.kind, child.name.as_str()))
                && !child.is_terminating()
                && child.label(label::MANAGED_BY) == Some(label::ALTHING)
                && child.controller_uid().is_some_and(|uid| owners.contains(uid))
        });
        self.delete.extend(unwanted.map(Delete::of));
    }
}

/// Returns whether unwanted objects of this kind are deleted automatically. That holds for kinds that can be recreated
/// from manifests at any time, and deleted without stopping a node.
const fn may_be_pruned(kind: ChildKind) -> bool {
    match kind {
        ChildKind::ServiceAccount
        | ChildKind::Service
        | ChildKind::ConfigMap
        | ChildKind::NetworkPolicy
        | ChildKind::PodDisruptionBudget
        | ChildKind::RoleBinding => true,
        ChildKind::Secret | ChildKind::PersistentVolumeClaim | ChildKind::StatefulSet => false,
    }
}
