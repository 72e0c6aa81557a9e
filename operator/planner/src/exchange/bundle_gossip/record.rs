//! The stored form of an agency's gossiped public data: a ConfigMap on Kubernetes, or an entry of `bundles.json` under
//! `althing up`.

use std::collections::BTreeMap;
use std::iter;

use althing_crds::API_VERSION;
use althing_crds::v1alpha1::ExternalNode;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{GroupContents, SignedBundle};
use crate::exchange::offer::OFFERS_MAX;
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use crate::plan::PublicKey;

/// The maximum size of a partner's record as JSON, in bytes. A ConfigMap holds 1 MiB.
const RECORD_BYTES_MAX: usize = 960 << 10;

/// The gossiped certificates, addresses and other public data that the operator stores about one agency. The signatures
/// are verified on every use, because others may have write access to the record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub consortium: ConsortiumName,
    /// The agency's newest public bundle, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bundle: Option<SignedBundle>,
    /// The agency's newest group bundle for each Group that has a manifest here.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<GroupName, SignedBundle>,
    /// The group bundles about groups that have no manifest here, by number: a partner's offers, or the bundles with which
    /// a local agency has withdrawn its own. Their entries never become part of the agency's data.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub undeclared: BTreeMap<u32, SignedBundle>,
    /// The last gossiped data of Nodes that have a manifest here, but that the agency's newest gossiped bundle no
    /// longer lists. It is kept so that planning does not fall back to even older data in those manifests.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub nodes: BTreeMap<NodeName, ExternalNode>,
    /// For a local agency, the newest agency certificate received from the registrar (the consortium's root CA), in
    /// PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
}

impl Record {
    /// Creates a record with no bundles, nodes or certificate.
    pub const fn empty(consortium: ConsortiumName) -> Self {
        Self {
            consortium,
            bundle: None,
            groups: BTreeMap::new(),
            undeclared: BTreeMap::new(),
            nodes: BTreeMap::new(),
            certificate: None,
        }
    }

    /// Parses a record from JSON, or returns `None` if it is malformed. Such a record can be treated as absent, since
    /// the nodes still hold the bundle of public agency data.
    pub fn read(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }

    /// Returns the public bundle, followed by the group bundles.
    pub fn bundles(&self) -> impl Iterator<Item = &SignedBundle> {
        let of_groups = self.groups.values().chain(self.undeclared.values());
        self.bundle.iter().chain(of_groups)
    }

    /// Moves each offer to [`Self::groups`] or [`Self::undeclared`], according to whether its Group has a manifest now.
    /// Other bundles about a group without a manifest are dropped.
    pub(super) fn follow(&mut self, manifests: &NamespaceManifests) {
        for (name, bundle) in std::mem::take(&mut self.groups) {
            let is_offer = || bundle.parse::<GroupContents>().is_ok_and(|it| it.offer.is_some());
            if !is_declared(manifests, &name, &bundle) && is_offer() {
                self.add_undeclared(bundle);
            } else if manifests.groups.contains_key(&name) {
                self.groups.insert(name, bundle);
            }
        }
        for (number, bundle) in std::mem::take(&mut self.undeclared) {
            let Ok(contents) = bundle.parse::<GroupContents>() else {
                continue;
            };
            if is_declared(manifests, &contents.group, &bundle) {
                self.groups.insert(contents.group, bundle);
            } else {
                self.undeclared.insert(number, bundle);
            }
        }
    }

    /// Adds a bundle to [`Self::undeclared`], and drops the oldest ones beyond [`OFFERS_MAX`].
    pub(super) fn add_undeclared(&mut self, bundle: SignedBundle) {
        self.undeclared.extend(bundle.group.map(|number| (number, bundle)));
        while self.undeclared.len() > OFFERS_MAX {
            let oldest = self.undeclared.iter().min_by_key(|(_, it)| it.sequence);
            let oldest = oldest.map(|(number, _)| *number);
            self.undeclared.retain(|number, _| Some(*number) != oldest);
        }
    }

    /// Returns the contents of the group bundles that `key` has signed for `agency`.
    pub(super) fn group_contents(&self, agency: &AgencyName, key: &PublicKey) -> Vec<GroupContents> {
        let all = self.groups.values().filter_map(|it| it.open_group(key).ok());
        all.filter(|it| it.agency == *agency).collect()
    }

    /// Returns whether the record fits into a ConfigMap. The limits on bundles alone do not ensure that, because of
    /// [`Self::nodes`].
    pub(super) fn fits(&self) -> bool {
        self.to_text().len() <= RECORD_BYTES_MAX
    }

    /// Serialises the record as JSON.
    pub fn to_text(&self) -> String {
        // Serialising strings and numbers cannot fail.
        serde_json::to_string(self).unwrap_or_default()
    }
}

/// Returns whether the Group `name` has a manifest with the number of `bundle`. An offer whose name alone is the same is
/// about another group, which its sender could not know.
pub(super) fn is_declared(manifests: &NamespaceManifests, name: &GroupName, bundle: &SignedBundle) -> bool {
    let group = manifests.groups.get(name);
    group.is_some_and(|it| u32::try_from(it.spec.group_id).ok() == bundle.group)
}

/// Renders the bundles in a stored record as YAML manifests: the Agency with the entries of its group bundles, then its
/// Nodes. Returns `None` if there is no valid public bundle.
///
/// The signature is checked only against the bundle's own certificate, so, as with a bundle file, it does not prove who
/// sent it.
pub fn manifests_of(record: &str) -> Option<String> {
    let record = Record::read(record)?;
    let bundle = record.bundle.as_ref()?;
    let key = bundle.signer()?;
    let mut contents = bundle.open(&key).ok()?;
    for of_group in record.group_contents(&contents.agency, &key) {
        contents.public_data.genesis.extend(of_group.genesis);
        contents.public_data.requests.extend(of_group.requests);
    }
    let document = |kind: &str, name: &str, spec| {
        let manifest = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec});
        serde_yaml::to_string(&manifest).ok()
    };
    let spec = json!({"consortium": contents.consortium, "external": contents.public_data});
    let nodes = contents.nodes.iter().map(|(name, external)| {
        document(
            "Node",
            name.as_str(),
            json!({"agency": contents.agency, "external": external}),
        )
    });
    let all = iter::once(document("Agency", contents.agency.as_str(), spec)).chain(nodes);
    Some(all.collect::<Option<Vec<_>>>()?.join("---\n"))
}
