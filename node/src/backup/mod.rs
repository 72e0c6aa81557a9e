//! Backups of ledgers, and their return (docs/operations/ledger-backups.md, ADR 0095).
//!
//! ```text
//! schedule ─▶ take ─▶ archive (compressed, sealed) ─▶ target: a folder or S3
//!                        └─▶ series (a source for the joiner) ─▶ restore ─▶ block.restoring ─▶ block
//! ```
//!
//! Invariants: a backup exists once its index does, which is written last. A ledger takes its place only whole, and never beside an old
//! vote log.

pub(crate) mod archive;
mod lost;
mod metrics;
pub(crate) mod restore;
pub(crate) mod schedule;
mod series;
mod take;
mod target;

use std::fs::{File, TryLockError};
use std::path::Path;

use althing_ledger::Ledger;
use anyhow::Context;

pub(crate) use archive::Location;
pub(crate) use metrics::BackupMetrics;
pub(crate) use restore::restore_missing;
pub(crate) use schedule::Schedule;

/// The lock of whoever backs up or restores in a group's data folder. None if it is taken.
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

/// The first block of a ledger that is pruned or began with a snapshot.
pub(crate) fn first_block(ledger: &Ledger) -> Option<u64> {
    Some(ledger.oldest().receipt).filter(|first| *first > 1)
}

/// Such a block, as a clause to append.
pub(crate) fn from_block(first: Option<u64>) -> String {
    first.map_or_else(String::new, |first| format!(", and only from block {first} on"))
}

/// A time as RFC 3339, in whole seconds.
pub(crate) fn date(unix_ms: u64) -> String {
    let time = jiff::Timestamp::from_second(i64::try_from(unix_ms / 1_000).unwrap_or_default());
    time.unwrap_or_default().to_string()
}
