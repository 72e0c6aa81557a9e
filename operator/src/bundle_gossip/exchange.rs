//! One poll's calls of `althing_exchangeBundles`, as values. An edge asks each node, and calls again if the node lacks a stored bundle.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_types::B256;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{BUNDLE_BYTES_MAX, Record, SignedBundle};
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, NodeName};
use crate::status::ObjectRef;

/// As many as a node holds.
const HEARD_MAX: usize = 128;

/// The bundles that nodes hold and no record does, by digest. Nothing of them is verified.
pub type Received = BTreeMap<B256, Arc<SignedBundle>>;

/// A node's response.
#[derive(Debug, Deserialize)]
pub struct Answer {
    result: Held,
}

#[derive(Debug, Deserialize)]
struct Held {
    held: BTreeSet<B256>,
    bundles: Vec<SignedBundle>,
    #[serde(default)]
    refusals: Vec<String>,
}

impl Answer {
    /// The node's reasons in this answer to [`Exchange::hand_over`]. None while its `first` answer brings bundles: the records that
    /// these replace are refused as old, which needs no person.
    pub fn refusals(self, first: &Self) -> Vec<String> {
        if first.result.bundles.is_empty() {
            self.result.refusals
        } else {
            vec![]
        }
    }
}

/// The state of a namespace at the beginning of a poll.
#[derive(Debug)]
pub struct Exchange<'a> {
    manifests: &'a NamespaceManifests,
    /// Those of own agencies first.
    stored: Vec<(B256, Record)>,
    before: &'a Received,
}

impl<'a> Exchange<'a> {
    /// `before` is the result of the last poll. `None` where all agencies are own ones: nothing travels there.
    pub fn new(
        manifests: &'a NamespaceManifests,
        records: &BTreeMap<AgencyName, String>,
        before: &'a Received,
    ) -> Option<Self> {
        manifests.agencies.values().find(|it| it.spec.external.is_some())?;
        let is_own = |name: &AgencyName| {
            manifests
                .agencies
                .get(name)
                .is_some_and(|it| it.spec.external.is_none())
        };
        let mut records: Vec<_> = records.iter().collect();
        records.sort_by_key(|(name, _)| !is_own(name));
        let stored = records.into_iter().filter_map(|(_, text)| {
            let record = Record::read(text)?;
            Some((record.bundle.as_ref()?.digest(), record))
        });
        Some(Self {
            manifests,
            stored: stored.collect(),
            before,
        })
    }

    /// The first request to every node.
    pub fn ask(&self) -> Value {
        let known = self.stored.iter().map(|(digest, _)| digest).chain(self.before.keys());
        request(&known.collect::<Vec<_>>(), &[])
    }

    /// The request that hands a node the bundles of its consortium that it lacks; `None` if it has all.
    pub fn hand_over(&self, node: &NodeName, answer: &Answer) -> Option<Value> {
        let held = &answer.result.held;
        let mut bytes = 0;
        let consortium = self.manifests.consortium_of(&ObjectRef::Node(node.clone()))?;
        let lacking = self.stored.iter();
        let lacking = lacking.filter(|(digest, it)| it.consortium == consortium && !held.contains(digest));
        let fitting = lacking.filter_map(|(_, it)| it.bundle.as_ref()).take_while(|bundle| {
            bytes += bundle.bytes();
            bytes <= 2 * BUNDLE_BYTES_MAX
        });
        let given: Vec<_> = fitting.collect();
        (!given.is_empty()).then(|| request(&held.iter().collect::<Vec<_>>(), &given))
    }

    /// Keeps a bundle for as long as a node holds it, so that one that is not stored is fetched only once.
    pub fn heard(&self, answers: Vec<Answer>) -> Received {
        let mut heard = self.before.clone();
        heard.retain(|digest, _| answers.iter().any(|it| it.result.held.contains(digest)));
        for bundle in answers.into_iter().flat_map(|it| it.result.bundles) {
            if heard.len() < HEARD_MAX && bundle.bytes() <= BUNDLE_BYTES_MAX {
                heard.insert(bundle.digest(), Arc::new(bundle));
            }
        }
        for (digest, _) in &self.stored {
            heard.remove(digest);
        }
        heard
    }
}

fn request(known: &[&B256], given: &[&SignedBundle]) -> Value {
    json!({"jsonrpc": "2.0", "id": 1, "method": "althing_exchangeBundles", "params": [known, given]})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_of_a_node_are_read() {
        let answer = |refusals: &[&str]| -> Answer {
            serde_json::from_value(json!({"result": {"held": [], "bundles": [], "refusals": refusals}})).unwrap()
        };
        assert_eq!(answer(&["expired"]).refusals(&answer(&[])), ["expired"]);
    }
}
