//! The file `access.json`, which tells a node who may use its client ports (docs/guides/access-control.md). The operator
//! writes it from the node's Agency, and no other agency has a say in it.

use std::collections::BTreeSet;

use alloy_primitives::keccak256;
use serde::{Deserialize, Serialize};

use crate::tokens::TokenPolicy;
use crate::{AgencyKeyHash, B256};

/// The name of the file with the [`AccessPolicy`], in the folder of the node's key.
pub const POLICY_FILE: &str = "access.json";

/// The client certificates and bearer tokens that a node accepts.
///
/// A certificate is accepted only if its key is listed here, and the list decides its role. Whoever can make the issuer
/// sign therefore gains nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AccessPolicy {
    /// The keys of the certificates that may administer the node.
    pub administrators: BTreeSet<AgencyKeyHash>,
    /// The keys of the certificates that may read and send.
    pub applications: BTreeSet<AgencyKeyHash>,
    pub tokens: TokenPolicy,
}

impl AccessPolicy {
    /// Returns the content of the file.
    pub fn render(&self) -> String {
        format!("{}\n", serde_json::json!(self))
    }

    /// Returns the digest by which a node confirms that it enforces this policy.
    pub fn digest(&self) -> B256 {
        keccak256(self.render())
    }
}
