//! The signed form in which an agency's bundle (its certificates, addresses and other public data) is gossiped between
//! nodes. Nodes verify the signature, in `node/replication/src/bundles`, but do not parse the body.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{B512, keccak256};
use althing_crds::v1alpha1::{ExternalAgency, ExternalNode};
use althing_types::B256;
use serde::{Deserialize, Serialize};

use crate::name::{AgencyName, ConsortiumName, NodeName};
use crate::pki::signature;
use crate::plan::PublicKey;

/// The domain separator of bundle signatures, which distinguishes a bundle of public agency data from anything else
/// that an agency's key signs.
const DOMAIN: &[u8] = b"althing/bundle/v1";
/// The maximum size of a bundle's certificate and body together, in bytes. Nodes enforce the same limit.
pub const BUNDLE_BYTES_MAX: usize = 128 << 10;

/// An agency's public data with its signature, as sent in the RPC method `althing_exchangeBundles`.
///
/// The strings are hex-encoded. The limits on JSON input count brackets even inside strings, and another agency
/// controls the contents of these strings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedBundle {
    /// The agency certificate in PEM.
    #[serde(with = "hex_text")]
    pub certificate: String,
    /// The bundle's sequence number, which increases whenever the certificate or the body changes.
    pub sequence: u64,
    /// The bundle's [`Contents`], serialised as JSON.
    #[serde(with = "hex_text")]
    pub body: String,
    /// The agency's signature over the bundle of public data: `r` followed by `s`.
    pub signature: B512,
}

/// The public data about an agency and its nodes that a gossiped bundle carries. Each object has its own attestation,
/// as in an exported bundle file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Contents {
    pub consortium: ConsortiumName,
    pub agency: AgencyName,
    /// The agency's public data. Genesis documents are omitted, because every node of the consortium receives the
    /// bundle.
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

/// Why the contents of a signed bundle of public agency data cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum BundleError {
    #[error("it has {bytes} bytes; at most {BUNDLE_BYTES_MAX} are accepted")]
    TooLarge { bytes: usize },
    #[error("it is not signed by the agency's key")]
    WrongSignature,
    #[error("its contents cannot be read; if a newer Althing has signed it, upgrade")]
    Unreadable,
}

impl SignedBundle {
    /// Returns the bytes that the agency signs: the domain separator, sequence number, length-prefixed certificate and
    /// body.
    pub fn signed(&self) -> Vec<u8> {
        let length = self.certificate.len() as u64;
        let certificate = self.certificate.as_bytes();
        let body = self.body.as_bytes();
        [
            DOMAIN,
            &self.sequence.to_be_bytes(),
            &length.to_be_bytes(),
            certificate,
            body,
        ]
        .concat()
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

    /// Returns the size of the certificate and the body together, in bytes.
    pub const fn bytes(&self) -> usize {
        self.certificate.len() + self.body.len()
    }

    /// Verifies that `key` has signed the bundle of public agency data, and parses its contents.
    pub fn open(&self, key: &PublicKey) -> Result<Contents, BundleError> {
        if self.bytes() > BUNDLE_BYTES_MAX {
            return Err(BundleError::TooLarge { bytes: self.bytes() });
        }
        if !signature::verify(key, &self.signed(), self.signature.as_slice()) {
            return Err(BundleError::WrongSignature);
        }
        // The parser's message is dropped, because it would quote the sender's text.
        let contents = serde_json::from_str(&self.body).map_err(|_| BundleError::Unreadable)?;
        // Accepting only the encoder's own output refuses padding, repeated keys and unknown fields.
        let is_canonical = serde_json::to_string(&contents).is_ok_and(|it| it == self.body);
        is_canonical.then_some(contents).ok_or(BundleError::Unreadable)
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
