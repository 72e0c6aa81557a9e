//! Tells the changes of admission, such as an image that a policy sends to a mirror, from a person's edits (ADR 0091).
//!
//! A write undoes an edit. A difference that is the same before and after each request of a write is made anew by the API server itself,
//! so that writing again is of no use.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use serde_json::{Value, json};

use super::{LiveChild, LiveChildren, Writes, compare};
use crate::child::{Child, ChildKind};
use crate::json::digest;

/// How an object differs from the wanted child.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deviation {
    None,
    /// The digest of the fields that differ, and of their values.
    Tolerable(B256),
    /// The quorum, the data or the operator's own records depend on one of the fields.
    Intolerable,
}

impl Deviation {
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

/// The result of one write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Nothing is to be excused.
    AsWritten,
    /// The object differs in a new way: by admission, or by an edit in between. A second write tells.
    Unclear,
    /// Admission makes this deviation.
    Admitted(B256),
}

impl Effect {
    /// `results` are the deviations of the responses, in order.
    pub fn of(child: &Child, before: Option<&LiveChild>, results: &[Deviation]) -> Self {
        let Some(last @ Deviation::Tolerable(deviation)) = results.last().copied() else {
            return Self::AsWritten;
        };
        let is_proven = match before {
            Some(before) => Deviation::of(child, before.body()) == last && results.iter().all(|it| *it == last),
            // A new claim cannot be written again: it would be deleted and made anew for ever.
            None => child.kind == ChildKind::PersistentVolumeClaim,
        };
        if is_proven {
            Self::Admitted(deviation)
        } else {
            Self::Unclear
        }
    }
}

/// The children of a namespace that admission changes: the digests of the wanted body and of the deviation.
///
/// It is kept in memory only. An operator that starts learns it again from writes that change nothing.
#[derive(Debug, Default)]
pub struct Admitted(BTreeMap<(ChildKind, String), (B256, B256)>);

impl Admitted {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn insert(&mut self, child: &Child, deviation: B256) {
        self.0
            .insert((child.kind, child.name.clone()), (digest(&child.body), deviation));
    }

    /// Drops the writes of children that are as admission left them, and forgets all others.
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
