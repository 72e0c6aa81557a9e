//! Types shared by several kinds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A domain-separated signature of an agency key over public data.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Attestation {
    /// The version of the signed data, which increases with every change. A number below the last accepted one is
    /// refused.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub sequence: i64,
    /// The signature by the agency's key: its values r and s, as 128 hex digits.
    #[schemars(length(equal = 128), regex(pattern = "^[0-9a-f]{128}$"))]
    pub signature: String,
}

/// Whether keys and data are retained or deleted when their manifest is deleted. Defaults to `Retain`.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DeletionPolicy {
    /// Keep keys and data.
    #[default]
    Retain,
    /// Delete keys and data with the manifest.
    Delete,
}

/// The origin of the public data, such as certificates and addresses, that is in use for an agency or node: `Manifest`
/// for this object's spec, or `Peers` for signed data that arrived by gossip between nodes. The data with the higher
/// sequence number is used.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum FactSource {
    /// The public data of the agency or node comes from its manifest.
    Manifest,
    /// The public data of the agency or node arrived by gossip between nodes, signed by the agency.
    Peers,
}
