//! Validates a Consortium's spec, including the signature of its revocation list, and parses it into a
//! [`ValidatedConsortium`].

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{Consortium, ManagedRegistrar, Registrar, Revocations};
use althing_types::genesis::Cryptography;
use althing_types::{Address, AgencyKeyHash, NodeId};
use jiff::{SignedDuration, Timestamp};

use crate::kinds::certificate::Certificate;
use crate::kinds::{Outcome, PlanError, duration, edition, template};
use crate::name::{AgencyName, ChainKeyName, ConsortiumName};
use crate::pki::signature;
use crate::plan::Identity;

/// The minimum and maximum lifetime of a root CA certificate that the operator issues.
const VALIDITY: (SignedDuration, SignedDuration) = (
    SignedDuration::from_hours(24),
    SignedDuration::from_hours(100 * 365 * 24),
);
/// The domain separation tag for the root CA's signature over a revocation list.
const REVOCATIONS_TAG: &[u8] = b"althing/revocations/v2";

/// A Consortium whose spec has been parsed and validated.
#[derive(Clone, Debug, PartialEq)]
pub struct ValidatedConsortium {
    pub name: ConsortiumName,
    pub chain_id: u64,
    /// The set of algorithms (standard or SM) for the consortium's keys, certificates and hashes.
    pub cryptography: Cryptography,
    /// How the chain key (root key) is managed, or `None` if it is in another namespace.
    pub registrar: Option<KeySources>,
    /// The external agencies to which the registrar (the consortium's root CA) issues certificates, each with the
    /// fingerprint of its approved signing request.
    pub admitted: BTreeMap<AgencyName, String>,
    /// The root CA certificates in `spec.trust.certificates`, in the same order.
    pub trusted: Vec<Certificate>,
    /// The fingerprint of the root CA certificate that should issue agency certificates (`spec.trust.issuing`).
    pub issuing: Option<String>,
    /// The agencies that a rollover of the root CA certificate does not wait for, each with the time at which its
    /// waiver expires.
    pub waivers: BTreeMap<AgencyName, Timestamp>,
    pub revocations: RevocationList,
    /// The version of the revocation list, or `None` if there is no list.
    pub revocation_sequence: Option<i64>,
    /// The version of the list whose sealers are disconnected without waiting for a vote (`spec.forceRevocations`).
    pub forced_sequence: Option<i64>,
}

/// Where the root CA keys come from. At least one source is set, and both are during a move from one to the other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySources {
    pub managed: Option<ManagedKeys>,
    /// The name of a user's Secret with a root CA key (`tls.key`) and its certificate (`tls.crt`). This key counts as
    /// newer than all managed keys.
    pub secret_name: Option<String>,
}

/// The root CA keys that the operator generates once, and whose certificates it issues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManagedKeys {
    /// The lifetime of each root CA certificate.
    pub validity: SignedDuration,
    /// The numbers that identify the keys, in ascending order. Adding a number starts a rollover to a new key.
    pub keys: Vec<u16>,
}

impl ValidatedConsortium {
    /// Returns the root CA keys that the operator generates in this namespace, if any.
    pub fn managed(&self) -> Option<&ManagedKeys> {
        self.registrar.as_ref()?.managed.as_ref()
    }

    /// Returns the name of the Secret in which a user provides a root CA key, if any.
    pub fn secret_name(&self) -> Option<&str> {
        self.registrar.as_ref()?.secret_name.as_deref()
    }
}

/// The agencies and keys that are no longer trusted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RevocationList {
    /// The nodeIDs of revoked nodes.
    pub node_ids: BTreeSet<NodeId>,
    /// The governance accounts of revoked agencies.
    pub accounts: BTreeSet<Address>,
    /// The hashes of revoked CA keys and client keys.
    pub key_hashes: BTreeSet<AgencyKeyHash>,
}

impl RevocationList {
    /// Returns whether the key or the account in an agency's certificate is revoked.
    pub fn has_agency(&self, certificate: &Certificate) -> bool {
        let info = &certificate.info;
        self.key_hashes.contains(&info.key_hash)
            || info.governance_account.is_some_and(|it| self.accounts.contains(&it))
    }

    /// Returns all entries in lower-case hex. The three kinds differ in length, so they cannot be confused.
    pub fn entries(&self) -> BTreeSet<String> {
        let node_ids = self.node_ids.iter().map(ToString::to_string);
        let accounts = self.accounts.iter().map(|account| format!("{account:#x}"));
        let key_hashes = self.key_hashes.iter().map(ToString::to_string);
        node_ids.chain(accounts).chain(key_hashes).collect()
    }
}

