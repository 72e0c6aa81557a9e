//! The types of `spec.backup` in a Consortium, which protects a whole namespace, and in a Node.

use kube_derive::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const URL: &str = "^https?://(\\[[0-9a-fA-F:.]+\\]|[A-Za-z0-9.-]+)(:[0-9]{1,5})?(/[-A-Za-z0-9_]+)*/?$";
const PREFIX: &str = "^[A-Za-z0-9_][-A-Za-z0-9_.]*(/[A-Za-z0-9_][-A-Za-z0-9_.]*)*$";

/// The backups of a namespace's keys and records, and of the ledgers of its nodes.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("!has(self.target.folder)")
        .message("spec.backup.target.folder: a Consortium needs s3, azure or gcs"),
)]
#[serde(rename_all = "camelCase")]
pub struct ConsortiumBackup {
    /// Where the backups are stored: keys below `keys/`, and ledgers below `ledgers/`. Each namespace needs its own
    /// bucket or prefix.
    pub target: BackupTarget,
    /// The age public keys to which the keys are encrypted. A restore needs the private key of any one of them.
    #[schemars(
        length(min = 1, max = 8),
        inner(length(max = 2048), regex(pattern = "^age1[a-z0-9]+$"))
    )]
    pub recipients: Vec<String>,
    /// An existing ServiceAccount whose cloud identity may use the target. It applies to the backup pods, and to the
    /// nodes that use this target and name no account of their own. It needs the label `althing.dev/secret-of` with the
    /// value `consortium.NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub service_account_name: Option<String>,
    /// How often ledgers are backed up and verified. Keys are backed up at every change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule: Option<BackupSchedule>,
}

/// The backups of one node's ledgers. Unset fields are taken from the Consortium's `spec.backup`.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("has(self.target) == has(self.encryptionKeySecretName)")
        .message("spec.backup: set both target and encryptionKeySecretName, or neither to use the Consortium's"),
)]
#[serde(rename_all = "camelCase")]
pub struct NodeBackup {
    /// Exempts the node from the Consortium's ledger backups. It then neither writes nor restores any.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
    /// Where the backups are stored, instead of the Consortium's target. Several nodes may share a target. It gets none of
    /// the Consortium's Secrets or identity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<BackupTarget>,
    /// The name of the Secret whose key `encryption-key` (32 or more random characters) encrypts the backups in `target`.
    /// On Kubernetes it needs the label `althing.dev/secret-of` with the value `node.NAME` or `agency.NAME`. For the
    /// Consortium's target, the operator generates the key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub encryption_key_secret_name: Option<String>,
    /// How often the ledgers are backed up and verified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule: Option<BackupSchedule>,
    /// Another node whose backups this node restores if it has neither a ledger nor backups of its own. Give that node's
    /// nodeID, or its first 16 digits. Both nodes must use the same target and encryption key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 16, max = 128), regex(pattern = "^([0-9a-f]{16}|[0-9a-f]{128})$"))]
    pub restore_from: Option<String>,
}

/// How often ledgers are backed up and verified, and how many backups are kept.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct BackupSchedule {
    /// The longest time before a new block with transactions is sent to the target, such as `15m`. Defaults to `30s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 32), transform = super::schemas::duration)]
    pub every: Option<String>,
    /// The time between two full backups. The backups in between hold only new blocks. Defaults to `7d`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 32), transform = super::schemas::duration)]
    pub full_every: Option<String>,
    /// The number of full backups to keep, each with its incremental backups. Defaults to 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub keep: Option<i32>,
    /// The time between two trial restores, each of which runs in a pod of its own. Defaults to `7d`. Ignored by `althing
    /// up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 32), transform = super::schemas::duration)]
    pub verify_every: Option<String>,
}

