//! Confirms that another agency has replaced its keys (ADR 0123): a CA key by its hash, which `bundle import --new-key`
//! takes, and a governance key by the agency's new phrase. The confirmation goes into the Consortium, which no bundle can write.

use std::path::Path;

use althing_crds::v1alpha1::{Agency, ExternalAgency, KeyConfirmation};
use althing_planner::exchange::check::{AgencyData, known_account, refusal};
use althing_planner::exchange::claims::{Claims, effective_account};
use althing_planner::exchange::confirmed_keys::{ClaimedKeys, ConfirmedKeys};
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, Namespace};
use althing_planner::pki::{inspect, request};
use althing_types::{Address, AgencyKeyHash};
use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::args::NewKey;
use crate::founding::folder::Folder;
use crate::phrase::Phrase;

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
        self.edit(&mut edited)?;
        edited.save(&before, folder).map(drop)
    }

    pub(crate) fn edit(&self, folder: &mut Folder) -> anyhow::Result<()> {
        let object = ("Consortium", self.consortium.as_str());
        folder.set(object, &["spec", "confirmedKeys"], json!(self.entries))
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
    let entry = entry_for_hash(known, name, agency, hash).with_context(|| format!("--new-key {hash}"))?;
    drop_uncertified(bundle, name, hash);
    Ok(record(known, entry)?.consortium)
}

/// Confirms each new governance key in `bundle` that one of the `heard` phrases verifies, like [`confirm`]. Returns the names
/// of the changed Consortiums.
///
/// # Errors
///
/// Fails like [`confirm_keys`].
pub(super) fn confirm_by_phrases(
    known: &mut NamespaceManifests,
    bundle: &mut NamespaceManifests,
    heard: &[Phrase],
) -> anyhow::Result<Vec<String>> {
    let mut consortiums = vec![];
    for (name, agency) in bundle.agencies.clone() {
        // An applicant without a certificate may simply apply again.
        let partner = known
            .agencies
            .get(&name)
            .filter(|it| accepted_key(it).or_else(|| certified_key(it)).is_some());
        let (Some(present), Some(external)) = (partner.and_then(account_of), agency.spec.external) else {
            continue;
        };
        let mut claims = claims_in(&external);
        let claim = claims.find(|it| it.account != present && heard.contains(&Phrase::of_claim(name.as_str(), it)));
        if let Some(claim) = claim {
            consortiums.push(confirm_keys(known, &name, &claim)?.consortium);
            drop_uncertified(bundle, &name, inspect::key_hash(&claim.ca_key));
        }
    }
    Ok(consortiums)
}

/// Returns the keys in the signing request and in the certificate of `external`, where the account has signed the CA key.
pub(crate) fn claims_in(external: &ExternalAgency) -> impl Iterator<Item = ClaimedKeys> + use<> {
    let request = external.certificate_signing_request.as_deref();
    let requested = request
        .filter(|pem| request::verify(pem).is_ok())
        .and_then(ClaimedKeys::read);
    let certificate = external.certificate.as_deref();
    let certified = certificate.and_then(|pem| ClaimedKeys::of_certificate(pem, external.governance_proof.as_deref()));
    requested.into_iter().chain(certified)
}

/// Adds the CA key and the governance account in `keys` to the confirmed keys of the partner `name` in `known`. The caller
/// must have verified them by the partner's phrase.
///
/// # Errors
///
/// Fails if the agency is not a partner or is revoked, if a key has been replaced before, or if the account is another
/// agency's.
pub(crate) fn confirm_keys(
    known: &mut NamespaceManifests,
    name: &AgencyName,
    keys: &ClaimedKeys,
) -> anyhow::Result<Confirmation> {
    let partner = partner(known, name)?;
    let consortium = partner.spec.consortium.as_str();
    let claims = Claims {
        agency: name.as_str(),
        accounts: vec![(consortium, keys.account)],
        nodes: vec![],
    };
    if let Err(error) = claims.check(known) {
        bail!(refusal(&ObjectRef::Agency(name.clone()), error));
    }
    let present = account_of(partner).with_context(|| format!("the account of {name} is not known here"))?;
    let lists = known
        .consortiums
        .get(consortium)
        .into_iter()
        .flat_map(|it| &it.spec.revocations);
    ensure!(
        !lists.flat_map(|it| &it.accounts).any(|it| it.parse() == Ok(present)),
        "the account of {name} is revoked, so it gets no new key. To return, the company must join as a new agency"
    );
    let mut entry = entry_with_key(known, name, inspect::key_hash(&keys.ca_key))?;
    let written = partner.spec.external.as_ref().and_then(effective_account);
    let mut accounts = ConfirmedKeys::of(known, name.as_str()).accounts();
    for account in written.into_iter().chain([present, keys.account]) {
        accounts.extend((!accounts.contains(&account)).then_some(account));
    }
    ensure!(accounts.last() == Some(&keys.account), "{}", replaced_before(name));
    entry.governance_accounts = accounts.iter().map(ToString::to_string).collect();
    entry.certificate_signing_request = keys.request.clone().or(entry.certificate_signing_request);
    record(known, entry)
}

