//! Synchronises bundles between the operator and its nodes, with the RPC method `althing_exchangeBundles`. This module
//! builds the requests and interprets the responses; the caller sends them.
//!
//! A node truncates its response, and a request has a size limit too. Each poll is therefore a [`Dialogue`] with every
//! node, which goes on until the operator has seen all bundles of the node and has offered it all that it lacks. A bundle
//! that either side refuses thus delays no other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use althing_jsonrpc as jsonrpc;
use althing_types::{B256, NodeId};
use serde::Deserialize;
use serde_json::{Value, json};

use super::bundle::retain_newest;
use super::{BUNDLE_BYTES_MAX, Record, SignedBundle};
use crate::health::status::ObjectRef;
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, NodeName};

/// The maximum number of agency keys whose unstored bundles the operator keeps in memory. It equals the number that a
/// node can hold.
const SIGNERS_MAX: usize = 128;
/// The maximum number of requests to one node in one poll. All bundles of one agency key take at most three responses,
/// and the next poll fetches what is left.
const REQUESTS_MAX: usize = 32;
/// The size of the bundles that one request hands over, at most.
const BATCH_BYTES_MAX: usize = 2 * BUNDLE_BYTES_MAX;

/// The bundles that the operator has fetched from nodes but has not stored, by digest. They are new, refused, or about a
/// group that has no manifest here.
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

/// One poll's exchange of bundles between the operator and a namespace's nodes. Its dialogues may run concurrently.
#[derive(Debug)]
pub struct Exchange<'a> {
    manifests: &'a NamespaceManifests,
    /// The stored records, those of local agencies first.
    records: Vec<Record>,
    /// The digests of the bundles in `records`.
    stored: BTreeSet<B256>,
    inbox: Mutex<Inbox>,
}

/// The bundles that the operator has fetched and not stored. It holds for each key what one node can hold, so no
/// agency can take the room of another.
#[derive(Debug, Default)]
struct Inbox {
    /// The newest bundle for each agency key and group.
    by_signer: BTreeMap<NodeId, BTreeMap<Option<u32>, Arc<SignedBundle>>>,
    /// The digests of the bundles that need not be fetched in this poll: those from earlier polls, and those that a node
    /// has sent since.
    seen: BTreeSet<B256>,
    /// The digests that a node has listed in this poll, among those in `seen`.
    held: BTreeSet<B256>,
}

impl Inbox {
    fn insert(&mut self, signer: NodeId, bundle: Arc<SignedBundle>) {
        if self.by_signer.len() == SIGNERS_MAX && !self.by_signer.contains_key(&signer) {
            return;
        }
        let of_signer = self.by_signer.entry(signer).or_default();
        if of_signer
            .get(&bundle.group)
            .is_none_or(|it| it.version() < bundle.version())
        {
            of_signer.insert(bundle.group, bundle);
            retain_newest(of_signer);
        }
    }
}

impl<'a> Exchange<'a> {
    /// Prepares an exchange from the stored `records` and the result of the previous poll, `before`. Returns `None` if
    /// the namespace has no external agency, since no bundles are gossiped then.
    pub fn new(
        manifests: &'a NamespaceManifests,
        records: &BTreeMap<AgencyName, String>,
        before: &Received,
    ) -> Option<Self> {
        manifests.agencies.values().find(|it| it.spec.external.is_some())?;
        let is_own = |name: &AgencyName| {
            let agency = manifests.agencies.get(name);
            agency.is_some_and(|it| it.spec.external.is_none())
        };
        let mut records: Vec<_> = records.iter().collect();
        records.sort_by_key(|(name, _)| !is_own(name));
        let records: Vec<_> = records.into_iter().filter_map(|(_, text)| Record::read(text)).collect();
        let stored = records.iter().flat_map(Record::bundles);
        let stored: BTreeSet<_> = stored.map(SignedBundle::digest).collect();
        let mut inbox = Inbox::default();
        for (digest, bundle) in before.iter().filter(|(digest, _)| !stored.contains(*digest)) {
            if let Some(signer) = bundle.signer().and_then(|it| it.node_id()) {
                inbox.seen.insert(*digest);
                inbox.insert(signer, Arc::clone(bundle));
            }
        }
        Some(Self {
            manifests,
            records,
            stored,
            inbox: Mutex::new(inbox),
        })
    }