/// Validates a Consortium's spec. Fails with a `PlanError::Stalled` that names the invalid field.
pub fn validate(name: &ConsortiumName, object: &Consortium) -> Outcome<ValidatedConsortium> {
    let spec = &object.spec;
    template::check(spec.template.as_ref())?;
    let chain_id = u64::try_from(spec.chain_id)
        .ok()
        .filter(|id| (1..=althing_crds::CHAIN_ID_MAX).contains(id));
    let chain_id = chain_id.ok_or_else(|| PlanError::field("spec.chainId", spec.chain_id, "1 to 274877906942"))?;
    if spec.registrar.is_none() && spec.trust.is_none() {
        return Err(PlanError::field(
            "spec.registrar",
            "nothing",
            "spec.registrar, or spec.trust where the chain key is elsewhere",
        ));
    }
    let trusted = spec.trust.iter().flat_map(|trust| &trust.certificates).enumerate();
    let trusted = trusted
        .map(|(index, pem)| trusted_certificate(index, pem, edition::declared(object)))
        .collect::<Outcome<Vec<_>>>()?;
    let issuing = spec.trust.as_ref().and_then(|trust| trust.issuing.clone());
    if spec.registrar.is_none() && issuing.is_none() && trusted.len() > 1 {
        return Err(PlanError::field(
            "spec.trust.issuing",
            "nothing",
            "the fingerprint of the chain certificate that signs new certificates, which must be named because several are trusted",
        ));
    }
    let registrar = spec.registrar.as_ref().map(|it| key_sources(name, it)).transpose()?;
    let revocations = match &spec.revocations {
        Some(list) => revocation_list(list, registrar.is_some(), &trusted)?,
        None => RevocationList::default(),
    };
    let admitted = spec.registrar.iter().flat_map(|registrar| &registrar.admit);
    let admitted = admitted.map(|admission| match AgencyName::new(admission.agency.clone()) {
        Ok(agency) => Ok((agency, admission.csr_fingerprint.to_ascii_lowercase())),
        Err(error) => Err(PlanError::field(
            "spec.registrar.admit",
            format!("{:?}", error.found),
            "the name of an Agency",
        )),
    });
    let waivers = spec.trust.iter().flat_map(|trust| &trust.waivers);
    let waivers = waivers.map(|waiver| match AgencyName::new(waiver.agency.clone()) {
        Ok(agency) => Ok((agency, waiver.until.0)),
        Err(error) => Err(PlanError::field(
            "spec.trust.waivers",
            format!("{:?}", error.found),
            "the name of an Agency",
        )),
    });
    Ok(ValidatedConsortium {
        name: name.clone(),
        chain_id,
        cryptography: edition::declared(object),
        registrar,
        admitted: admitted.collect::<Outcome<_>>()?,
        trusted,
        issuing,
        waivers: waivers.collect::<Outcome<_>>()?,
        revocations,
        revocation_sequence: spec.revocations.as_ref().map(|list| list.sequence),
        forced_sequence: spec.force_revocations,
    })
}

fn trusted_certificate(index: usize, pem: &str, edition: Cryptography) -> Outcome<Certificate> {
    let field = format!("spec.trust.certificates[{index}]");
    let certificate =
        Certificate::read(pem).map_err(|error| PlanError::field(&field, error, "a chain certificate in PEM"))?;
    edition::check_certificate(&field, &certificate.info, edition)?;
    if certificate.info.is_ca {
        Ok(certificate)
    } else {
        Err(PlanError::field(
            &field,
            format!("a certificate of {:?}", certificate.info.common_name),
            "a certificate authority's",
        ))
    }
}

/// Returns the root CA key numbers in `spec.registrar.managed.keys`. Skips values outside 1 to 999, which the schema
/// also refuses.
fn key_numbers(managed: &ManagedRegistrar) -> Vec<u16> {
    let numbers = managed.keys.iter().filter_map(|key| u16::try_from(*key).ok());
    numbers.filter(|number| (1..=999).contains(number)).collect()
}

/// Returns the identities of the root CA keys that `spec.registrar` currently names. The list is empty outside the
/// namespace that runs the root CA.
pub fn chain_keys(name: &ConsortiumName, registrar: Option<&Registrar>) -> Vec<Identity> {
    let managed = registrar.and_then(|it| it.managed.as_ref());
    identities(name, registrar, managed.into_iter().flat_map(key_numbers))
}

/// Returns the identities of [`chain_keys`], and those of all managed keys with lower numbers. Keys that were removed
/// from the spec are included, because they are never deleted and their certificates may still be trusted.
pub fn known_chain_keys(name: &ConsortiumName, registrar: Option<&Registrar>) -> Vec<Identity> {
    let newest = registrar.and_then(|it| key_numbers(it.managed.as_ref()?).pop());
    identities(name, registrar, 1..=newest.unwrap_or(0))
}

