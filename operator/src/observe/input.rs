//! The raw data that `observe` converts for the planner, and functions that look up cached objects.

use std::collections::BTreeMap;

use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;
use jiff::Timestamp;
use serde_json::Value;

use crate::cache::{Item, Kind, NamespaceObjects, ObservedMachine};
use crate::child::ChildKind;
use crate::diff::IncompleteNode;
use crate::node_client::PollResult;
use crate::secrets::SecretContents;

/// Everything that the operator has read about one namespace, from which it builds the planner's input.
#[derive(Clone, Copy, Debug)]
pub struct ObservationInput<'a> {
    /// The cached objects of the namespace.
    pub objects: &'a NamespaceObjects,
    /// The manifests of the namespace.
    pub manifests: &'a NamespaceManifests,
    /// The public contents of the namespace's Secrets.
    pub contents: &'a SecretContents,
    /// The latest result of polling the namespace's nodes.
    pub poll: &'a PollResult,
    /// The cluster's machines (Kubernetes nodes) by name. Empty if machines are not watched.
    pub machines: &'a BTreeMap<String, ObservedMachine>,
    /// The nodes for which some generated object could not be written.
    pub incomplete: &'a BTreeMap<NodeName, IncompleteNode>,
    /// The nodes whose replacement pod has failed its dry run, each with the reason.
    pub refused: &'a BTreeMap<NodeName, String>,
    /// The time of the observation.
    pub now: Timestamp,
}

/// Looks up a generated object in the cache and parses its JSON. Returns `None` if it is absent or unreadable.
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
