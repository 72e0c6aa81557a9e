//! Compares desired and live children to derive writes, conflicts and deletions. Pure.
//!
//! ```text
//! children (crate::lower) ─┐        ┌─ apply      missing, or a field we want differs
//! live ────────────────────┼─▶ writes ┼─ delete     ours, its owner was lowered completely, and no longer wanted
//!                          │        ├─ conflicts  what the API server would refuse for ever
//!                          │        ├─ taken      another owner's object of that name
//!                          │        └─ leaving    being deleted: it is made again when it is gone
//! ```
//!
//! Invariants:
//! - Unchanged objects are not written, so a converged cluster receives no writes.
//! - Changes by admission are left as they are, once a write has proved them to be that (`admitted`).
//! - Objects of other owners are never overwritten.
//! - No Secret, genesis, bound claim or StatefulSet of a node is ever deleted here: keys and data outlive manifests, and only the plan stops a node.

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

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{AgencyName, AgentName};
use althing_operator::plan::agent::Agents;
use althing_operator::status::ObjectRef;
use serde::Serialize;
use serde_json::Value;

pub use admitted::{Admitted, Deviation, Effect};
pub use compare::metadata_patch;
pub use live::{LiveChild, LiveChildren};

use crate::child::{Child, ChildKind, Owner};
use crate::names::{self, annotation, label};
pub use incomplete::IncompleteNode;
pub use ownership::{Ownership, ownership, remedy};

/// The writes that bring children to their desired state.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Writes {
    /// In the order they are applied.
    pub apply: Vec<Apply>,
    pub delete: Vec<Delete>,
    /// Differences that no write can repair.
    pub conflicts: Vec<Conflict>,
    /// Names that are another owner's.
    pub taken: Vec<NameTaken>,
    /// Children that are wanted and being deleted at present, with their owners.
    pub terminating: Vec<(ChildKind, String, ObjectRef)>,
}

impl Writes {
    /// Whether everything is as it should be.
    pub const fn is_empty(&self) -> bool {
        self.apply.is_empty()
            && self.delete.is_empty()
            && self.conflicts.is_empty()
            && self.taken.is_empty()
            && self.terminating.is_empty()
    }
}

/// A child to apply.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Apply {
    pub child: Child,
    /// Sent first, as a JSON merge patch: takes away what server-side apply would leave, because others added it. Holds the
    /// uid and the version it was made for.
    pub removal: Option<Value>,
    /// The fields that differ; empty when the child is missing. Never a value: a Secret's fields are named here too.
    pub differs: Vec<String>,
}

/// A child to delete, exactly as it was seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Delete {
    pub kind: ChildKind,
    pub name: String,
    /// The precondition on its uid.
    pub uid: String,
    /// The precondition on its version.
    pub resource_version: String,
}

impl Delete {
    fn of(live: &LiveChild) -> Self {
        Self {
            kind: live.kind,
            name: live.name.clone(),
            uid: live.uid().to_owned(),
            resource_version: live.resource_version().to_owned(),
        }
    }
}

/// Whether a field of a claim decides which volume it gets: such a field cannot be changed, but a claim without a volume can be made again.
fn selects_volume(field: &str) -> bool {
    field.starts_with("spec.") || field.ends_with(annotation::STORAGE_CLASS)
}

/// A difference in an immutable field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{kind} {name}: {field} differs and cannot be changed; {remedy}")]
pub struct Conflict {
    /// The kind of child.
    pub kind: ChildKind,
    pub name: String,
    pub owner: Owner,
    pub field: String,
    /// The next step for a person.
    pub remedy: &'static str,
}

/// A name that is another owner's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{kind} {name} is {by}; it is not touched: {remedy}")]
pub struct NameTaken {
    /// The kind of child.
    pub kind: ChildKind,
    pub name: String,
    /// The owner that requires the name.
    pub owner: Owner,
    /// A description of the current owner.
    pub by: String,
    /// The next step for a person.
    pub remedy: String,
}

/// Computes the writes that turn the live children into the desired ones.
pub fn writes(children: &[Child], live: &LiveChildren) -> Writes {
    let mut writes = Writes::default();
    let mut claimed: BTreeMap<(ChildKind, &str), Vec<&Child>> = BTreeMap::new();
    for child in children {
        claimed.entry(child.at()).or_default().push(child);
    }
    let mut wanted: BTreeMap<(ChildKind, &str), &Child> = BTreeMap::new();
    for (at, mut claimants) in claimed {
        let found = live.get(&(at.0, at.1.to_owned()));
        // The owner that has the name keeps it; of newcomers the first by owner gets it.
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

    /// A pod is not made from another owner's Secret or ConfigMap: whose name is taken gets no new StatefulSet.
    fn withhold_pods(&mut self) {
        let lacking: BTreeSet<&Owner> = self.taken.iter().map(|taken| &taken.owner).collect();
        self.apply
            .retain(|apply| apply.child.kind != ChildKind::StatefulSet || !lacking.contains(&apply.child.owner));
    }

    /// Deletes all children of the agents that may not run. Their keys are no children.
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
        // A held node is lowered to its closed budget alone, and its pod still needs everything else.
        let is_complete = |child: &&Child| match child.owner.object {
            ObjectRef::Node(_) => child.kind == ChildKind::StatefulSet,
            // One agent may be held while the others are lowered.
            ObjectRef::Bridge(_) => false,
            _ => true,
        };
        let complete = children.iter().filter(is_complete);
        let owners: BTreeSet<&str> = complete.map(|child| child.owner.uid.as_str()).collect();
        let unwanted = live.values().filter(|child| {
            may_be_pruned(child.kind)
                && !wanted.contains_key(&(child.kind, child.name.as_str()))
                && !child.is_terminating()
                && child.label(label::MANAGED_BY) == Some(label::ALTHING)
                && child.controller_uid().is_some_and(|uid| owners.contains(uid))
        });
        self.delete.extend(unwanted.map(Delete::of));
    }
}

/// True for kinds that can be recreated from manifests at any time and deleted without stopping a node.
const fn may_be_pruned(kind: ChildKind) -> bool {
    match kind {
        ChildKind::ServiceAccount
        | ChildKind::Service
        | ChildKind::ConfigMap
        | ChildKind::NetworkPolicy
        | ChildKind::PodDisruptionBudget => true,
        ChildKind::Secret | ChildKind::PersistentVolumeClaim | ChildKind::StatefulSet => false,
    }
}
