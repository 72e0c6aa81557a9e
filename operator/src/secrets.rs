//! Determines which Secret holds each private key, checks that a manifest may use it, and decodes the contents of
//! Secrets. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_key_files::{PASSPHRASE, certificate_over};
use althing_planner::kinds::bridge::recorded_agents;
use althing_planner::kinds::consortium;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgentName, BridgeName};
use althing_planner::pki::{KeyError, PrivateKey, inspect};
use althing_planner::plan::signer::ObservedReference;
use althing_planner::plan::{FileDigest, Identity, KeyState, PublicKey};
use althing_planner::sdk;
use k8s_openapi::api::core::v1::Secret;

use crate::names::{self, label};

/// The entry that holds the certificate in a user-provided TLS Secret.
pub const PROVIDED_CERTIFICATE_FILE: &str = "tls.crt";

/// The Secret in which an identity's private key is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyLocation {
    pub secret: String,
    /// Whether a user provides the Secret through `spec.registrar.secretName`. The operator then only reads it, and
    /// never creates or labels it.
    pub is_provided: bool,
    /// The public key as the owning manifest's status records it: as a node ID, an account or a certificate.
    pub recorded: Option<String>,
}

impl KeyLocation {
    /// Returns whether the owning manifest's status records `key`. That proves that the manifest has used the key
    /// before, because only the operator writes statuses.
    fn has_recorded(&self, key: &PublicKey) -> bool {
        self.recorded.as_deref().is_some_and(|text| {
            key.node_id().is_some_and(|id| text.parse().ok() == Some(id))
                || key.account().is_some_and(|account| text.parse().ok() == Some(account))
                || inspect::first(text).is_ok_and(|certificate| certificate.key() == Some(*key))
        })
    }
}

/// Returns the node ID, account or certificate that a manifest's status records for `identity`. A Consortium's status
/// is ignored, because it may show a certificate that the manifest merely trusts.
fn recorded(manifests: &NamespaceManifests, identity: &Identity) -> Option<String> {
    match identity {
        Identity::Node(name) => manifests.nodes.get(name)?.status.as_ref()?.node_id.clone(),
        Identity::AgencyCa(_) | Identity::ReplacementCa(_) => {
            let (name, _) = identity.as_agency_ca()?;
            manifests.agencies.get(name)?.status.as_ref()?.certificate.clone()
        }
        Identity::Governance(_) | Identity::ReplacementGovernance(_) => {
            let (name, _) = identity.as_governance()?;
            let status = manifests.agencies.get(name)?.status.as_ref()?;
            let is_in_use = Identity::voting_key(name, status.governance_key) == *identity;
            status.governance_account.clone().filter(|_| is_in_use)
        }
        Identity::Agent(name) => {
            let found = agents_in_status(manifests, name.bridge()).find(|(agent, _)| agent == name);
            found.map(|(_, account)| account.clone())
        }
        _ => None,
    }
}

/// Returns this namespace's bridge agents in a Bridge's status, each with its account. This includes those
/// whose agency was removed from `spec.signers` but not yet from the bridge's contracts.
fn agents_in_status<'a>(
    manifests: &'a NamespaceManifests,
    bridge: &'a BridgeName,
) -> impl Iterator<Item = (AgentName, &'a String)> {
    let status = manifests.bridges.get(bridge).and_then(|it| it.status.as_ref());
    recorded_agents(bridge, status.map_or(&[], |it| &it.signers))
}

fn own_location(manifests: &NamespaceManifests, identity: Identity) -> (Identity, KeyLocation) {
    let location = KeyLocation {
        secret: names::key_secret(&identity),
        is_provided: false,
        recorded: recorded(manifests, &identity),
    };
    (identity, location)
}

