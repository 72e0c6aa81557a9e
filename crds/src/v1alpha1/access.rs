//! The types of an Agency's `spec.clientKeys` and `status.access`, which say whose certificates its nodes accept.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The client keys that an agency's nodes accept, besides the two that the operator generates. Each entry is the SHA-256
/// hash of a public key, as 64 hex digits. A key that is removed from these lists is revoked for good.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ClientKeys {
    /// The keys of certificates that may administer the agency's nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(equal = 64), regex(pattern = "^[0-9a-f]{64}$")))]
    pub administrators: Vec<String>,
    /// The keys of certificates that may read and send transactions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), inner(length(equal = 64), regex(pattern = "^[0-9a-f]{64}$")))]
    pub applications: Vec<String>,
}

/// The keys that an agency uses with its clients, and everything that it has revoked. The operator keeps this record, so
/// that neither an older manifest nor a restored Secret readmits a key or a token.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AccessRecord {
    /// The hash of each key that `spec.revokedKeys` can replace, by the key's name, such as `admin/bank`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 5))]
    pub keys: BTreeMap<String, String>,
    /// The keys in `spec.clientKeys` that the nodes accept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 144), inner(length(max = 64)))]
    pub listed_keys: Vec<String>,
    /// The hashes of the keys that have been revoked or replaced, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024), inner(length(max = 64)))]
    pub revoked_keys: Vec<String>,
    /// The revoked tokens, including those that `spec.tokens.revoked` no longer lists.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512), inner(length(max = 400)))]
    pub revoked_tokens: Vec<String>,
    /// The values of `spec.lockOut` that have taken effect, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(max = 64)))]
    pub lock_outs: Vec<String>,
    /// The highest value of `spec.tokens.sequence` that has taken effect.
    #[serde(default)]
    pub token_sequence: i64,
}

impl AccessRecord {
    /// The maximum length of `revoked_keys`.
    pub const REVOKED_KEYS_MAX: usize = 1024;
    /// The maximum length of `lock_outs`.
    pub const LOCK_OUTS_MAX: usize = 32;
    /// The maximum length of `revoked_tokens`.
    pub const REVOKED_TOKENS_MAX: usize = 512;
}
