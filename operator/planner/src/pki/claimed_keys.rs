//! Reads the two keys of an agency from its signing request or its certificate.

use althing_types::{Address, NodeId};

use super::{governance_proof, inspect, request};

/// A CA key and a governance account that are claimed for an agency. Only the agency's phrase verifies them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimedKeys {
    pub ca_key: NodeId,
    pub account: Address,
    /// The signing request in PEM, if the keys come from one.
    pub request: Option<String>,
}

impl ClaimedKeys {
    /// Reads the keys from a signing request or a certificate in PEM. Returns `None` if it is invalid or names no account.
    ///
    /// A request proves that the account belongs to the CA key's holder. A certificate does not, because the registrar can
    /// write any account into it, so one from outside needs [`Self::of_certificate`].
    pub fn read(pem: &str) -> Option<Self> {
        if let Ok(request) = request::verify(pem) {
            return Some(Self {
                ca_key: request.public_key,
                account: request.governance_account,
                request: Some(pem.to_owned()),
            });
        }
        let certificate = inspect::first(pem).ok()?;
        Some(Self {
            ca_key: certificate.public_key?,
            account: certificate.governance_account?,
            request: None,
        })
    }

    /// Reads the keys from a certificate in PEM, if `proof` is the signature of its governance account over its key.
    pub fn of_certificate(pem: &str, proof: Option<&str>) -> Option<Self> {
        let signer = governance_proof::signer(proof?, &inspect::first(pem).ok()?.key()?)?;
        Self::read(pem).filter(|keys| keys.account == signer)
    }
}
