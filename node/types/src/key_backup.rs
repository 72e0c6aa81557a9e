//! The names of key backups in a target, and the results of `althing-node key-backup`, which transfers them.

use serde::{Deserialize, Serialize};

/// The folder of a Consortium's target that has the key backups.
pub const KEYS_FOLDER: &str = "keys";
/// The folder of a Consortium's target that has the ledger backups.
pub const LEDGERS_FOLDER: &str = "ledgers";
/// The maximum size of an encrypted key backup, in bytes.
pub const BYTES_MAX: usize = 6 << 20;
/// The maximum length of [`KeyBackups::newest`].
pub const ORIGINS_MAX: usize = 8;

/// Identifies one key backup in a target.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyBackupId {
    /// Identifies the namespace that wrote the backup, and survives a restore. These 32 hex digits are the hash of a
    /// secret inside the backup, so whoever can only write to the target cannot forge a backup of this origin.
    pub origin: String,
    /// Counts the backups of this origin, from 1.
    pub number: u32,
}

impl KeyBackupId {
    /// Returns the name of the object in [`KEYS_FOLDER`].
    pub fn file_name(&self) -> String {
        format!("{}-{:010}.age", self.origin, self.number)
    }

    /// Parses the result of [`Self::file_name`]. Returns `None` for any other text.
    pub fn parse(file_name: &str) -> Option<Self> {
        let (origin, number) = file_name.strip_suffix(".age")?.split_once('-')?;
        let is_origin = origin.len() == 32 && origin.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'));
        let id = Self {
            origin: origin.to_owned(),
            number: number.parse().ok()?,
        };
        (is_origin && id.file_name() == file_name).then_some(id)
    }
}

/// The result of `althing-node key-backup get`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DownloadedKeyBackup {
    pub id: KeyBackupId,
    /// When the target last received any object, such as a ledger backup, in seconds since 1970. It is `None` if the
    /// target cannot be listed.
    pub last_write: Option<i64>,
}

/// The key backups that a target holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyBackups {
    /// The newest backup of each origin. A target that is used correctly has at most one origin.
    pub newest: Vec<KeyBackupId>,
}
