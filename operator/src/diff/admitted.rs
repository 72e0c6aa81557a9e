//! Distinguishes changes by mutating admission controllers, such as an image that is redirected to a mirror, from
//! manual edits (ADR 0091).
//!
//! Writing an object again undoes a manual edit. If the same difference exists before and after each request of a
//! write, admission must be reintroducing it, so the operator accepts it and stops rewriting the object.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use serde_json::{Value, json};

use super::{LiveChild, LiveChildren, Writes, compare};
use crate::child::{Child, ChildKind, digest};

/// How an object in the cluster differs from its desired state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deviation {
    None,
    /// The object differs only in fields that admission controllers may change. Holds a digest of those fields and
    /// their values.
    Tolerable(B256),
    /// The object differs from its desired state in a field that not even an admission controller may change, because
    /// the quorum, the ledger data or the operator's stored state depends on it.
    Intolerable,
}

impl Deviation {
    /// Compares the `live` object with the desired `child`, and classifies the difference.
    pub fn of(child: &Child, live: &Value) -> Self {
        let found = compare::compare(child, live);
        if found.differs.is_empty() {
            Self::None
        } else if found.differs.iter().any(|path| is_essential(child.kind, path)) {
            Self::Intolerable
        } else {
            Self::Tolerable(digest(&json!([found.differs, found.values])))
        }
    }
}

fn is_essential(kind: ChildKind, path: &str) -> bool {
    const FIELDS: [&str; 7] = [
        "data",
        "immutable",
        "metadata.ownerReferences",
        "spec.replicas",
        "spec.selector",
        "spec.template.spec.volumes[].persistentVolumeClaim",
        "spec.updateStrategy",
    ];
    let is_record = path.contains("althing.dev/");
    let is_budget = kind == ChildKind::PodDisruptionBudget && path.starts_with("spec");
    is_record || is_budget || FIELDS.iter().any(|field| path.starts_with(field))
}

/// What the write of an object revealed about changes by admission controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The write revealed no acceptable change by an admission controller: the stored object is as desired, or differs
    /// in a field that must never change (`Deviation::Intolerable`).
    AsWritten,
    /// The stored object differs from the written one, because of either a mutating admission controller or a
    /// concurrent edit. A second write will show which, since only an admission controller repeats its change.
    Unclear,
    /// A mutating admission controller changes the object on every write. Holds the digest of the difference.
    Admitted(B256),
}

impl Effect {
    /// Determines whether a mutating admission controller changed a written object. `before` is the object before the
    /// write, if it existed. A write can take several requests, and `results` says, in order, how the object differed
    /// from `child` after each.
    pub fn of(child: &Child, before: Option<&LiveChild>, results: &[Deviation]) -> Self {
        let Some(last @ Deviation::Tolerable(deviation)) = results.last().copied() else {
            return Self::AsWritten;
        };
        let is_proven = match before {
            Some(before) => Deviation::of(child, before.body()) == last && results.iter().all(|it| *it == last),
            // A new PersistentVolumeClaim cannot be tested by a second write: it would be deleted and recreated for
            // ever.
            None => child.kind == ChildKind::PersistentVolumeClaim,
        };
        if is_proven {
            Self::Admitted(deviation)
        } else {
            Self::Unclear
        }
    }
}

/// The generated objects of a namespace that Kubernetes admission controllers are known to change, each with the
/// digests of its desired body and of the difference.
///
/// This is kept only in memory. After a restart, the operator learns it again by rewriting each object and seeing that
/// the difference remains.
#[derive(Debug, Default)]
pub struct Admitted(BTreeMap<(ChildKind, String), (B256, B256)>);

impl Admitted {
    /// Returns whether no object is known to be changed by a Kubernetes admission controller.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records that a Kubernetes admission controller changes the generated object `child` on every write. `deviation`
    /// is the digest of the difference.
    pub fn insert(&mut self, child: &Child, deviation: B256) {
        self.0
            .insert((child.kind, child.name.clone()), (digest(&child.body), deviation));
    }

    /// Removes from `writes` the objects that differ from their desired state only by a change that a Kubernetes
    /// admission controller is known to make. Forgets the recorded changes that no longer match.
    pub fn excuse(&mut self, writes: &mut Writes, children: &[Child], live: &LiveChildren) {
        self.0.retain(|at, (body, deviation)| {
            let child = children.iter().find(|child| child.at() == (at.0, at.1.as_str()));
            child.zip(live.get(at)).is_some_and(|(child, live)| {
                digest(&child.body) == *body && Deviation::of(child, live.body()) == Deviation::Tolerable(*deviation)
            })
        });
        let is_due = |kind, name: &String| !self.0.contains_key(&(kind, name.clone()));
        writes.apply.retain(|it| is_due(it.child.kind, &it.child.name));
        writes.delete.retain(|it| is_due(it.kind, &it.name));
        writes.conflicts.retain(|it| is_due(it.kind, &it.name));
    }
}
