//! The version of the on-disk format, and the migrations that raise it (ADR 0097).
//!
//! The version is checked before anything else is read. A migration runs in steps, each of which stores a cursor, so it
//! can resume after a crash.

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::OnceLock;

use crate::storage::{Batch, Column, Storage, StorageError};
use crate::{OpenError, keys};

/// The oldest supported format version. Every new ledger starts with it, so adding a migration does not change this
/// constant; [`readable`] gives the newest version.
///
/// The format version also covers the consensus vote log, backups and the rows of an external database.
pub const OLDEST_FORMAT: u32 = 1;

/// The migrations of this release: the first leads to `OLDEST_FORMAT + 1`, and so on.
pub const MIGRATIONS: &[Migration] = &[];

static OF_PROGRAM: OnceLock<&[Migration]> = OnceLock::new();

/// One step of an on-disk format migration, which adds a bounded number of writes to the batch. It receives the cursor
/// that the previous step returned (empty at first), and returns the next cursor, or `None` when the migration is
/// complete.
pub type Step = fn(&dyn Storage, &[u8], &mut Batch) -> Result<Option<Vec<u8>>, StorageError>;

/// A conversion of a ledger from one format version to the next. A partly migrated ledger can be opened and copied, so
/// readers must accept both formats.
#[derive(Clone, Copy, Debug)]
pub struct Migration {
    /// The protocol version that must be active in the group before the migration runs. Until the group votes for that
    /// version, the node can still be downgraded.
    pub since: u32,
    pub step: Step,
}

/// Replaces [`MIGRATIONS`] in this process. Only a call before the first ledger is opened has an effect.
pub fn install(migrations: &'static [Migration]) {
    OF_PROGRAM.get_or_init(|| migrations);
}

/// Returns the migrations that this process uses: those passed to `install`, or else `MIGRATIONS`.
pub fn migrations() -> &'static [Migration] {
    OF_PROGRAM.get_or_init(|| MIGRATIONS)
}

/// Returns the range of format versions that this process can read.
pub fn readable() -> RangeInclusive<u32> {
    OLDEST_FORMAT..=OLDEST_FORMAT + migrations().len() as u32
}

/// Decodes the stored format version. Returns `None` unless `marker` has four bytes.
pub(crate) fn of_marker(marker: &[u8]) -> Option<u32> {
    marker.try_into().ok().map(u32::from_be_bytes)
}

/// Reads the format version of an existing ledger.
pub(crate) fn of(storage: &dyn Storage) -> Result<u32, StorageError> {
    let marker = storage.get(Column::Meta, keys::FORMAT)?;
    let unreadable = || StorageError::Corrupt("its format marker is unreadable".into());
    marker.as_deref().and_then(of_marker).ok_or_else(unreadable)
}

/// Returns an error message with a remedy if format version `found` is unsupported, or `None` if it is supported.
pub(crate) fn refusal(found: u32) -> Option<String> {
    let (oldest, newest) = readable().into_inner();
    let advice = match found {
        _ if found > newest => "a newer release has migrated it, so install that release again",
        _ if found < oldest => "this release no longer reads it, so upgrade through the releases in between",
        _ => return None,
    };
    Some(format!(
        "has format {found}, this program reads format {oldest} to {newest}; {advice}. The ledger is unchanged"
    ))
}

/// Fails if the storage has an unsupported format version. Call this before decoding any other row.
pub(crate) fn refuse_other(storage: &dyn Storage, folder: &Path) -> Result<(), OpenError> {
    let marker = storage
        .get(Column::Meta, keys::FORMAT)
        .map_err(|source| OpenError::Storage {
            folder: folder.into(),
            source,
        })?;
    let why = marker.as_deref().and_then(of_marker).and_then(refusal);
    why.map_or(Ok(()), |why| {
        Err(OpenError::Format {
            folder: folder.into(),
            why,
        })
    })
}

/// The next step of a pending format migration.
#[derive(Debug)]
pub struct Due {
    /// The format version that the migration produces.
    pub format: u32,
    step: Step,
    cursor: Vec<u8>,
}

impl Due {
    /// Returns the next step of an unfinished migration, or else the first step of the next migration if protocol
    /// version `version` allows it. Returns `None` if there is nothing to migrate.
    pub fn find(storage: &dyn Storage, migrations: &[Migration], version: u32) -> Result<Option<Self>, StorageError> {
        let found = of(storage)?;
        let unfinished = storage.get(Column::Meta, keys::MIGRATION)?;
        let mut all = (OLDEST_FORMAT + 1..).zip(migrations);
        let due = match unfinished {
            Some(_) => all.find(|(format, _)| *format == found),
            None => all.find(|(format, it)| format - 1 == found && it.since <= version),
        };
        Ok(due.map(|(format, migration)| Self {
            format,
            step: migration.step,
            cursor: unfinished.unwrap_or_default(),
        }))
    }

    /// Runs this step, and stores its writes together with its cursor, so that the migration can resume after a crash.
    ///
    /// The first step already raises the format version, because an older release must not read partly migrated data.
    pub fn run(self, storage: &dyn Storage) -> Result<(), StorageError> {
        let mut batch = Batch::default();
        let cursor = (self.step)(storage, &self.cursor, &mut batch)?;
        batch.put(Column::Meta, keys::FORMAT, self.format.to_be_bytes());
        match cursor {
            Some(cursor) => batch.put(Column::Meta, keys::MIGRATION, cursor),
            None => batch.delete(Column::Meta, keys::MIGRATION),
        }
        storage.write(batch)
    }
}

/// The result of inspecting a ledger folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FormatStatus {
    /// The storage holds no ledger yet.
    Empty,
    /// The storage holds a ledger in a supported format.
    Ledger,
}

/// Determines whether the storage is empty or holds a ledger.
///
/// # Errors
///
/// Fails if the format version is unsupported or unreadable. A storage with blocks but no format version is reported as
/// corrupt.
pub fn check(storage: &dyn Storage, folder: &Path) -> Result<FormatStatus, OpenError> {
    let failed = |source| OpenError::Storage {
        folder: folder.into(),
        source,
    };
    refuse_other(storage, folder)?;
    match storage.get(Column::Meta, keys::FORMAT).map_err(failed)? {
        Some(marker) if of_marker(&marker).is_some() => Ok(FormatStatus::Ledger),
        Some(_) => Err(failed(StorageError::Corrupt("its format marker is unreadable".into()))),
        None => match storage.seek(Column::Headers, &[], &[]).map_err(failed)? {
            None => Ok(FormatStatus::Empty),
            Some(_) => Err(failed(StorageError::Corrupt(
                "it has blocks but no format marker".into(),
            ))),
        },
    }
}
