//! The type of a Node's `spec.backup`, which configures the periodic backups of its ledgers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The destination and schedule of a node's online ledger backups.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeBackup {
    /// The destination of the backups: `s3://BUCKET/PREFIX`, or with `althing up` the absolute path of a folder.
    /// Several nodes may share a target.
    #[schemars(
        length(min = 2, max = 512),
        regex(pattern = "^(s3://[a-z0-9][-a-z0-9.]*)?(/[-A-Za-z0-9_.]+)*/?$")
    )]
    pub target: String,
    /// The name of the Secret whose key `encryption-key` (32 or more random characters) encrypts the backups. For S3
    /// the Secret also holds `access-key-id`, `secret-access-key` and, for a private CA, `ca.crt`. On Kubernetes it
    /// needs the label `althing.dev/secret-of` with the value `node.NAME` or `agency.NAME`.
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
    /// The time between two full backups. The backups in between are incremental and hold only new blocks. Defaults to
    /// `7d`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 32))]
    pub full_every: Option<String>,
    /// The number of full backups to keep, each with its incremental backups. Defaults to 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub keep: Option<i32>,
    /// Another node whose backups this node restores if it has neither a ledger nor backups of its own. Give that
    /// node's nodeID, or its first 16 digits. Both nodes must use the same target and `encryption-key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 16, max = 128), regex(pattern = "^([0-9a-f]{16}|[0-9a-f]{128})$"))]
    pub restore_from: Option<String>,
}
