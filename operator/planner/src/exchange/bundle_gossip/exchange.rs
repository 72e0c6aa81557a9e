//! Builds the `althing_exchangeBundles` requests with which the operator synchronises bundles with its nodes, and
//! interprets the responses. It performs no I/O.
//!
//! In each poll, the caller first asks every node which bundles it holds. If a node lacks a stored bundle, a second
//! request sends it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_jsonrpc as jsonrpc;
use althing_types::B256;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{BUNDLE_BYTES_MAX, Record, SignedBundle};
use crate::health::status::ObjectRef;
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, NodeName};

/// The maximum number of unverified bundles of public agency data that the operator keeps in memory. It equals the
/// number that a node can hold.
const RECEIVED_MAX: usize = 128;

/// Signed bundles of agencies' certificates and addresses that the operator has fetched from nodes but has neither
/// verified nor stored, by digest.
pub type Received = BTreeMap<B256, Arc<SignedBundle>>;

/// A node's JSON-RPC response to `althing_exchangeBundles`. Decoding fails if the response reports an error.
#[derive(Debug, Deserialize)]
#[serde(try_from = "Value")]
pub struct Answer {
    result: Held,
}

impl TryFrom<Value> for Answer {
    type Error = jsonrpc::Error;

    fn try_from(response: Value) -> Result<Self, Self::Error> {
        jsonrpc::result(&response).map(|result| Self { result })
    }
}

#[derive(Debug, Deserialize)]
struct Held {
    held: BTreeSet<B256>,
    bundles: Vec<SignedBundle>,
    #[serde(default)]
    refusals: Vec<String>,
}

impl Answer {
    /// Returns the node's reasons for refusing the bundles of public agency data sent by [`Exchange::hand_over`].
    ///
    /// The list is empty if the node's `first` response in this poll contained bundles that the operator did not know.
    /// The node may then have refused the operator's copies merely because it has newer ones.
    pub fn refusals(self, first: &Self) -> Vec<String> {
        if first.result.bundles.is_empty() {
            self.result.refusals
        } else {
            vec![]
        }
    }
}

/// One exchange of bundles of public agency data between the operator and a namespace's nodes. It holds the bundles
/// known at the start of the poll.
#[derive(Debug)]
pub struct Exchange<'a> {
    manifests: &'a NamespaceManifests,
    /// The stored records that contain an agency's signed bundle of public data, each with the bundle's digest. Local
    /// agencies come first.
    stored: Vec<(B256, Record)>,
    before: &'a Received,
}

impl<'a> Exchange<'a> {
    /// Prepares an exchange from the stored `records` and the bundles of public agency data received in the previous
    /// poll, `before`. Returns `None` if the namespace has no external agency, since no bundles are gossiped then.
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

    /// Returns the first request for each node. It lists the known digests, so that the node returns only new bundles
    /// of public agency data.
    pub fn ask(&self) -> Value {
        let known = self.stored.iter().map(|(digest, _)| digest).chain(self.before.keys());
        request(&known.collect::<Vec<_>>(), &[])
    }

    /// Returns a request that sends `node` the stored bundles (agencies' signed public data) of its consortium that are
    /// missing from its `answer`, up to a size limit. Returns `None` if there is nothing to send.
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

    /// Returns the bundles of public agency data that nodes hold and the operator has not stored, given this poll's
    /// `answers`. A bundle is remembered as long as any node holds it, so that it is fetched only once.
    pub fn received(&self, answers: Vec<Answer>) -> Received {
        let mut received = self.before.clone();
        received.retain(|digest, _| answers.iter().any(|it| it.result.held.contains(digest)));
        for bundle in answers.into_iter().flat_map(|it| it.result.bundles) {
            if received.len() < RECEIVED_MAX && bundle.bytes() <= BUNDLE_BYTES_MAX {
                received.insert(bundle.digest(), Arc::new(bundle));
            }
        }
        for (digest, _) in &self.stored {
            received.remove(digest);
        }
        received
    }
}

fn request(known: &[&B256], given: &[&SignedBundle]) -> Value {
    jsonrpc::request("althing_exchangeBundles", json!([known, given]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_wins_over_a_result() {
        let response = json!({"result": {"held": [], "bundles": []}, "error": {"code": -1, "message": "not allowed"}});
        let error = serde_json::from_value::<Answer>(response).unwrap_err();
        assert!(error.to_string().contains("not allowed"), "{error}");
    }

    #[test]
    fn refusals_of_a_node_are_read() {
        let answer = |refusals: &[&str]| -> Answer {
            serde_json::from_value(json!({"result": {"held": [], "bundles": [], "refusals": refusals}})).unwrap()
        };
        assert_eq!(answer(&["expired"]).refusals(&answer(&[])), ["expired"]);
    }
}
