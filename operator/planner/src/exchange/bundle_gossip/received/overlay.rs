//! Updates the in-memory manifests with newer data from stored gossiped bundles, such as a renewed certificate or a new
//! address. The rules of each kind then verify this data as if a user had written it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{Attestation, ExternalAgency, ExternalNode};
use althing_types::NodeId;

use crate::exchange::bundle_gossip::{GROUPS_MAX, GroupContents, Record, SignedBundle};
use crate::exchange::check::{external_id, fits_agency_schema, fits_node_schema, pinned_key};
use crate::exchange::claims::effective_account;
use crate::exchange::confirmed_keys::ConfirmedKeys;
use crate::health::status::{ObjectRef, StatusDetails};
use crate::kinds::agency::ca_keys;
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, NodeName};
use crate::pki::inspect;
use crate::plan::{Identity, Observed, PublicKey};

/// A summary of how gossiped bundles of public agency data changed the manifests, for the objects' statuses.
#[derive(Clone, Debug, Default)]
pub(crate) struct Overlaid {
    /// The objects whose manifest was updated with newer gossiped data.
    pub(crate) objects: BTreeSet<ObjectRef>,
    /// The external objects for whose faults the partner answers, because it has replaced their data or the key that must
    /// have signed it.
    pub(crate) replaced: BTreeSet<ObjectRef>,
    /// For each object whose newer gossiped data was not applied, the reason.
    pub(crate) refusals: BTreeMap<ObjectRef, String>,
}

/// Returns the manifests updated with newer data from the stored bundles of public agency data, and a summary of the
/// changes. The manifests are copied only if something changes.
pub(crate) fn overlay<'a>(
    written: &'a NamespaceManifests,
    observed: &Observed,
) -> (Cow<'a, NamespaceManifests>, Overlaid) {
    let mut overlay = Overlay {
        manifests: Cow::Borrowed(written),
        observed,
        result: Overlaid::default(),
    };
    for (name, agency) in &written.agencies {
        let Some(record) = observed.records.bundles.get(name).and_then(|text| Record::read(text)) else {
            continue;
        };
        match &agency.spec.external {
            Some(external) => overlay.partner(name, external, record),
            None => overlay.own_certificate(name, agency.spec.certificate.as_deref(), record),
        };
    }
    (overlay.manifests, overlay.result)
}

struct Overlay<'a, 'o> {
    manifests: Cow<'a, NamespaceManifests>,
    observed: &'o Observed,
    result: Overlaid,
}

impl Overlay<'_, '_> {
    /// Replaces a local agency's `spec.certificate` with a newer gossiped certificate for the same or a later key. An
    /// agency's first certificate is never taken from peers.
    fn own_certificate(&mut self, name: &AgencyName, written: Option<&str>, record: Record) -> Option<()> {
        let written = inspect::first(written?).ok()?;
        let stored = inspect::first(record.certificate.as_deref()?).ok()?;
        let number = |key| ca_keys::number_of(&self.observed.keys.identities, name, key);
        let is_renewal = stored.key() == written.key() && stored.not_before > written.not_before;
        if is_renewal || number(stored.public_key) > number(written.public_key) {
            self.manifests.to_mut().agencies.get_mut(name)?.spec.certificate = record.certificate;
            self.result.objects.insert(ObjectRef::Agency(name.clone()));
        }
        Some(())
    }

    fn partner(&mut self, name: &AgencyName, written: &ExternalAgency, record: Record) -> Option<()> {
        let pinned = pinned_key(written)?;
        let confirmed = ConfirmedKeys::of(&self.manifests, name.as_str());
        let is_new = |key: &PublicKey| {
            let keys = pinned.node_id().zip(key.node_id());
            keys.is_some_and(|(old, new)| confirmed.are_in_order(&old, &new))
        };
        let new_key = record.bundle.as_ref().and_then(SignedBundle::signer).filter(is_new);
        let key = new_key.unwrap_or(pinned);
        let public = record.bundle.as_ref().and_then(|it| it.open(&key).ok());
        let public = public.filter(|it| it.agency == *name);
        let has_new_key = new_key.is_some();
        let (mut newest, is_replaced) = match &public {
            // The data of a confirmed new key replaces that of the old key, whatever the sequence numbers.
            Some(public) if has_new_key => (public.public_data.clone(), true),
            None if has_new_key => return None,
            Some(public) => merged(written, &public.public_data),
            None => (written.clone(), false),
        };
        for of_group in record.group_contents(name, &key) {
            self.add_group(&mut newest, of_group);
        }
        let object = ObjectRef::Agency(name.clone());
        let confirmed = ConfirmedKeys::of(&self.manifests, name.as_str());
        let is_allowed = |account| confirmed.check_account(effective_account(written), account).is_ok();
        if !effective_account(&newest).is_some_and(is_allowed) {
            let why = "it names another governance account than spec.external does, which you have not confirmed";
            self.result.refusals.insert(object, why.to_owned());
            return None;
        }
        if newest != *written && fits_agency_schema(&newest) {
            self.manifests.to_mut().agencies.get_mut(name)?.spec.external = Some(newest);
            self.result.replaced.extend(is_replaced.then(|| object.clone()));
            self.result.objects.insert(object);
        }
        let rekeyed = self.manifests.nodes.iter();
        let rekeyed = rekeyed.filter(|(_, it)| has_new_key && it.spec.agency == name.as_str());
        self.result
            .replaced
            .extend(rekeyed.map(|(node, _)| ObjectRef::Node(node.clone())));
        let listed = public?.nodes;
        let mut nodes = record.nodes;
        nodes.extend(listed);
        let confirmed = ConfirmedKeys::of(&self.manifests, name.as_str());
        let is_key_replaced = key.node_id().is_some_and(|key| confirmed.is_replaced(&key));
        for (node, external) in nodes {
            // A thief of that key can have stored a node under the name that the agency will give to its next one.
            let accepted = self.status_of(&node).and_then(|it| it.attestation.as_ref());
            if !is_key_replaced || accepted == external.attestation.as_ref() {
                self.node(name, node, external, has_new_key);
            }
        }
        Some(())
    }

