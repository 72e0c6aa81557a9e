//! The signed form in which an agency's data is gossiped between nodes. Nodes verify the signature, in
//! `node/replication/src/bundles`, but do not parse the body.
//!
//! An agency's *public bundle* has its certificates and addresses, and reaches every node. A *group bundle* has what the
//! agency says about one group, and reaches only the nodes of its *audience*, the other agencies in that group.

use std::borrow::Borrow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{B512, keccak256};
use althing_crds::v1alpha1::{ExternalAgency, ExternalNode, OfferTerms, SignedGenesis, SignedRequests};
use althing_types::B256;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::exchange::offer;
use crate::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use crate::pki::{inspect, signature};
use crate::plan::PublicKey;

/// The domain separators that distinguish the two kinds of bundle from each other, and from anything else that an
/// agency's key signs.
const PUBLIC_DOMAIN: &[u8] = b"althing/bundle/v1";
const GROUP_DOMAIN: &[u8] = b"althing/group-bundle/v1";
/// The maximum size of one bundle, as [`SignedBundle::bytes`] counts it. Nodes enforce this and the following limits too.
pub const BUNDLE_BYTES_MAX: usize = 128 << 10;
/// The maximum number of keys in the audience of a group bundle.
pub(crate) const AUDIENCE_MAX: usize = 256;
/// The maximum number of group bundles of one agency key. The Agency schema allows as many genesis hashes and requests.
pub(crate) const GROUPS_MAX: usize = 64;
/// The maximum combined size of the group bundles of one agency key.
pub(crate) const GROUP_BYTES_MAX: usize = 256 << 10;
/// The maximum size of a group bundle with an offer. Only operators enforce this limit.
const OFFER_BYTES_MAX: usize = 16 << 10;

/// An agency's public bundle or group bundle with its signature, as sent in the RPC method `althing_exchangeBundles`.
///
/// The strings are hex-encoded. The limits on JSON input count brackets even inside strings, and another agency
/// controls the contents of these strings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedBundle {
    /// The agency certificate in PEM.
    #[serde(with = "hex_text")]
    pub certificate: String,
    /// The bundle's sequence number, which increases whenever another of the signed fields changes.
    pub sequence: u64,
    /// The number of the group that a group bundle is about, or `None` in a public bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<u32>,
    /// The hashes of the agency keys whose nodes may read a group bundle, in strictly ascending order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub audience: Vec<B256>,
    /// The bundle's [`Contents`] or [`GroupContents`], serialised as JSON.
    #[serde(with = "hex_text")]
    pub body: String,
    /// The agency's signature over the bundle of public data: `r` followed by `s`.
    pub signature: B512,
}

/// The public data about an agency and its nodes that a public bundle carries. Each object has its own attestation,
/// as in an exported bundle file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Contents {
    pub consortium: ConsortiumName,
    pub agency: AgencyName,
    /// The agency's public data. It has no `genesis` and no `requests`, because every node of the consortium receives it.
    #[serde(rename = "facts")]
    pub public_data: ExternalAgency,
    pub nodes: BTreeMap<NodeName, ExternalNode>,
    /// The current certificates that the consortium's root CA has issued to admitted agencies, in PEM. Empty unless the
    /// sending agency's namespace runs that CA.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub issued: BTreeMap<AgencyName, String>,
    /// The hashes of the CA keys that the sending agency accepts for its partners. They only tell an agency which partners
    /// have yet to confirm its new key.
    #[serde(default, rename = "knownKeys", skip_serializing_if = "BTreeSet::is_empty")]
    pub known_keys: BTreeSet<String>,
}

/// What an agency says about one group in a group bundle. All entries name that group. A bundle without entries withdraws
/// an offer, by replacing it in the nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupContents {
    pub consortium: ConsortiumName,
    pub agency: AgencyName,
    pub group: GroupName,
    /// The genesis hash and the checkpoint that the agency has signed, without the genesis document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub genesis: Option<SignedGenesis>,
    /// The agency's open requests for node roles or a committee seat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests: Option<SignedRequests>,
    /// The terms on which the agency offers the group to its other founders, until it has started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offer: Option<OfferTerms>,
}

impl GroupContents {
    /// Returns whether the bundle makes or withdraws an offer.
    pub(crate) const fn concerns_offer(&self) -> bool {
        self.offer.is_some() || (self.genesis.is_none() && self.requests.is_none())
    }
}

/// Why the contents of a signed bundle of public agency data cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum BundleError {
    #[error("it has {bytes} bytes; at most {BUNDLE_BYTES_MAX} are accepted")]
    TooLarge { bytes: usize },
    #[error("it is not signed by the agency's key")]
    WrongSignature,
    #[error("its contents cannot be read; if a newer Althing has signed it, upgrade")]
    Unreadable,
    #[error("it is a public bundle and has data about groups, which belongs in group bundles")]
    NamesGroups,
    #[error("its offer to open a group is not valid: {0}")]
    InvalidOffer(String),
}

impl SignedBundle {
    /// Returns the bytes that the agency signs: a domain separator, the sequence number, the group and audience of a group
    /// bundle, the length-prefixed certificate and the body.
    pub fn signed(&self) -> Vec<u8> {
        let mut signed = self.group.map_or(PUBLIC_DOMAIN, |_| GROUP_DOMAIN).to_vec();
        signed.extend(self.sequence.to_be_bytes());
        if let Some(group) = self.group {
            signed.extend(group.to_be_bytes());
            signed.extend((self.audience.len() as u64).to_be_bytes());
            signed.extend(self.audience.iter().flat_map(|key| key.0));
        }
        signed.extend((self.certificate.len() as u64).to_be_bytes());
        signed.extend(self.certificate.as_bytes());
        signed.extend(self.body.as_bytes());
        signed
    }

