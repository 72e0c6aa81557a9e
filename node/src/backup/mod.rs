//! Backs up ledgers to a *target* (a folder or a bucket), and restores them (docs/guides/backup.md, ADR
//! 0095).
//!
//! A *series* is a full backup followed by incremental backups that add newer blocks. Each backup consists of *parts*
//! with the data, and an *index* that describes them. A small increment has its blocks inside its index, and later
//! increments supersede it (`merge`). A series that has lost an object gets no more increments (`check`).
//!
//! ```text
//! schedule ─▶ take ─▶ archive (compressed, sealed) ─▶ target: a folder or a bucket
//!                        └─▶ series (a source for the joiner) ─▶ restore ─▶ block.restoring ─▶ block
//! ```
//!
//! Invariants: a backup exists only once its index does, which is written last. A restored ledger is put in place only
//! when it is complete, and never beside an outdated vote log. No backup needs to overwrite or delete an object in
//! order to succeed.

pub(crate) mod archive;
mod check;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
pub(crate) mod genesis_snapshot;
pub(crate) mod keys;
mod lost;
mod merge;
mod metrics;
pub(crate) mod restore;
pub(crate) mod schedule;
mod series;
mod take;
mod target;
mod transport;

use std::fs::{File, TryLockError};
use std::path::Path;

use althing_ledger::Ledger;
use anyhow::Context;

pub(crate) use archive::Location;
pub(crate) use metrics::BackupMetrics;
pub(crate) use restore::restore_missing;
pub(crate) use schedule::Schedule;

/// Tries to take the file lock that a backup or restore holds in `folder`. Returns `None` if it is already held.
pub(crate) fn lock(folder: &Path) -> anyhow::Result<Option<File>> {
    let path = folder.join("backup.lock");
    let file = std::fs::create_dir_all(folder).and_then(|()| File::create(&path));
    let file = file.with_context(|| format!("write {}", path.display()))?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error).with_context(|| format!("lock {}", path.display())),
    }
}

/// Returns the oldest block of a ledger that was pruned or started from a snapshot, or `None` if it has all blocks.
pub(crate) fn first_block(ledger: &Ledger) -> Option<u64> {
    Some(ledger.oldest().receipt).filter(|first| *first > 1)
}

/// Returns the text ", and only from block N on" for a message about an incomplete ledger, or an empty string for
/// `None`.
pub(crate) fn from_block(first: Option<u64>) -> String {
    first.map_or_else(String::new, |first| {
        format!(", and it only has the blocks from {first} on")
    })
}

/// Formats a time in milliseconds since 1970 as RFC 3339, in whole seconds.
pub(crate) fn date(unix_ms: u64) -> String {
    let time = jiff::Timestamp::from_second(i64::try_from(unix_ms / 1_000).unwrap_or_default());
    time.unwrap_or_default().to_string()
}
