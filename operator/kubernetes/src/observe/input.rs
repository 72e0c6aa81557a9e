//! The input of an observation, and lookups in it.

use std::collections::BTreeMap;

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::NodeName;
use jiff::Timestamp;
use serde_json::Value;

use crate::cache::{Item, Kind, NamespaceObjects, ObservedMachine};
use crate::child::ChildKind;
use crate::diff::IncompleteNode;
use crate::node_client::PollResult;
use crate::secrets::SecretContents;

/// Everything that was seen of one namespace.
#[derive(Clone, Copy, Debug)]
pub struct ObservationInput<'a> {
    /// The watched objects.
    pub objects: &'a NamespaceObjects,
    /// The manifests among them.
    pub manifests: &'a NamespaceManifests,
    /// The public contents of the namespace's Secrets.
    pub contents: &'a SecretContents,
    /// The reports of the namespace's nodes.
    pub poll: &'a PollResult,
    /// The machines, where they are watched.
    pub machines: &'a BTreeMap<String, ObservedMachine>,
    /// Nodes of which an object could not be written as it should be, and why.
    pub incomplete: &'a BTreeMap<NodeName, IncompleteNode>,
    /// Nodes whose next pod has not passed its dry run, and why.
    pub refused: &'a BTreeMap<NodeName, String>,
    /// The time.
    pub now: Timestamp,
}

/// The parsed JSON of a child.
pub(crate) fn child(objects: &NamespaceObjects, kind: ChildKind, name: &str) -> Option<Value> {
    match &objects.get(&(Kind::Child(kind), name.to_owned()))?.item {
        Item::Child(_, text, _) => serde_json::from_str(text).ok(),
        _ => None,
    }
}

pub(super) fn children(objects: &NamespaceObjects, kind: ChildKind) -> impl Iterator<Item = &str> {
    objects
        .keys()
        .filter_map(move |(of, name)| (*of == Kind::Child(kind)).then_some(name.as_str()))
}
