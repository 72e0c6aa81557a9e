//! Decides where a group's ledger comes from when the group starts on a node.

use super::conflicts::Conflict;
use super::group::{GroupConfig, StorageEngine};

/// Which of a node's own data sources may hold a group's ledger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Available {
    /// Whether the node's disk has a ledger, or a local copy of an external database.
    pub on_disk: bool,
    /// Whether the external database named by `[storage] connection` has a ledger.
    pub in_database: bool,
    /// Whether the node has a backup target that may hold a backup.
    pub in_backups: bool,
}

/// Where a node gets a group's ledger from when the group starts. Every source but the disk is verified against the
/// node's checkpoint, a block trusted to be on the group's chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LedgerSource {
    /// The node continues with the ledger on its disk.
    Disk,
    /// The node rebuilds its local ledger from its external database.
    Database,
    /// The node restores the ledger from its newest backup.
    Backup,
    /// The node joins from its peers' newest snapshot, or fetches all blocks if the group has no snapshot yet.
    Snapshot,
    /// The node fetches and executes all blocks.
    Genesis,
}

impl GroupConfig {
    /// Chooses where the node gets the group's ledger from. Its own disk, database and backups come before its peers,
    /// because they may hold blocks that no peer has.
    ///
    /// # Errors
    ///
    /// Fails if the storage settings conflict. This does not depend on `available`, so the operator can check it before
    /// it restarts a node.
    pub fn ledger_source(&self, available: Available) -> Result<LedgerSource, Conflict> {
        let has_connection = !self.store.connection.is_empty();
        if self.storage != StorageEngine::RocksDb && !has_connection {
            return Err(Conflict::DatabaseWithoutConnection);
        }
        if self.archive && self.retention.is_set() {
            return Err(Conflict::ArchiveWithRetention);
        }
        Ok(if available.on_disk {
            LedgerSource::Disk
        } else if available.in_database {
            LedgerSource::Database
        } else if available.in_backups {
            LedgerSource::Backup
        } else if self.archive {
            LedgerSource::Genesis
        } else {
            LedgerSource::Snapshot
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::parse_group_config;

    #[test]
    fn settings_and_available_ledgers_decide_the_source() {
        const DATABASE: &str = "type=postgresql\nconnection=store";
        for (settings, places, expected) in [
            ("", "", Ok(LedgerSource::Snapshot)),
            ("archive=true", "", Ok(LedgerSource::Genesis)),
            ("archive=true", "backups", Ok(LedgerSource::Backup)),
            ("", "disk backups", Ok(LedgerSource::Disk)),
            (DATABASE, "", Ok(LedgerSource::Snapshot)),
            (DATABASE, "backups", Ok(LedgerSource::Backup)),
            (DATABASE, "database backups", Ok(LedgerSource::Database)),
            (DATABASE, "disk database", Ok(LedgerSource::Disk)),
            ("connection=store", "database", Ok(LedgerSource::Database)),
            ("type=mongodb", "disk", Err(Conflict::DatabaseWithoutConnection)),
            (
                "archive=true\n[retention]\ndays=1",
                "disk",
                Err(Conflict::ArchiveWithRetention),
            ),
        ] {
            let config = parse_group_config("group.1.ini", &format!("[storage]\n{settings}\n")).unwrap();
            let available = Available {
                on_disk: places.contains("disk"),
                in_database: places.contains("database"),
                in_backups: places.contains("backups"),
            };
            assert_eq!(config.ledger_source(available), expected, "{settings} with {places}");
        }
    }
}
