//! The facts about backups of ledgers that node, operator and command line share (docs/operations/ledger-backups.md).

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

/// The text from which the key of the backups is derived.
pub const KEY_FILE: &str = "encryption-key";
pub const ACCESS_KEY_FILE: &str = "access-key-id";
pub const SECRET_KEY_FILE: &str = "secret-access-key";
/// Optional: the certificates (PEM) against which the endpoint's is verified, in place of the system's.
pub const CA_FILE: &str = "ca.crt";
/// The default of `[backup] secret_folder`.
pub const SECRET_FOLDER: &str = "backup";
/// The files there, and the keys of their Secret.
pub const SECRET_FILES: &[&str] = &[KEY_FILE, ACCESS_KEY_FILE, SECRET_KEY_FILE, CA_FILE];

/// The accepted seconds between two backups.
pub const INTERVALS: RangeInclusive<u64> = 1..=366 * 86_400;

/// `[backup]` of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupConfig {
    /// A folder, or `s3://BUCKET/PREFIX`; empty without backups.
    pub target: String,
    /// The URL of the S3 server; empty for Amazon's.
    pub endpoint: String,
    pub region: String,
    /// Holds the [`SECRET_FILES`].
    pub secret_folder: String,
    pub interval_seconds: u64,
    pub full_interval_seconds: u64,
    /// The number of full backups that stay, each with its increments.
    pub keep: u32,
    /// The ID of another node, or its first 16 digits. A node that has no backups of its own restores those of that node. Empty for none.
    pub restore_from: String,
}

impl Default for BackupConfig {
    fn default() -> Self {
        Self {
            target: String::new(),
            endpoint: String::new(),
            region: "us-east-1".to_owned(),
            secret_folder: SECRET_FOLDER.to_owned(),
            interval_seconds: 3_600,
            full_interval_seconds: 7 * 86_400,
            keep: 2,
            restore_from: String::new(),
        }
    }
}

impl BackupConfig {
    pub fn is_set(&self) -> bool {
        !self.target.is_empty()
    }

    /// The bucket and the prefix; none for a folder.
    pub fn bucket(&self) -> Option<(&str, &str)> {
        let path = self.target.strip_prefix("s3://")?;
        Some(path.split_once('/').unwrap_or((path, "")))
    }
}

/// The port at which an S3 server is dialled.
pub fn endpoint_port(endpoint: &str) -> u16 {
    let (scheme, rest) = endpoint.split_once("://").unwrap_or(("https", ""));
    let named = rest.trim_end_matches('/').rsplit_once(':');
    let usual = if scheme == "http" { 80 } else { 443 };
    named.and_then(|(_, port)| port.parse().ok()).unwrap_or(usual)
}

/// A group's backups as its node sees them: `backups.<group>` in the answer of `althing_status`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct BackupStatus {
    pub last_good: Option<GoodBackup>,
    /// Why the last attempt failed, with the remedy.
    pub error: Option<String>,
    /// The height of the newest block in the target, if the last attempt failed because the ledger does not have that
    /// block. `recover` reads it, so that it does not abandon blocks that survive only in a backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing_height: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GoodBackup {
    /// The target has every block that the node had at this time, in seconds since 1970.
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
    }
}