/// Returns the identities of the managed keys with these numbers, and that of the provided key if there is one.
fn identities(
    name: &ConsortiumName,
    registrar: Option<&Registrar>,
    numbers: impl Iterator<Item = u16>,
) -> Vec<Identity> {
    let managed = numbers.map(|number| Identity::ChainCa(ChainKeyName::new(name.clone(), number)));
    let has_secret = registrar.is_some_and(|it| it.secret_name.is_some());
    managed
        .chain(has_secret.then(|| Identity::provided_chain_ca(name.clone())))
        .collect()
}

fn key_sources(name: &ConsortiumName, registrar: &Registrar) -> Outcome<KeySources> {
    let is_reserved = |secret: &str| {
        let stem = secret.split_once('.').map_or(secret, |(stem, _)| stem);
        matches!(stem.strip_prefix(name.as_str()), Some("-chain" | "-chain-key"))
    };
    match (&registrar.managed, &registrar.secret_name) {
        (None, None) => Err(PlanError::field(
            "spec.registrar",
            "neither managed nor secretName",
            "at least one of them",
        )),
        (Some(_), Some(secret)) if is_reserved(secret) => Err(PlanError::field(
            "spec.registrar.secretName",
            secret,
            "another name, because this one is reserved for the managed keys and their certificates",
        )),
        (managed, secret_name) => Ok(KeySources {
            managed: managed.as_ref().map(managed_keys).transpose()?,
            secret_name: secret_name.clone(),
        }),
    }
}

fn managed_keys(managed: &ManagedRegistrar) -> Outcome<ManagedKeys> {
    let validity = duration::parse(
        "spec.registrar.managed.validity",
        &managed.validity,
        VALIDITY.0,
        VALIDITY.1,
    )?;
    let keys = key_numbers(managed);
    if keys.is_empty() || !keys.is_sorted_by(|one, next| one < next) {
        return Err(PlanError::field(
            "spec.registrar.managed.keys",
            format!("{:?}", managed.keys),
            "numbers from 1 to 999, ascending, each once",
        ));
    }
    Ok(ManagedKeys { validity, keys })
}

/// Parses a revocation list and verifies that one of the `trusted` root CA keys has signed it. No signature is needed
/// in the namespace that runs the root CA, where `is_own` is true.
fn revocation_list(list: &Revocations, is_own: bool, trusted: &[Certificate]) -> Outcome<RevocationList> {
    let accounts = list.accounts.iter().map(|account| {
        let accepted = "the status.governanceAccount of an Agency, 0x and 40 hex digits";
        account
            .parse::<Address>()
            .map_err(|_| PlanError::field("spec.revocations.accounts", format!("{account:?}"), accepted))
    });
    let key_hashes = list.key_hashes.iter().map(|hash| {
        let accepted = "the hash of a key, such as the status.keyHash of an Agency, 64 hex digits";
        hash.parse::<AgencyKeyHash>()
            .map_err(|_| PlanError::field("spec.revocations.keyHashes", format!("{hash:?}"), accepted))
    });
    let node_ids = list.node_ids.iter().map(|id| {
        id.parse::<NodeId>()
            .map_err(|error| PlanError::field("spec.revocations.nodeIds", error, "128 hex digits each"))
    });
    let revocations = RevocationList {
        node_ids: node_ids.collect::<Outcome<_>>()?,
        accounts: accounts.collect::<Outcome<_>>()?,
        key_hashes: key_hashes.collect::<Outcome<_>>()?,
    };
    if is_own {
        return Ok(revocations);
    }
    let wrong = |found: &str| {
        PlanError::field(
            "spec.revocations.signature",
            found,
            "a trusted chain key's signature over the list. After a rollover, the registrar repeats `revoke` to sign it with the new key",
        )
    };
    let given = list.signature.as_deref().ok_or_else(|| wrong("nothing"))?;
    let given = alloy_primitives::hex::decode(given).map_err(|_| wrong("no hex digits"))?;
    let message = revocations_message(list, &revocations);
    let mut keys = trusted.iter().filter_map(|certificate| certificate.info.key());
    if keys.any(|key| signature::verify(&key, &message, &given)) {
        Ok(revocations)
    } else {
        Err(wrong("a signature of another key or over another list"))
    }
}

/// Encodes a revocation list as the bytes that the registrar (the consortium's root CA) signs: a tag, the sequence
/// number, and the sorted entries with length prefixes.
pub fn revocations_message(given: &Revocations, list: &RevocationList) -> Vec<u8> {
    let mut message = [REVOCATIONS_TAG, &given.sequence.to_be_bytes()].concat();
    for entry in list.entries() {
        message.extend((entry.len() as u64).to_be_bytes());
        message.extend(entry.as_bytes());
    }
    message
}
