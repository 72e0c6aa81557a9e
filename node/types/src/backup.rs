//! The settings, file names and status of ledger backups, shared by the node, the operator and the command lines
//! (docs/guides/backup.md).

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

/// The name of the file with the secret text from which the backup encryption key is derived.
pub const KEY_FILE: &str = "encryption-key";
/// The name of the file with the S3 access key ID.
pub const ACCESS_KEY_FILE: &str = "access-key-id";
/// The name of the file with the S3 secret access key.
pub const SECRET_KEY_FILE: &str = "secret-access-key";
/// The name of an optional PEM file with CA certificates that verify the server, instead of the system's.
pub const CA_FILE: &str = "ca.crt";
/// The default folder for the backup key and credentials (`[backup] secret_folder`).
pub const SECRET_FOLDER: &str = "backup";
/// The name of the file with the key of an Azure storage account.
pub const ACCOUNT_KEY_FILE: &str = "account-key";
/// The name of the file with an Azure shared access signature.
pub const SAS_TOKEN_FILE: &str = "sas-token";
/// The name of the file with the key of a Google service account.
pub const SERVICE_ACCOUNT_FILE: &str = "service-account.json";
/// The name of the file with the Kubernetes token that is exchanged for credentials.
pub const TOKEN_FILE: &str = "token";
/// The names of all files with static credentials. They are also the keys of the Secret that supplies them.
pub const CREDENTIAL_FILES: &[&str] = &[
    ACCESS_KEY_FILE,
    SECRET_KEY_FILE,
    ACCOUNT_KEY_FILE,
    SAS_TOKEN_FILE,
    SERVICE_ACCOUNT_FILE,
];
/// The names of all files that Secrets supply to the backup secret folder.
pub const SECRET_FILES: &[&str] = &[
    KEY_FILE,
    CA_FILE,
    ACCESS_KEY_FILE,
    SECRET_KEY_FILE,
    ACCOUNT_KEY_FILE,
    SAS_TOKEN_FILE,
    SERVICE_ACCOUNT_FILE,
];

/// The beginning of the name of the folder that a lock-out adds to a target's prefix. The time follows, as digits.
pub const LOCK_OUT_FOLDER: &str = "after-lock-out-";

/// Returns the lock-out's folder that a target or a generated key names, or an empty string. A later folder compares as greater.
///
/// A lock-out replaces the key and the target, but the two reach a node at different times. A key therefore names the folder
/// for which it was generated, and is used only with a target that has this folder.
///
/// ```
/// use althing_types::backup::lock_out_folder;
///
/// assert_eq!(lock_out_folder("s3://bank/trade/after-lock-out-20270102/ledgers"), "after-lock-out-20270102");
/// assert_eq!(lock_out_folder("s3://bank/trade/ledgers"), "");
/// ```
pub fn lock_out_folder(text: &str) -> &str {
    let Some(start) = text.find(LOCK_OUT_FOLDER) else {
        return "";
    };
    let end = start + LOCK_OUT_FOLDER.len();
    let digits = text[end..].bytes().take_while(u8::is_ascii_digit).count();
    &text[start..end + digits]
}

/// The allowed range for the interval between two backups, in seconds.
pub const INTERVALS: RangeInclusive<u64> = 1..=366 * 86_400;

/// Where and how often a node backs up its ledgers: the `[backup]` section of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct BackupConfig {
    /// Where backups are written: a folder, `s3://BUCKET/PREFIX`, `azure://CONTAINER/PREFIX` or `gs://BUCKET/PREFIX`.
    /// Empty if backups are disabled.
    pub target: String,
    /// The URL of the server, or empty to use the provider's own.
    pub endpoint: String,
    pub region: String,
    /// The Azure storage account.
    pub account: String,
    /// The URL of an HTTP proxy, or empty for direct connections.
    pub proxy: String,
    /// Whether credentials come from the platform instead of the files [`CREDENTIAL_FILES`].
    pub workload_identity: bool,
    /// The S3 role to assume with [`TOKEN_FILE`], or empty.
    pub role_arn: String,
    /// The URL at which that role is assumed, or empty for Amazon's.
    pub sts_endpoint: String,
    /// The Azure identity to sign in as with [`TOKEN_FILE`], or empty.
    pub client_id: String,
    /// The tenant of that identity.
    pub tenant_id: String,
    /// Whether the S3 server is asked to encrypt each object.
    pub server_side_encryption: bool,
    /// The KMS key for that, or empty for the server's own keys.
    pub kms_key_id: String,
    /// The folder with the encryption key and the credentials ([`SECRET_FILES`]).
    pub secret_folder: String,
    pub interval_seconds: u64,
    pub full_interval_seconds: u64,
    /// The number of full backups to keep, each with its incremental backups.
    pub keep: u32,
    /// The node whose backups this node restores if it has none of its own, as a nodeID or its first 16 digits. Empty
    /// if not set.
    pub restore_from: String,
}

