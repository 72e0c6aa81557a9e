//! Rejects PostgreSQL settings that can lose a committed write. These checks need no special privileges.

use althing_ledger::storage::{Server, StoreError};

use super::connection::Connection;
use crate::rules::loses_commits;

/// A query for a server setting that weakens durability. It reads `reset_val`, which ignores this session's own
/// overrides.
const WEAK_SETTING: &str = "
    SELECT min(name || ' is ' || reset_val) FROM pg_settings
    WHERE name IN ('fsync', 'full_page_writes', 'synchronous_commit') AND reset_val NOT IN ('on', 'remote_apply')";

/// A query for whether the server has a standby that commits do not wait for.
///
/// Backup tools and logical subscribers also receive the log but never become the primary, so they are excluded: the
/// tools by name, and the subscribers because they connect to a database.
const ASYNCHRONOUS_STANDBY: &str = "
    SELECT current_setting('synchronous_standby_names') = '' AND EXISTS (
        SELECT FROM pg_stat_replication standby JOIN pg_stat_activity sender USING (pid)
        WHERE sender.datid IS NULL AND standby.application_name !~ '^(pg_basebackup|pg_receivewal|barman_)'
    )";

pub(super) async fn check(connection: &Connection) -> Result<Server, StoreError> {
    let address = &connection.address;
    if let Some(setting) = connection.value::<Option<String>>(WEAK_SETTING, &[]).await? {
        return Err(loses_commits(address, &setting, "set it to on"));
    }
    if connection.value(ASYNCHRONOUS_STANDBY, &[]).await? {
        return Err(loses_commits(
            address,
            "it has a standby and does not wait for it",
            "set synchronous_standby_names, for example to 'ANY 1 (*)'",
        ));
    }
    // A primary and its standbys share this number. Some hosted servers hide it.
    let id = connection.value("SELECT system_identifier::text FROM pg_control_system()", &[]);
    match id.await {
        Ok(id) => Ok(Server { id }),
        Err(StoreError::Refused(_)) => Ok(Server { id: address.clone() }),
        Err(other) => Err(other),
    }
}
