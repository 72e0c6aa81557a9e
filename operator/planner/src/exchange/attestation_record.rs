//! The stored form of attestations, and the orders to create new ones. An attestation is a numbered signature of a
//! local agency or the registrar over public data.

use std::collections::BTreeMap;

use alloy_primitives::Bytes;
use althing_crds::v1alpha1::{AgencyTrust, Attestation};
use althing_types::B256;
use serde::{Deserialize, Serialize};

use crate::pki::{PrivateKey, SignError, governance_proof, signature};
use crate::plan::Identity;

/// The stored form of a key's latest signature over one object's public data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AttestationRecord {
    /// The attestation's sequence number, which increases whenever the signed data changes.
    pub sequence: i64,
    /// The hash of the signed data. A new signature is needed when the current data has another hash.
    #[serde(rename = "facts")]
    pub data_hash: B256,
    /// The signature's values r and s, as 128 hex digits.
    pub signature: String,
    /// The signed report of which certificates the agency's nodes trust, reused while they do not answer. It is written
    /// together with the signature, so that a crash cannot separate them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// The checkpoint (trusted block) that was signed with a genesis hash. It is reused until the group's sealers or
    /// quorum recoveries change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<String>,
    /// For an agency's statement about itself, the governance account's signature over the key that has signed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_proof: Option<String>,
}

impl AttestationRecord {
    /// Returns the sequence number and signature in the form that manifests use.
    pub fn attestation(&self) -> Attestation {
        Attestation {
            sequence: self.sequence,
            signature: self.signature.clone(),
            undecoded: None,
        }
    }
}

/// An agency's latest attestations (signatures over public data), by `Kind/name`. Entries outlive their objects, so
/// that a sequence never restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Attestations(pub BTreeMap<String, AttestationRecord>);

impl Attestations {
    /// Parses stored attestations from JSON. Malformed text gives an empty set, so everything is signed again,
    /// continuing from the sequence numbers in the statuses.
    pub fn read(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    /// Serialises the attestations (signatures over public data) as JSON for storage.
    pub fn to_text(&self) -> String {
        // Serialisation cannot fail, because the values are only strings and numbers.
        serde_json::to_string_pretty(self).unwrap_or_default()
    }
}

/// A message that needs a signature, with the data to store beside that signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UnsignedStatement {
    /// The object that the statement is about, as `Kind/name`.
    pub object: String,
    /// The sequence number of the new attestation (signature over public data).
    pub sequence: i64,
    /// The hash of the data to sign, which is stored to detect later changes.
    #[serde(rename = "facts")]
    pub data_hash: B256,
    /// The bytes to sign; the key's cryptographic edition determines the hash.
    pub message: Bytes,
    /// The report of which certificates the agency's nodes trust, if the statement includes one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// The text of a group's checkpoint (trusted block), if the statement includes one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<String>,
}

impl UnsignedStatement {
    fn is_about_agency(&self) -> bool {
        self.object.starts_with("Agency/")
    }
}

/// An instruction to sign statements with one key, and to store the signatures with that key's existing attestations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AttestationOrder {
    /// The identity whose key signs: an agency's key, the root CA key, or a node's key for its proof.
    pub signer: Identity,
    /// The governance key that signs the agency's CA key, if `signer` is one. Without it, the existing proof is kept.
    #[serde(skip)]
    pub governance: Option<Identity>,
    /// The signer's existing attestations.
    pub before: Attestations,
    pub unsigned: Vec<UnsignedStatement>,
}

impl AttestationOrder {
    /// Returns the governance identity whose key [`Self::sign`] needs as well. There is one if an agency signs the
    /// statement about itself.
    pub fn governance_signer(&self) -> Option<Identity> {
        let is_needed = self.unsigned.iter().any(UnsignedStatement::is_about_agency);
        self.governance.clone().filter(|_| is_needed)
    }

    /// Signs all statements with `key`, and returns the existing attestations updated with the new ones.
    /// `governance` is the key of [`Self::governance_signer`].
    ///
    /// # Errors
    ///
    /// Fails if `key` is of a kind that cannot sign attestations, or if the HSM of either key cannot be used.
    pub fn sign(&self, key: &PrivateKey, governance: Option<&PrivateKey>) -> Result<Attestations, SignError> {
        let mut all = self.before.clone();
        for wanted in &self.unsigned {
            let signature = signature::sign(key, &wanted.message)?;
            let governance = if wanted.is_about_agency() { governance } else { None };
            let proof = governance.map(|it| governance_proof::sign(it, &key.public()));
            let kept = || self.before.0.get(&wanted.object)?.governance_proof.clone();
            let attested = AttestationRecord {
                sequence: wanted.sequence,
                data_hash: wanted.data_hash,
                signature: alloy_primitives::hex::encode(signature),
                trust: wanted.trust.clone(),
                checkpoint: wanted.checkpoint.clone(),
                governance_proof: proof.transpose()?.or_else(kept),
            };
            all.0.insert(wanted.object.clone(), attested);
        }
        Ok(all)
    }
}