/// Returns the local agencies' later CA keys and governance keys that have a Secret among the named `secrets`. The manifests may not name
/// such a key any more, if its number was lowered.
pub(crate) fn replacement_key_locations<'a>(
    manifests: &'a NamespaceManifests,
    secrets: impl Iterator<Item = &'a str>,
) -> impl Iterator<Item = (Identity, KeyLocation)> {
    let is_local = |identity: &Identity| {
        let agency = identity
            .as_agency_ca()
            .or_else(|| identity.as_governance())
            .and_then(|(name, _)| manifests.agencies.get(name));
        agency.is_some_and(|it| it.spec.external.is_none())
    };
    let identities = secrets.filter_map(names::replacement_key).filter(is_local);
    identities.map(|identity| own_location(manifests, identity))
}

/// Returns every identity whose private key belongs in this namespace, with the Secret that holds the key.
pub fn key_locations(manifests: &NamespaceManifests) -> BTreeMap<Identity, KeyLocation> {
    let own = |identity| own_location(manifests, identity);
    let chains = manifests.consortiums.iter().flat_map(|(name, object)| {
        let registrar = object.spec.registrar.as_ref();
        let provided = registrar.and_then(|registrar| registrar.secret_name.as_ref());
        let provided = provided.map(|secret| KeyLocation {
            secret: secret.clone(),
            is_provided: true,
            recorded: None,
        });
        let keys = consortium::known_chain_keys(name, registrar).into_iter().map(own);
        keys.map(move |(identity, managed)| {
            let is_provided = matches!(&identity, Identity::ChainCa(key) if key.is_provided());
            match &provided {
                Some(provided) if is_provided => (identity, provided.clone()),
                _ => (identity, managed),
            }
        })
    });
    let agencies = manifests
        .agencies
        .iter()
        .filter(|(_, object)| object.spec.external.is_none());
    let agencies = agencies.flat_map(|(name, _)| {
        let keys = manifests.keys_of_agency(name).chain(manifests.numbered_keys(name));
        keys.map(own)
    });
    let nodes = manifests
        .nodes
        .iter()
        .filter(|(_, object)| object.spec.external.is_none());
    let nodes = nodes.flat_map(|(name, _)| manifests.keys_of_node(name).map(own));
    let agents = manifests.bridges.keys().flat_map(|name| {
        let recorded = agents_in_status(manifests, name).map(|(agent, _)| agent);
        manifests.agents_of(name).chain(recorded).map(Identity::Agent).map(own)
    });
    let signers = manifests.signers().map(|(name, _)| own(Identity::Signer(name)));
    chains
        .chain(agencies)
        .chain(nodes)
        .chain(agents)
        .chain(signers)
        .collect()
}

/// The contents of a certificate Secret, as text by file name.
pub type PublicFiles = BTreeMap<String, String>;

/// The digests of the configuration and certificate files in the Secret for an agency's applications, by file name.
/// Storing digests keeps the cache small, whatever the Secret contains.
pub type SdkDigests = BTreeMap<&'static str, FileDigest>;

/// The public contents of one namespace's Secrets.
#[derive(Clone, Debug, Default)]
pub struct SecretContents {
    /// The public key of each identity whose key Secret exists, or the reason why it is unusable.
    pub keys: BTreeMap<Identity, KeyState>,
    /// The place of each key that is in an HSM.
    pub references: BTreeMap<Identity, ObservedReference>,
    /// The files of each certificate Secret, by the Secret's name.
    pub public: BTreeMap<String, Arc<PublicFiles>>,
    /// The digests of the configuration and certificate files in the Secret for each agency's applications. Immutable
    /// Secrets are omitted.
    pub sdk_files: BTreeMap<Identity, SdkDigests>,
    /// The certificate in each user-provided key Secret, in PEM.
    pub provided_certificate: BTreeMap<Identity, String>,
    /// The identities whose key comes from a user's TLS Secret (`tls.key`) instead of the entry that the operator
    /// writes.
    pub tls_pairs: BTreeSet<Identity>,
}

/// Returns the entries of a Secret as text, skipping those that are not valid UTF-8.
pub fn texts(secret: &Secret) -> PublicFiles {
    let data = secret.data.iter().flatten();
    let text = |(name, bytes): (&String, &k8s_openapi::ByteString)| {
        Some((name.clone(), String::from_utf8(bytes.0.clone()).ok()?))
    };
    data.filter_map(text).collect()
}

