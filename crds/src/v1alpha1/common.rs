//! Types shared by several kinds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A domain-separated signature of an agency key over public data.
///
/// It is serialised as an opaque string (module `opaque`), whose format includes the names and order of these fields.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(remote = "Self", rename_all = "camelCase")]
pub struct Attestation {
    /// The version of the signed data, which increases with every change. A number below the last accepted one is
    /// refused.
    pub sequence: i64,
    /// The signature by the agency's key: its values r and s, as 128 hex digits.
    pub signature: String,
    /// The opaque string from which this value was read, if it could not be decoded. The other fields are then empty.
    #[serde(skip)]
    pub undecoded: Option<String>,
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
pub enum PublicDataSource {
    /// The public data of the agency or node comes from its manifest.
    Manifest,
    /// The public data of the agency or node arrived by gossip between nodes, signed by the agency.
    Peers,
}