    /// Returns the Keccak-256 hash of the signed bytes, by which nodes identify the bundle of public agency data.
    pub fn digest(&self) -> B256 {
        keccak256(self.signed())
    }

    /// Returns the sequence number and digest. Of two versions of one agency's signed public data, nodes keep the one
    /// with the greater pair.
    pub fn version(&self) -> (u64, B256) {
        (self.sequence, self.digest())
    }

    /// Returns the size of the certificate, the audience and the body together, in bytes.
    pub const fn bytes(&self) -> usize {
        self.certificate.len() + self.audience.len() * size_of::<B256>() + self.body.len()
    }

    /// Returns the key of the bundle's certificate. Nothing about that key is verified.
    pub fn signer(&self) -> Option<PublicKey> {
        inspect::first(&self.certificate).ok()?.key()
    }

    /// Verifies that the bundle is within the size limit, and that `key` has signed it.
    pub fn verify(&self, key: &PublicKey) -> Result<(), BundleError> {
        if self.bytes() > BUNDLE_BYTES_MAX {
            return Err(BundleError::TooLarge { bytes: self.bytes() });
        }
        let is_signed = signature::verify(key, &self.signed(), self.signature.as_slice());
        is_signed.then_some(()).ok_or(BundleError::WrongSignature)
    }

    /// Verifies that `key` has signed this public bundle, and parses its contents.
    pub fn open(&self, key: &PublicKey) -> Result<Contents, BundleError> {
        self.verify(key)?;
        let contents: Contents = self.parse()?;
        let data = &contents.public_data;
        let is_public = self.group.is_none() && self.audience.is_empty();
        if !is_public || !data.genesis.is_empty() || !data.requests.is_empty() {
            return Err(BundleError::NamesGroups);
        }
        Ok(contents)
    }

    /// Verifies that `key` has signed this group bundle, and parses its contents.
    pub fn open_group(&self, key: &PublicKey) -> Result<GroupContents, BundleError> {
        self.verify(key)?;
        let contents: GroupContents = self.parse()?;
        let group = contents.group.as_str();
        let is_consistent = self.group.is_some()
            && contents
                .genesis
                .iter()
                .all(|it| it.group == group && it.document.is_none())
            && contents.requests.iter().all(|it| it.group == group);
        if !is_consistent {
            return Err(BundleError::Unreadable);
        }
        self.check_offer(&contents).map_err(BundleError::InvalidOffer)?;
        Ok(contents)
    }

    /// Checks that an offer in `contents` is well-formed, is about this bundle's group, and comes from one of its founders.
    fn check_offer(&self, contents: &GroupContents) -> Result<(), String> {
        let Some(terms) = &contents.offer else { return Ok(()) };
        if self.bytes() > OFFER_BYTES_MAX {
            return Err(format!("it has more than {OFFER_BYTES_MAX} bytes"));
        }
        offer::check(terms)?;
        let is_canonical = |hash: &str| hash.parse::<B256>().is_ok_and(|it| it.to_string() == hash);
        let is_signed = contents.genesis.as_ref().is_some_and(|it| is_canonical(&it.hash));
        let is_same_group = terms.group == contents.group.as_str() && u32::try_from(terms.group_id).ok() == self.group;
        if !is_signed || !is_same_group {
            return Err("it does not come with the signed genesis hash of the same group".to_owned());
        }
        if terms.founders.iter().all(|it| it.agency != contents.agency.as_str()) {
            return Err("its sender is not among the founders".to_owned());
        }
        Ok(())
    }

    /// Parses the body without verifying the signature.
    pub(super) fn parse<T: Serialize + DeserializeOwned>(&self) -> Result<T, BundleError> {
        // The parser's message is dropped, because it would quote the sender's text.
        let contents = serde_json::from_str(&self.body).map_err(|_| BundleError::Unreadable)?;
        // Accepting only the encoder's own output refuses padding, repeated keys and unknown fields.
        let is_canonical = serde_json::to_string(&contents).is_ok_and(|it| it == self.body);
        is_canonical.then_some(contents).ok_or(BundleError::Unreadable)
    }
}

/// Removes the group bundles of one key that a node would not hold: those with the lowest sequence numbers, as far as the
/// limits on their number and size require.
pub(super) fn retain_newest<K, B: Borrow<SignedBundle>>(bundles: &mut BTreeMap<K, B>)
where
    K: Ord + Clone,
{
    let all = bundles.iter().map(|(name, it)| (name.clone(), it.borrow()));
    let mut newest_first: Vec<_> = all.filter(|(_, it)| it.group.is_some()).collect();
    newest_first.sort_by_key(|(_, it)| Reverse((it.sequence, it.group)));
    let mut bytes = 0;
    let excess = newest_first
        .into_iter()
        .enumerate()
        .filter_map(|(position, (name, bundle))| {
            bytes += bundle.bytes();
            (position >= GROUPS_MAX || bytes > GROUP_BYTES_MAX).then_some(name)
        });
    for name in excess.collect::<Vec<_>>() {
        bundles.remove(&name);
    }
}

mod hex_text {
    use alloy_primitives::Bytes;
    use serde::de::Error as _;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&alloy_primitives::hex::encode_prefixed(text))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        String::from_utf8(Bytes::deserialize(deserializer)?.into()).map_err(D::Error::custom)
    }
}