/// Builds the confirmation that the key with `hash` in the bundle's `agency` follows all of its keys that are known.
fn entry_for_hash(
    known: &NamespaceManifests,
    name: &AgencyName,
    agency: &Agency,
    hash: AgencyKeyHash,
) -> anyhow::Result<KeyConfirmation> {
    let partner = partner(known, name)?;
    let external = agency.spec.external.as_ref();
    let external = external.filter(|_| partner.spec.consortium == agency.spec.consortium);
    let external = external.with_context(|| format!("the bundle's {name} is not of your consortium"))?;
    let confirmed = ConfirmedKeys::of(known, name.as_str());
    let unchanged = AgencyData::parse(external).and_then(|data| {
        let request = data.request.filter(|_| requested_key(agency) == Some(hash));
        let account = request.map_or(data.account, |(request, _)| request.governance_account);
        confirmed.check_account(account_of(partner), account)
    });
    if let Err(error) = unchanged {
        bail!(refusal(&ObjectRef::Agency(name.clone()), error));
    }
    let consortium = known.consortiums.get(agency.spec.consortium.as_str());
    let is_registrar = consortium.is_some_and(|it| it.spec.registrar.is_some());
    let request = external.certificate_signing_request.clone();
    Ok(KeyConfirmation {
        certificate_signing_request: request.filter(|_| is_registrar && requested_key(agency) == Some(hash)),
        ..entry_with_key(known, name, hash)?
    })
}

/// Returns the partner's confirmation with `hash` as its last CA key.
fn entry_with_key(
    known: &NamespaceManifests,
    name: &AgencyName,
    hash: AgencyKeyHash,
) -> anyhow::Result<KeyConfirmation> {
    let partner = partner(known, name)?;
    let confirmed = ConfirmedKeys::of(known, name.as_str());
    let written = certified_key(partner).or_else(|| requested_key(partner));
    let mut key_hashes = confirmed.hashes().to_vec();
    for key in written.into_iter().chain(accepted_key(partner)).chain([hash]) {
        if !key_hashes.contains(&key.to_string()) {
            key_hashes.push(key.to_string());
        }
    }
    ensure!(
        key_hashes.last() == Some(&hash.to_string()),
        "{}",
        replaced_before(name)
    );
    let request = confirmed
        .request()
        .filter(|(it, _)| inspect::key_hash(&it.public_key) == hash);
    Ok(KeyConfirmation {
        agency: name.to_string(),
        key_hashes,
        governance_accounts: confirmed.accounts().iter().map(ToString::to_string).collect(),
        certificate_signing_request: request.map(|(_, pem)| pem),
    })
}

fn replaced_before(name: &AgencyName) -> String {
    format!("{name} has replaced this key before, and a replaced key never returns; ask for its newest bundle")
}

/// Puts `entry` into the Consortium of its agency in `known`, and returns the new value of that field.
fn record(known: &mut NamespaceManifests, entry: KeyConfirmation) -> anyhow::Result<Confirmation> {
    let agency = known.agencies.get(entry.agency.as_str());
    let consortium = agency.map(|it| it.spec.consortium.clone()).unwrap_or_default();
    let object = known.consortiums.get_mut(consortium.as_str());
    let object = object.with_context(|| format!("there is no Consortium {consortium} here"))?;
    let entries = &mut object.spec.confirmed_keys;
    entries.retain(|it| it.agency != entry.agency);
    entries.push(entry);
    entries.sort_by(|one, other| one.agency.cmp(&other.agency));
    let entries = entries.clone();
    Ok(Confirmation { consortium, entries })
}

/// Removes the objects of an agency from `bundle`, unless its certificate there is for the key with `hash`.
fn drop_uncertified(bundle: &mut NamespaceManifests, name: &AgencyName, hash: AgencyKeyHash) {
    if bundle.agencies.get(name).and_then(certified_key) != Some(hash) {
        bundle.agencies.remove(name);
        bundle.nodes.retain(|_, node| node.spec.agency != name.as_str());
    }
}

fn partner<'a>(known: &'a NamespaceManifests, name: &AgencyName) -> anyhow::Result<&'a Agency> {
    let partner = known.agencies.get(name).filter(|it| it.spec.external.is_some());
    partner.with_context(|| {
        format!("{name} is not one of your partners; an agency that is new to you needs --phrase instead")
    })
}

/// Returns the account in a partner's accepted certificate, or else in its manifest.
fn account_of(partner: &Agency) -> Option<Address> {
    let written = effective_account(partner.spec.external.as_ref()?);
    partner
        .status
        .as_ref()
        .and_then(|it| known_account(&it.into()))
        .or(written)
}

fn accepted_key(partner: &Agency) -> Option<AgencyKeyHash> {
    hash_of(partner.status.as_ref()?.certificate.as_deref()?)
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