    fn status_of(&self, node: &NodeName) -> Option<&StatusDetails> {
        let object = ObjectRef::Node(node.clone());
        let mut statuses = self.observed.records.statuses.iter();
        statuses.find(|it| it.object == object).map(|it| &it.details)
    }

    /// Adds the entries of a group bundle to an agency's data. For each entry, the higher sequence number wins. The
    /// manifest wins a tie, because only it has genesis documents.
    fn add_group(&mut self, data: &mut ExternalAgency, contents: GroupContents) {
        if let Some(mut entry) = contents.genesis {
            // A new checkpoint raises the number, and leaves the genesis document valid.
            let same = data
                .genesis
                .iter()
                .find(|it| it.group == entry.group && it.hash == entry.hash);
            entry.document = same.and_then(|it| it.document.clone());
            add_entry(&mut data.genesis, entry, |it| (&it.group, it.attestation.sequence));
        }
        let Some(entry) = contents.requests else { return };
        // A Node of another agency may have been declared since the bundle was stored.
        let owner = |node: &str| Some(self.manifests.nodes.get(node)?.spec.agency.as_str());
        if entry
            .members
            .iter()
            .any(|it| owner(&it.node).is_some_and(|it| it != contents.agency.as_str()))
        {
            let why = format!("its requests to Group {} name a Node of another agency", contents.group);
            self.result.refusals.insert(ObjectRef::Agency(contents.agency), why);
        } else {
            add_entry(&mut data.requests, entry, |it| (&it.group, it.attestation.sequence));
        }
    }

    fn node(&mut self, agency: &AgencyName, name: NodeName, stored: ExternalNode, has_new_key: bool) -> Option<()> {
        let spec = &self.manifests.nodes.get(&name)?.spec;
        if spec.agency != agency.as_str() {
            return None;
        }
        let written = spec.external.as_ref()?;
        let is_newer = has_new_key || sequence(stored.attestation.as_ref()) > sequence(written.attestation.as_ref());
        if !is_newer || !fits_node_schema(&stored) {
            return None;
        }
        let id = external_id(&stored)?;
        let object = ObjectRef::Node(name.clone());
        // A manifest with an empty `external` takes the first gossiped nodeID, which the status then pins.
        let refusal = match external_id(written).or_else(|| self.status_of(&name)?.node_id) {
            Some(pinned) if pinned == id => None,
            Some(_) => {
                Some("it gives this Node a different nodeID than before, and names are never reassigned".to_owned())
            }
            None => self
                .name_of(&id)
                .map(|other| format!("it gives this Node the nodeID of Node {other}")),
        };
        match refusal {
            Some(why) => drop(self.result.refusals.insert(object, why)),
            None => {
                self.manifests.to_mut().nodes.get_mut(&name)?.spec.external = Some(stored);
                self.result.replaced.insert(object.clone());
                self.result.objects.insert(object);
            }
        }
        Some(())
    }

    /// Returns the Node that already has this nodeID, if any. Gossip must not introduce a duplicate, because planning
    /// would stall the later Node by name, which could be a local one.
    fn name_of(&self, id: &NodeId) -> Option<&NodeName> {
        let has_it = |name: &NodeName, external: Option<&ExternalNode>| {
            let own = || {
                self.observed
                    .keys
                    .identities
                    .get(&Identity::Node(name.clone()))?
                    .key
                    .public()?
                    .node_id()
            };
            let pinned = || self.status_of(name)?.node_id;
            external.and_then(external_id).or_else(own).or_else(pinned) == Some(*id)
        };
        let mut nodes = self.manifests.nodes.iter();
        nodes.find_map(|(name, node)| has_it(name, node.spec.external.as_ref()).then_some(name))
    }
}

fn sequence(attestation: Option<&Attestation>) -> i64 {
    attestation.map_or(0, |it| it.sequence)
}

/// Returns the newer of an agency's data in its manifest and in its public bundle, and whether that is the bundle's. The
/// manifest's entries about groups stay.
fn merged(written: &ExternalAgency, stored: &ExternalAgency) -> (ExternalAgency, bool) {
    let is_newer = sequence(stored.attestation.as_ref()) > sequence(written.attestation.as_ref());
    let newest = ExternalAgency {
        genesis: written.genesis.clone(),
        requests: written.requests.clone(),
        ..if is_newer { stored } else { written }.clone()
    };
    (newest, is_newer)
}

/// Adds `entry` to a list of entries about groups, unless the list has one for that group with at least its sequence
/// number. `key` returns the group and the number.
fn add_entry<T>(all: &mut Vec<T>, entry: T, key: impl Fn(&T) -> (&String, i64)) {
    match all.iter_mut().find(|it| key(it).0 == key(&entry).0) {
        Some(known) if key(known).1 < key(&entry).1 => *known = entry,
        Some(_) => {}
        None => all.push(entry),
    }
    // Over the limit, drop the manifest's entries first, because their groups started long ago.
    all.drain(..all.len().saturating_sub(GROUPS_MAX));
}
