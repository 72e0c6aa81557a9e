//! A travelling bundle. Nodes verify the signature over the whole, in `node/replication/src/bundles`, and do not read the body.

use std::collections::BTreeMap;

use alloy_primitives::{B512, keccak256};
use althing_crds::v1alpha1::{ExternalAgency, ExternalNode};
use althing_types::B256;
use serde::{Deserialize, Serialize};

use crate::name::{AgencyName, ConsortiumName, NodeName};
use crate::pki::signature;
use crate::plan::PublicKey;

/// Keeps a bundle apart from everything else that an agency's key signs.
const DOMAIN: &[u8] = b"althing/bundle/v1";
/// The certificate and the body together. Nodes have the same bound.
pub const BUNDLE_BYTES_MAX: usize = 128 << 10;

/// The form of `althing_exchangeBundles`. Its texts are written in hex: budgets charge JSON by its brackets, also those inside strings, and
/// a partner chooses these.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedBundle {
    /// The agency certificate in PEM.
    #[serde(with = "hex_text")]
    pub certificate: String,
    /// Grows with every change of the certificate or the body.
    pub sequence: u64,
    /// [`Contents`] as JSON.
    #[serde(with = "hex_text")]
    pub body: String,
    /// r and s of the agency key's signature.
    pub signature: B512,
}

/// The facts in a bundle. Each object has its own attestation, as in a file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Contents {
    pub consortium: ConsortiumName,
    pub agency: AgencyName,
    /// Without genesis documents, because every node of the consortium gets the bundle.
    pub facts: ExternalAgency,
    pub nodes: BTreeMap<NodeName, ExternalNode>,
    /// From the registrar's namespace: the present certificates of the agencies that it admits, in PEM.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub issued: BTreeMap<AgencyName, String>,
}

impl SignedBundle {
    /// The bytes that the agency signs.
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

    /// Names the bundle towards nodes.
    pub fn digest(&self) -> B256 {
        keccak256(self.signed())
    }

    /// Orders the bundles of one agency as nodes do.
    pub fn version(&self) -> (u64, B256) {
        (self.sequence, self.digest())
    }

    pub const fn bytes(&self) -> usize {
        self.certificate.len() + self.body.len()
    }

    /// The contents, if this key has signed them.
    ///
    /// # Errors
    /// A sentence about the bundle.
    pub fn open(&self, key: &PublicKey) -> Result<Contents, String> {
        if self.bytes() > BUNDLE_BYTES_MAX {
            return Err(format!(
                "it has {} bytes; at most {BUNDLE_BYTES_MAX} are accepted",
                self.bytes()
            ));
        }
        if !signature::verify(key, &self.signed(), self.signature.as_slice()) {
            return Err("it is not signed by the agency's key".to_owned());
        }
        // The parser's words would quote the sender.
        let unreadable = |_| "its contents cannot be read; if a newer Althing has signed it, upgrade".to_owned();
        serde_json::from_str(&self.body).map_err(unreadable)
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
