//! The backups of a node's ledgers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Where and how often the node backs its ledgers up, while it runs.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeBackup {
    /// `s3://BUCKET/PREFIX`, or for `althing up` the absolute path of a folder. Nodes may share a target.
    #[schemars(
        length(min = 2, max = 512),
        regex(pattern = "^(s3://[a-z0-9][-a-z0-9.]*)?(/[-A-Za-z0-9_.]+)*/?$")
    )]
    pub target: String,
    /// The Secret with the key `encryption-key`, 32 or more random characters. For S3 it also has `access-key-id`, `secret-access-key` and,
    /// for a private authority, `ca.crt`. On Kubernetes it needs the label `althing.dev/secret-of`, with the name of the Node or its Agency.
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: String,
    /// The URL of the S3 server. Defaults to Amazon's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 8, max = 300),
        regex(pattern = "^https?://(\\[[0-9a-fA-F:.]+\\]|[A-Za-z0-9.-]+)(:[0-9]{1,5})?/?$")
    )]
    pub endpoint: Option<String>,
    /// The region of the bucket. Defaults to `us-east-1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = "^[-a-z0-9]+$"))]
    pub region: Option<String>,
    /// The time between two backups, such as `15m`. Defaults to `1h`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 32))]
    pub every: Option<String>,
    /// The time between two full backups. The others hold only the new blocks. Defaults to `7d`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 32))]
    pub full_every: Option<String>,
    /// The number of full backups that are kept, each with the backups after it. Defaults to 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub keep: Option<i32>,
    /// The nodeID of another node, or its first 16 digits. A node with neither a ledger nor backups of its own restores that node's backups
    /// from the same target. Both nodes need the same `encryption-key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 16, max = 128), regex(pattern = "^([0-9a-f]{16}|[0-9a-f]{128})$"))]
    pub restore_from: Option<String>,
}
