//! A Group's links to other groups.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// This group's end of a link to another group, its peer.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedLink {
    /// The peer's EVM chain id, by which contracts address it.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub chain_id: i64,
    /// The text that `althing link offer` has written for the peer. It names the peer's genesis and sealers.
    #[schemars(length(min = 4, max = 260), regex(pattern = "^v1\\.[0-9a-f]+$"))]
    pub offer: String,
    /// For how many days after the peer's newest announcement its sealers are believed. 0 closes the link.
    #[schemars(range(min = 0, max = 365))]
    pub trust_days: i32,
    /// A number that both ends must share, 1 at first. Raising it abandons all messages that have not been executed.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub generation: i32,
    /// The number of this change: the count of votes that have changed this link, plus one. The first change has the number 1.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub change: i64,
}

/// A relayer that the operator runs for one of the group's links, in both directions. It keeps no data.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GroupRelayer {
    /// The EVM chain id of the link's peer.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub chain_id: i64,
    /// The Agency of this namespace whose nodes the relayer uses, and for which its keys are generated.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// The Secret whose key `urls` lists nodes of the peer, one on each line. If they require it, it also has a `token`, or
    /// `ca.crt`, `sdk.crt` and `sdk.key`. On Kubernetes it needs the label `althing.dev/secret-of` with the value `group.NAME`.
    /// Omit it if the peer is a Group of this namespace in which the agency has a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub endpoints_secret_name: Option<String>,
}

/// The accounts with which a relayer sends. A group that restricts sending must admit the one of its edition.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct RelayerStatus {
    /// The EVM chain id of the link's peer.
    pub chain_id: i64,
    /// The account in a group with standard cryptography.
    #[schemars(length(max = 42))]
    pub account: String,
    /// The account in a group with SM cryptography.
    #[schemars(length(max = 42))]
    pub sm_account: String,
}
