//! Existing and pending attestations of local agencies and the registrar.

use std::collections::BTreeMap;

use alloy_primitives::Bytes;
use althing_crds::v1alpha1::{AgencyTrust, Attestation};
use althing_types::B256;
use serde::{Deserialize, Serialize};

use crate::pki::{PrivateKey, signature};
use crate::plan::Identity;

/// An agency's latest attestation of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AttestationRecord {
    /// The number of the signature.
    pub sequence: i64,
    /// The fingerprint of the facts that were signed: others need a new signature.
    pub facts: B256,
    /// r and s, 128 hex digits.
    pub signature: String,
    /// The last trust report of an agency's nodes, reused while they do not answer. It is written together with the signature, so that a
    /// crash cannot separate them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// The checkpoint that was signed with a genesis hash. It is reused until the group's sealers or recoveries change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<String>,
}

impl AttestationRecord {
    /// As manifests carry it.
    pub fn attestation(&self) -> Attestation {
        Attestation {
            sequence: self.sequence,
            signature: self.signature.clone(),
        }
    }
}

/// An agency's latest attestations, by `Kind/name`. Entries outlive their objects, so that a sequence never restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Attestations(pub BTreeMap<String, AttestationRecord>);

impl Attestations {
    /// Read from a record. One that cannot be read is as none: everything is signed again, with the numbers statuses remember.
    pub fn read(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    /// The record.
    pub fn to_text(&self) -> String {
        // Texts and numbers only: there is nothing that JSON could not hold.
        serde_json::to_string_pretty(self).unwrap_or_default()
    }
}

/// One statement to sign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UnsignedStatement {
    /// `Kind/name` of the object.
    pub object: String,
    /// The number of the signature.
    pub sequence: i64,
    /// The fingerprint of the facts.
    pub facts: B256,
    /// The bytes to sign; the key's edition determines the hash.
    pub message: Bytes,
    /// The trust report of the agency's nodes, if the facts include one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// The checkpoint of a group, if the facts include one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<String>,
}

/// Statements for a key to sign, and what stays of its record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AttestationOrder {
    /// An agency's key or the chain key.
    pub signer: Identity,
    /// The signer's existing attestations.
    pub before: Attestations,
    pub unsigned: Vec<UnsignedStatement>,
}

/// A key that attests nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key is an account's; accepted: the key that the agency's certificate is over")]
pub struct AttestationKeyError;

impl AttestationOrder {
    /// The record with everything signed. The same order gives the same record.
    ///
    /// # Errors
    /// The key cannot sign.
    pub fn sign(&self, key: &PrivateKey) -> Result<Attestations, AttestationKeyError> {
        let mut all = self.before.clone();
        for wanted in &self.unsigned {
            let signature = signature::sign(key, &wanted.message).ok_or(AttestationKeyError)?;
            let attested = AttestationRecord {
                sequence: wanted.sequence,
                facts: wanted.facts,
                signature: alloy_primitives::hex::encode(signature),
                trust: wanted.trust.clone(),
                checkpoint: wanted.checkpoint.clone(),
            };
            all.0.insert(wanted.object.clone(), attested);
        }
        Ok(all)
    }
}