/// Returns the digests of the configuration and certificate files in the Secret for an agency's applications. Returns
/// `None` if `identity` is not `Identity::Sdk`, or if the Secret is immutable.
pub(crate) fn sdk_digests(identity: &Identity, secret: &Secret) -> Option<SdkDigests> {
    let digest = |file| {
        let bytes = secret.data.as_ref()?.get(file)?;
        Some((file, FileDigest::of(std::str::from_utf8(&bytes.0).ok()?)))
    };
    let files = [sdk::CONFIG, sdk::TRUST, sdk::CERTIFICATE].into_iter();
    (matches!(identity, Identity::Sdk(_)) && secret.immutable != Some(true)).then(|| files.filter_map(digest).collect())
}

/// Returns the manifest that a Secret's labels name as its owner, as `Kind/name`.
fn owner(secret: &Secret) -> Option<String> {
    let labels = secret.metadata.labels.as_ref()?;
    Some(format!("{}/{}", labels.get(label::KIND)?, labels.get(label::OWNER)?))
}

/// Returns the public key in `secret` if `identity` may use it, and otherwise the reason why not.
///
/// The author of a manifest determines the Secret's name, but may have no access to Secrets. The Secret's labels must
/// therefore name the manifest. An unlabelled Secret is accepted only if the manifest's status already records its key.
pub(crate) fn key_state(identity: &Identity, location: &KeyLocation, secret: &Secret) -> KeyState {
    let wanted = names::owner_of(identity);
    let name = &location.secret;
    match (owner(secret), private_key(identity, secret).map(|key| key.public())) {
        (Some(other), _) if other != wanted.to_string() => KeyState::Unreadable(format!(
            "Secret {name} already belongs to {other}; rename either that object or this one"
        )),
        (Some(_), key) => key.map_or_else(|error| KeyState::Unreadable(error.to_string()), KeyState::Present),
        (None, Ok(key)) if location.has_recorded(&key) => KeyState::Present(key),
        (None, _) => KeyState::Unreadable(format!(
            "Secret {name} is not labelled for {wanted}; if it is meant for it, run kubectl -n {} label secret {name} {}={} {}={}",
            secret.metadata.namespace.as_deref().unwrap_or_default(),
            label::KIND,
            wanted.kind(),
            label::OWNER,
            wanted.name()
        )),
    }
}

/// Why a Secret yields no private key.
#[derive(Debug, thiserror::Error)]
pub enum SecretKeyError {
    #[error("it has none of {}", .0.join(", "))]
    NoEntry([&'static str; 2]),
    #[error(transparent)]
    Unusable(KeyError),
}

/// Decodes the private key of `identity` from a Secret, using the Secret's passphrase if it has one.
///
/// # Errors
///
/// Fails if the Secret has no key entry or the key is unusable. The error never contains key material.
pub fn private_key(identity: &Identity, secret: &Secret) -> Result<PrivateKey, SecretKeyError> {
    let data = secret.data.as_ref();
    // The operator's own file, and that of a user-provided TLS Secret.
    let files = [names::key_file(identity), names::PROVIDED_KEY_FILE];
    let found = files.iter().find_map(|file| data?.get(*file));
    let bytes = found.ok_or(SecretKeyError::NoEntry(files))?;
    PrivateKey::in_secret(identity.purpose(), &bytes.0, entry(secret, PASSPHRASE)).map_err(SecretKeyError::Unusable)
}

pub(crate) fn entry<'a>(secret: &'a Secret, name: &str) -> Option<&'a [u8]> {
    Some(&secret.data.as_ref()?.get(name)?.0)
}

/// Returns the certificate for `key` from a user-provided Secret. If the entry `tls.crt` has no
/// certificate, returns the beginning of its text, so that the planner can report what is wrong.
pub(crate) fn provided_certificate(key: &PublicKey, secret: &Secret) -> Option<String> {
    let file = entry(secret, PROVIDED_CERTIFICATE_FILE)?;
    let found = certificate_over(key.point()?.as_bytes(), file);
    Some(found.unwrap_or_else(|_| String::from_utf8_lossy(file).chars().take(16 << 10).collect()))
}
