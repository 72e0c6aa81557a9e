//! The option `--new-key` of `bundle import`, with which a person confirms that another agency has replaced its CA key
//! (ADR 0123). The confirmation goes into the Consortium, which no bundle can write.

use std::path::Path;

use althing_crds::v1alpha1::{Agency, KeyConfirmation};
use althing_planner::exchange::check::{AgencyData, refusal};
use althing_planner::exchange::claims::{check_account_unchanged, effective_account};
use althing_planner::exchange::confirmed_keys::ConfirmedKeys;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, Namespace};
use althing_planner::pki::{inspect, request};
use althing_types::AgencyKeyHash;
use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::args::NewKey;
use crate::founding::folder::Folder;

/// A new value for `spec.confirmedKeys` of a Consortium.
#[derive(Clone, Debug)]
pub struct Confirmation {
    /// The name of the Consortium.
    pub consortium: String,
    /// All entries of the field, including those that stay.
    pub entries: Vec<KeyConfirmation>,
}

impl Confirmation {
    /// Writes the field into the Consortium's manifest in `folder`, and keeps the file's comments and layout.
    pub fn write_into(&self, folder: &Path, namespace: &Namespace) -> anyhow::Result<()> {
        let before = Folder::load(folder, namespace.clone())?;
        let mut edited = before.clone();
        let object = ("Consortium", self.consortium.as_str());
        edited.set(object, &["spec", "confirmedKeys"], json!(self.entries))?;
        edited.save(&before, folder).map(drop)
    }
}

/// Adds `key` to the confirmed keys in `known`, and returns the name of its Consortium.
///
/// If the agency has no certificate for the key yet, its objects are removed from `bundle`. The old key has signed them,
/// and whoever else holds that key could have them refused.
///
/// # Errors
///
/// Fails if the named partner does not have that key in the bundle, if the key has been replaced before, or if the bundle names
/// another governance account.
pub(super) fn confirm(
    known: &mut NamespaceManifests,
    bundle: &mut NamespaceManifests,
    key: &NewKey,
) -> anyhow::Result<String> {
    let name = &key.agency;
    let hash = key.hash;
    let has_key = |agency: &&Agency| certified_key(agency) == Some(hash) || requested_key(agency) == Some(hash);
    let Some(agency) = bundle.agencies.get(name).filter(has_key) else {
        bail!(
            "--new-key {hash}: the bundle does not have this key for {name}. Have the hash read out again; if it is right, this bundle is old \
             or forged"
        );
    };
    let entry = entry(known, name, agency, hash).with_context(|| format!("--new-key {hash}"))?;
    let consortium = agency.spec.consortium.clone();
    if certified_key(agency) != Some(hash) {
        bundle.agencies.remove(entry.agency.as_str());
        bundle.nodes.retain(|_, node| node.spec.agency != entry.agency);
    }
    let object = known.consortiums.get_mut(consortium.as_str());
    let object = object.with_context(|| format!("--new-key {hash}: there is no Consortium {consortium} here"))?;
    let entries = &mut object.spec.confirmed_keys;
    entries.retain(|it| it.agency != entry.agency);
    entries.push(entry);
    entries.sort_by(|one, other| one.agency.cmp(&other.agency));
    Ok(consortium)
}

/// Builds the confirmation that the key with `hash` in the bundle's `agency` follows all of its keys that are known.
fn entry(
    known: &NamespaceManifests,
    name: &AgencyName,
    agency: &Agency,
    hash: AgencyKeyHash,
) -> anyhow::Result<KeyConfirmation> {
    let partner = known
        .agencies
        .get(name)
        .filter(|it| it.spec.consortium == agency.spec.consortium);
    let before = partner.and_then(|it| it.spec.external.as_ref());
    let (Some(partner), Some(before), Some(external)) = (partner, before, &agency.spec.external) else {
        bail!("{name} is not one of your partners; an agency that is new to you needs --phrase instead");
    };
    let unchanged =
        AgencyData::parse(external).and_then(|it| check_account_unchanged(effective_account(before), it.account));
    if let Err(error) = unchanged {
        bail!(refusal(&ObjectRef::Agency(name.clone()), error));
    }
    let accepted = partner
        .status
        .as_ref()
        .and_then(|it| hash_of(it.certificate.as_deref()?));
    let written = certified_key(partner).or_else(|| requested_key(partner));
    let mut key_hashes = ConfirmedKeys::of(known, name.as_str()).hashes().to_vec();
    for key in written.into_iter().chain(accepted).chain([hash]) {
        if !key_hashes.contains(&key.to_string()) {
            key_hashes.push(key.to_string());
        }
    }
    ensure!(
        key_hashes.last() == Some(&hash.to_string()),
        "{name} has replaced this key before, and a replaced key never returns; ask for its newest bundle"
    );
    let consortium = known.consortiums.get(agency.spec.consortium.as_str());
    let is_registrar = consortium.is_some_and(|it| it.spec.registrar.is_some());
    let request = external.certificate_signing_request.clone();
    Ok(KeyConfirmation {
        agency: name.to_string(),
        key_hashes,
        certificate_signing_request: request.filter(|_| is_registrar && requested_key(agency) == Some(hash)),
    })
}

fn hash_of(certificate: &str) -> Option<AgencyKeyHash> {
    inspect::first(certificate).ok().map(|info| info.key_hash)
}

fn certified_key(agency: &Agency) -> Option<AgencyKeyHash> {
    hash_of(agency.spec.external.as_ref()?.certificate.as_deref()?)
}

fn requested_key(agency: &Agency) -> Option<AgencyKeyHash> {
    let pem = agency.spec.external.as_ref()?.certificate_signing_request.as_deref()?;
    Some(inspect::key_hash(&request::verify(pem).ok()?.public_key))
}
