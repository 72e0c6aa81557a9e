//! The format version on disk, checked before anything else is read, and the migrations that raise it (ADR 0097).

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::OnceLock;

use crate::storage::{Batch, Column, Storage, StorageError};
use crate::{OpenError, keys};

/// Every ledger begins with this format, so a migration does not raise it; [`readable`] ends with the newest. A format covers the vote log,
/// a store's rows and backups too.
pub const OLDEST_FORMAT: u32 = 6;

/// The migrations of this release: the first leads to `OLDEST_FORMAT + 1`, and so on.
pub const MIGRATIONS: &[Migration] = &[];

static OF_PROGRAM: OnceLock<&[Migration]> = OnceLock::new();

/// Adds a bounded number of writes to the batch. It gets the cursor that it returned last, which is empty at first, and returns none at the end.
pub type Step = fn(&dyn Storage, &[u8], &mut Batch) -> Result<Option<Vec<u8>>, StorageError>;

/// The way from one format to the next. A ledger is opened, and may be copied, in the middle of it, so readers must accept both forms.
#[derive(Clone, Copy, Debug)]
pub struct Migration {
    /// It waits for this protocol version, so that the former program can come back until the vote.
    pub since: u32,
    pub step: Step,
}

/// Replaces [`MIGRATIONS`] in this process. Only a call before the first ledger is opened has an effect.
pub fn install(migrations: &'static [Migration]) {
    OF_PROGRAM.get_or_init(|| migrations);
}

/// The migrations of this process.
pub fn migrations() -> &'static [Migration] {
    OF_PROGRAM.get_or_init(|| MIGRATIONS)
}

/// The formats that this process reads.
pub fn readable() -> RangeInclusive<u32> {
    OLDEST_FORMAT..=OLDEST_FORMAT + migrations().len() as u32
}

/// The format in a marker; none for other bytes.
pub(crate) fn of_marker(marker: &[u8]) -> Option<u32> {
    marker.try_into().ok().map(u32::from_be_bytes)
}

/// The format of an existing ledger.
pub(crate) fn of(storage: &dyn Storage) -> Result<u32, StorageError> {
    let marker = storage.get(Column::Meta, keys::FORMAT)?;
    let unreadable = || StorageError::Corrupt("its format marker is unreadable".into());
    marker.as_deref().and_then(of_marker).ok_or_else(unreadable)
}

/// Why a ledger of this format is not read, and what to do; none if it is.
pub(crate) fn refusal(found: u32) -> Option<String> {
    let (oldest, newest) = readable().into_inner();
    let advice = match found {
        _ if found > newest => "a newer release has migrated it, so install that release again",
        _ if found < oldest => "it is from before the first release, so run the program that wrote it",
        _ => return None,
    };
    Some(format!(
        "has format {found}, this program reads format {oldest} to {newest}; {advice}. The ledger is unchanged"
    ))
}

/// Refuses a format that is not read. It needs nothing else of a ledger, so it comes before any other row is decoded.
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

/// The next step of a migration.
#[derive(Debug)]
pub struct Due {
    /// The format that it leads to.
    pub format: u32,
    step: Step,
    cursor: Vec<u8>,
}

impl Due {
    /// That of an unfinished migration, else the first of the next one if its protocol version is in force.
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

    /// One batch, which records how far it has come, so that a stop or a crash loses nothing. The first one raises the format: no older
    /// program may read a part of the new form.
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
    /// Nothing yet.
    Empty,
    /// A ledger of this format.
    Ledger,
}

/// Reads the format version. Data without one is damaged, not new.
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
                "it has blocks and no format marker".into(),
            ))),
        },
    }
}