/// A place for backups. Set exactly one of `s3`, `azure`, `gcs` and `folder`.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("[has(self.s3), has(self.azure), has(self.gcs), has(self.folder)].exists_one(set, set)")
        .message("spec.backup.target: set exactly one of s3, azure, gcs and folder"),
)]
#[serde(rename_all = "camelCase")]
pub struct BackupTarget {
    /// A bucket in Amazon S3 or on a compatible server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Target>,
    /// A container in Azure Blob Storage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub azure: Option<AzureTarget>,
    /// A bucket in Google Cloud Storage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gcs: Option<GcsTarget>,
    /// The absolute path of an existing folder. Only for `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 512), regex(pattern = "^(/[-A-Za-z0-9_.]+)+/?$"))]
    pub folder: Option<String>,
    /// The name of a Secret with static credentials: `access-key-id` and `secret-access-key` for S3, `account-key` or
    /// `sas-token` for Azure, and `service-account.json` for Google. They can change without a restart. Without this
    /// field, the pod's workload identity is used. On Kubernetes the Secret needs the label `althing.dev/secret-of`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub credentials_secret_name: Option<String>,
    /// The name of a Secret whose key `ca.crt` verifies the server, instead of the system's certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub ca_secret_name: Option<String>,
    /// The URL of an HTTP proxy through which the server is reached, such as `http://proxy.example.org:3128`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 8, max = 300), regex(pattern = URL))]
    pub proxy: Option<String>,
}

/// A bucket in Amazon S3 or on a compatible server.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct S3Target {
    /// The name of an existing bucket.
    #[schemars(length(min = 3, max = 222), regex(pattern = "^[a-z0-9][-a-z0-9._]*$"))]
    pub bucket: String,
    /// The path below which the objects are stored, such as `ledger/trade`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 400), regex(pattern = PREFIX))]
    pub prefix: Option<String>,
    /// The URL of the server. Defaults to Amazon's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 8, max = 300), regex(pattern = URL))]
    pub endpoint: Option<String>,
    /// The region of the bucket. Defaults to `us-east-1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = "^[-a-z0-9]+$"))]
    pub region: Option<String>,
    /// Asks the server to encrypt each object too, as some bucket policies require.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_side_encryption: Option<ServerSideEncryption>,
    /// A role to assume with a token of the pod's ServiceAccount, whose audience is `sts.amazonaws.com`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048), regex(pattern = "^[-A-Za-z0-9_:/+=,.@]+$"))]
    pub role_arn: Option<String>,
    /// The URL of the service that exchanges that token for credentials. Defaults to Amazon's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 8, max = 300), regex(pattern = URL))]
    pub sts_endpoint: Option<String>,
}

/// The encryption that an S3 server applies.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ServerSideEncryption {
    /// The KMS key for SSE-KMS. Without it, the server uses its own keys (SSE-S3).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048), regex(pattern = "^[-A-Za-z0-9_:/+=,.@]+$"))]
    pub kms_key_id: Option<String>,
}

/// A container in Azure Blob Storage.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("has(self.clientId) == has(self.tenantId)")
        .message("spec.backup.target.azure: set both clientId and tenantId, or neither"),
)]
#[serde(rename_all = "camelCase")]
pub struct AzureTarget {
    /// The name of the storage account.
    #[schemars(length(min = 3, max = 24), regex(pattern = "^[a-z0-9]+$"))]
    pub account: String,
    /// The name of an existing container.
    #[schemars(length(min = 3, max = 63), regex(pattern = "^[a-z0-9][-a-z0-9]*$"))]
    pub container: String,
    /// The path below which the objects are stored, such as `ledger/trade`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 400), regex(pattern = PREFIX))]
    pub prefix: Option<String>,
    /// The URL of the account. Defaults to `https://ACCOUNT.blob.core.windows.net`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 8, max = 300), regex(pattern = URL))]
    pub endpoint: Option<String>,
    /// The identity to sign in as with a token of the pod's ServiceAccount, whose audience is
    /// `api://AzureADTokenExchange`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 36), regex(pattern = "^[-0-9a-fA-F]+$"))]
    pub client_id: Option<String>,
    /// The Microsoft Entra tenant of that identity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 36), regex(pattern = "^[-0-9a-fA-F]+$"))]
    pub tenant_id: Option<String>,
}

/// A bucket in Google Cloud Storage.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GcsTarget {
    /// The name of an existing bucket.
    #[schemars(length(min = 3, max = 222), regex(pattern = "^[a-z0-9][-a-z0-9._]*$"))]
    pub bucket: String,
    /// The path below which the objects are stored, such as `ledger/trade`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 400), regex(pattern = PREFIX))]
    pub prefix: Option<String>,
    /// The URL of the server. Defaults to Google's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 8, max = 300), regex(pattern = URL))]
    pub endpoint: Option<String>,
}
