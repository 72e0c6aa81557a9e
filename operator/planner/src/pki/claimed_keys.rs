//! Reads the two keys of an agency from its signing request or its certificate.

use althing_types::{Address, NodeId};

use super::{inspect, request};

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
}