impl Default for BackupConfig {
    fn default() -> Self {
        Self {
            target: String::new(),
            endpoint: String::new(),
            region: "us-east-1".to_owned(),
            account: String::new(),
            proxy: String::new(),
            workload_identity: false,
            role_arn: String::new(),
            sts_endpoint: String::new(),
            client_id: String::new(),
            tenant_id: String::new(),
            server_side_encryption: false,
            kms_key_id: String::new(),
            secret_folder: SECRET_FOLDER.to_owned(),
            // Half of the minute that a disaster may lose is left for the upload.
            interval_seconds: 30,
            full_interval_seconds: 7 * 86_400,
            keep: 2,
            restore_from: String::new(),
        }
    }
}

impl BackupConfig {
    /// Returns whether a backup target is configured.
    pub fn is_set(&self) -> bool {
        !self.target.is_empty()
    }

    /// Returns the provider of the target, or `None` if the target is a folder.
    pub fn provider(&self) -> Option<Provider> {
        match self.target.split_once("://")?.0 {
            "s3" => Some(Provider::S3),
            "azure" => Some(Provider::Azure),
            "gs" => Some(Provider::Gcs),
            _ => None,
        }
    }

    /// Returns the bucket (in Azure, the container) and key prefix of the target, or `None` if the target is a folder.
    pub fn bucket(&self) -> Option<(&str, &str)> {
        self.provider()?;
        let (_, path) = self.target.split_once("://")?;
        Some(path.split_once('/').unwrap_or((path, "")))
    }

    /// Returns what identifies the place of the backups: the server's URL or else the Azure account, and the target.
    pub fn place(&self) -> [&str; 2] {
        let server = if self.endpoint.is_empty() {
            &self.account
        } else {
            &self.endpoint
        };
        [server.as_str(), self.target.as_str()]
    }
}

/// A kind of object store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provider {
    S3,
    Azure,
    Gcs,
}

/// Returns the TCP port of a URL. Without an explicit port, this is 80 for `http` and 443 otherwise.
pub fn endpoint_port(endpoint: &str) -> u16 {
    let (scheme, rest) = endpoint.split_once("://").unwrap_or(("https", ""));
    let named = rest.split('/').next().unwrap_or_default().rsplit_once(':');
    let usual = if scheme == "http" { 80 } else { 443 };
    named.and_then(|(_, port)| port.parse().ok()).unwrap_or(usual)
}

/// The state of one group's backups on a node. `althing_status` reports it as `backups.<group>`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct BackupStatus {
    pub last_good: Option<GoodBackup>,
    /// Why the last backup attempt failed and how to fix it, or `None` if it did not fail.
    pub error: Option<String>,
    /// The height of the newest backed-up block, if the last backup failed because the ledger does not have that block.
    /// The `recover` command, which restarts a group that has lost its quorum, reads it so as not to abandon blocks
    /// that survive only in a backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing_height: Option<u64>,
    /// What a disaster would lose now, or `None` if the target has every transaction of the ledger.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsaved: Option<Unsaved>,
}

/// The newest part of a ledger, which the backup target does not have yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Unsaved {
    pub blocks: u64,
    pub transactions: u64,
    /// The node has stored all of these transactions since this time, in seconds since 1970.
    pub since: u64,
    /// Whether that is more than two backup intervals, and more than a minute, ago.
    pub is_late: bool,
}

/// The time and block height of a successful backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GoodBackup {
    /// The time of the backup, in seconds since 1970. The backup target has every transaction that the node had at
    /// that time. It advances while the ledger is idle.
    pub taken_at: u64,
    pub height: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_follows_the_endpoint() {
        let endpoints = ["", "http://s3.example.org/", "https://[::1]", "https://[::1]:8333/"];
        assert_eq!(endpoints.map(endpoint_port), [443, 80, 443, 8333]);
        assert_eq!(endpoint_port("http://blob:10000/account"), 10_000);
    }
}