    /// Begins the dialogue with `node`, which is offered the stored bundles of its consortium.
    pub fn with(&self, node: &NodeName) -> Dialogue<'_> {
        let consortium = self.manifests.consortium_of(&ObjectRef::Node(node.clone()));
        let records = self.records.iter();
        let records = records.filter(|it| Some(&it.consortium) == consortium.as_ref());
        Dialogue {
            exchange: self,
            unoffered: records.flat_map(Record::bundles).map(|it| (it.digest(), it)).collect(),
            held: None,
            requests: 0,
            has_more: true,
            has_sent_bundles: false,
            refusals: vec![],
        }
    }

    /// Ends the exchange, and returns the bundles that nodes hold and the operator has not stored. A bundle is remembered
    /// as long as any node holds it, so that it is fetched only once.
    pub fn received(self) -> Received {
        let inbox = self.inbox.into_inner().unwrap_or_else(PoisonError::into_inner);
        let all = inbox.by_signer.into_values().flat_map(BTreeMap::into_values);
        let all = all.map(|it| (it.digest(), it));
        all.filter(|(digest, _)| inbox.held.contains(digest)).collect()
    }

    fn inbox(&self) -> MutexGuard<'_, Inbox> {
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The requests to one node in one poll. The caller alternates [`Self::next_request`] and [`Self::record`], and may stop
/// at any time.
#[derive(Debug)]
pub struct Dialogue<'a> {
    exchange: &'a Exchange<'a>,
    /// The stored bundles that have not been handed over in this dialogue, with their digests.
    unoffered: Vec<(B256, &'a SignedBundle)>,
    /// The digests in the node's last response, or `None` before the first.
    held: Option<BTreeSet<B256>>,
    requests: usize,
    /// Whether the node's last response had bundles, so that it may have been truncated.
    has_more: bool,
    has_sent_bundles: bool,
    refusals: Vec<String>,
}

impl<'a> Dialogue<'a> {
    /// Returns the next request, or `None` if nothing is left to fetch or to hand over.
    pub fn next_request(&mut self) -> Option<Value> {
        let given = self.next_batch();
        let inbox = self.exchange.inbox();
        let known = self.exchange.stored.iter().chain(&inbox.seen);
        let known = known.filter(|it| self.held.as_ref().is_none_or(|held| held.contains(*it)));
        let mut known: BTreeSet<B256> = known.copied().collect();
        drop(inbox);
        let is_unfinished = self.has_more && self.held.as_ref().is_none_or(|held| !held.is_subset(&known));
        if self.requests == REQUESTS_MAX || (given.is_empty() && !is_unfinished) {
            return None;
        }
        self.requests += 1;
        known.extend(given.iter().map(|it| it.digest()));
        Some(jsonrpc::request("althing_exchangeBundles", json!([known, given])))
    }

    /// Records the node's response to the last request.
    pub fn record(&mut self, Answer { result }: Answer) {
        self.has_more = !result.bundles.is_empty();
        self.has_sent_bundles |= self.has_more;
        let mut inbox = self.exchange.inbox();
        for bundle in result.bundles {
            let digest = bundle.digest();
            if self.exchange.stored.contains(&digest) || !inbox.seen.insert(digest) {
                continue;
            }
            // Without this check, a compromised node could push out an agency's bundles with forged ones.
            let signer = bundle.signer().filter(|key| bundle.verify(key).is_ok());
            if let Some(signer) = signer.and_then(|it| it.node_id()) {
                inbox.insert(signer, Arc::new(bundle));
            }
        }
        let listed: Vec<_> = result.held.intersection(&inbox.seen).copied().collect();
        inbox.held.extend(listed);
        drop(inbox);
        self.held = Some(result.held);
        self.refusals.extend(result.refusals);
    }

    /// Returns the node's reasons for refusing stored bundles.
    ///
    /// The list is empty if the node has sent bundles that the operator did not know. It may then have refused the
    /// operator's copies merely because it has newer ones.
    pub fn refusals(self) -> Vec<String> {
        if self.has_sent_bundles { vec![] } else { self.refusals }
    }

    /// Takes the next bundles that the node lacks out of `unoffered`. There are none until it has said what it holds.
    fn next_batch(&mut self) -> Vec<&'a SignedBundle> {
        let Some(held) = &self.held else { return vec![] };
        self.unoffered
            .retain(|(digest, it)| !held.contains(digest) && it.bytes() <= BUNDLE_BYTES_MAX);
        let mut bytes = 0;
        let fitting = self.unoffered.iter().take_while(|(_, it)| {
            bytes += it.bytes();
            bytes <= BATCH_BYTES_MAX
        });
        let count = fitting.count();
        self.unoffered.drain(..count).map(|(_, it)| it).collect()
    }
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
}
