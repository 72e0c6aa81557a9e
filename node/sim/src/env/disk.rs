//! A simulated disk that holds one group's data folder, with files and databases.
//!
//! A power failure keeps what was synced, a random prefix of each file's other bytes, and a random prefix of the changes to names since
//! the folder was synced. A database writes each batch atomically and durably, and detects damage, as RocksDB does.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_ledger::files::{FileSystem, OpenFile};
use althing_ledger::storage::{self, Batch, Column, Engine, Entries, InMemory, Storage, StorageError};
use parking_lot::{Mutex, MutexGuard};

use crate::random::Random;

/// The path of the data folder.
pub(crate) const FOLDER: &str = "group";
/// The error of a read from a damaged column.
pub(crate) const DAMAGE: &str = "block checksum mismatch";

/// A node's disk. Clones refer to the same disk.
#[derive(Clone, Debug)]
pub(crate) struct Disk(Arc<Mutex<DiskState>>);

#[derive(Debug)]
pub(crate) struct DiskState {
    names: Names,
    /// The earlier values of `names` since the folder was synced, to which a power failure can return.
    earlier_names: Vec<Names>,
    random: Random,
    /// The number of writes that succeed before the power fails.
    pub(crate) writes_left: Option<u64>,
    /// Whether that has happened. The process runs to the end of its step, but nothing that it does has an effect.
    pub(crate) has_no_power: bool,
    pub(crate) is_full: bool,
    /// The column whose reads fail.
    pub(crate) damaged: Option<Column>,
    /// Whether the simulator is reading, which damage does not hinder.
    pub(crate) is_inspected: bool,
}

type Names = BTreeMap<PathBuf, Entry>;

#[derive(Clone, Debug)]
enum Entry {
    File(Arc<Mutex<FileData>>),
    Database(Arc<InMemory>),
}

#[derive(Clone, Debug, Default)]
struct FileData {
    bytes: Vec<u8>,
    synced_len: usize,
}

/// The part of a file that was synced at some moment.
pub(crate) struct SyncedBytes {
    file: Arc<Mutex<FileData>>,
    length: usize,
    /// Whether that was the whole file.
    pub(crate) is_whole: bool,
}

impl SyncedBytes {
    pub(crate) fn contains(&self, part: &[u8]) -> bool {
        let file = self.file.lock();
        let synced = file.bytes.get(..self.length).unwrap_or_default();
        synced.windows(part.len()).rev().any(|it| it == part)
    }
}

impl Disk {
    pub(crate) fn new(random: Random) -> Self {
        Self(Arc::new(Mutex::new(DiskState {
            names: Names::new(),
            earlier_names: Vec::new(),
            random,
            writes_left: None,
            has_no_power: false,
            is_full: false,
            damaged: None,
            is_inspected: false,
        })))
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, DiskState> {
        self.0.lock()
    }

    /// Returns the part of a file that is synced now.
    pub(crate) fn synced(&self, name: &str) -> Option<SyncedBytes> {
        let Entry::File(file) = self.state().names.get(&Path::new(FOLDER).join(name))?.clone() else {
            return None;
        };
        let data = file.lock();
        Some(SyncedBytes {
            file: Arc::clone(&file),
            length: data.synced_len,
            is_whole: data.synced_len == data.bytes.len(),
        })
    }

    /// Returns another disk with the same contents.
    pub(crate) fn copy(&self) -> Self {
        let mut state = self.state();
        let copy = Self::new(state.random.fork());
        copy.state().names = state
            .names
            .iter()
            .map(|(path, entry)| (path.clone(), entry.copy()))
            .collect();
        copy
    }

    /// Loses or tears what was not synced, and restores the power.
    pub(crate) fn power_cycle(&self) {
        let state = &mut *self.state();
        state.earlier_names.push(state.names.clone());
        state.names = state.random.choose(state.earlier_names.drain(..)).unwrap_or_default();
        for entry in state.names.values() {
            let Entry::File(file) = entry else { continue };
            let FileData { bytes, synced_len } = &mut *file.lock();
            let kept = *synced_len + state.random.index(bytes.len() - *synced_len + 1);
            match state.random.below(3) {
                0 => bytes.truncate(*synced_len),
                1 => bytes.truncate(kept),
                // The file's length has reached the disk, and not all of its data.
                _ => bytes[kept..].fill(0),
            }
            *synced_len = bytes.len();
        }
        state.has_no_power = false;
    }

    /// Inverts one bit of a file, after the system has written it back.
    pub(crate) fn corrupt(&self, name: &str) {
        let state = &mut *self.state();
        if let Some(Entry::File(file)) = state.names.get(&Path::new(FOLDER).join(name)) {
            let mut file = file.lock();
            file.synced_len = file.bytes.len();
            state.random.flip_bit(&mut file.bytes);
        }
    }

    /// Deletes the files and databases whose names begin with `prefix`, durably.
    pub(crate) fn delete(&self, prefix: &str) {
        let mut state = self.state();
        state.names.retain(|path, _| {
            !path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .starts_with(prefix)
        });
        state.earlier_names.clear();
    }

    /// Performs one write, unless the power fails before it.
    pub(super) fn write(&self, write: impl FnOnce(&mut DiskState) -> io::Result<()>) -> io::Result<()> {
        let state = &mut *self.state();
        if state.writes_left.take_if(|left| *left == 0).is_some() {
            state.has_no_power = true;
            if state.random.per_mille(500) {
                write(state)?;
            }
        } else if !state.has_no_power {
            state.writes_left = state.writes_left.map(|left| left - 1);
            return write(state);
        }
        Err(io::Error::other("the power has failed"))
    }

    fn change_names(&self, change: impl FnOnce(&mut Names) -> Option<()>) -> io::Result<()> {
        self.write(|state| {
            state.earlier_names.push(state.names.clone());
            change(&mut state.names).ok_or_else(|| io::ErrorKind::NotFound.into())
        })
    }
}

fn no_space() -> io::Error {
    io::Error::new(io::ErrorKind::StorageFull, "No space left on device")
}

impl Entry {
    fn copy(&self) -> Self {
        match self {
            Self::File(file) => Self::File(Arc::new(Mutex::new(file.lock().clone()))),
            Self::Database(rows) => Self::Database(Arc::new(copy_rows(rows))),
        }
    }
}

pub(super) fn copy_rows(rows: &InMemory) -> InMemory {
    let mut batch = Batch::default();
    for column in Column::ALL {
        for (key, value) in rows.iterate(column, &[]).flatten() {
            batch.put(column, key, value);
        }
    }
    let copy = InMemory::new();
    copy.write(batch).expect("memory accepts every write");
    copy
}

impl FileSystem for Disk {
    fn exists(&self, path: &Path) -> bool {
        self.state().names.contains_key(path)
    }

    fn read(&self, file: &Path) -> io::Result<Vec<u8>> {
        match self.state().names.get(file) {
            Some(Entry::File(file)) => Ok(file.lock().bytes.clone()),
            _ => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        // A real database has files in its folder, and a node takes an empty folder for a missing ledger.
        if matches!(self.state().names.get(folder), Some(Entry::Database(_))) {
            return Ok(vec![folder.join("CURRENT")]);
        }
        Ok(self
            .state()
            .names
            .keys()
            .filter(|path| path.parent() == Some(folder))
            .cloned()
            .collect())
    }

    fn create(&self, file: &Path) -> io::Result<Box<dyn OpenFile>> {
        let data = Arc::default();
        self.change_names(|names| {
            names.insert(file.into(), Entry::File(Arc::clone(&data)));
            Some(())
        })?;
        Ok(Box::new(File {
            disk: self.clone(),
            data,
        }))
    }

    fn create_dir_all(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.change_names(|names| {
            let entry = names.remove(from)?;
            names.insert(to.into(), entry);
            Some(())
        })
    }

    fn remove_file(&self, file: &Path) -> io::Result<()> {
        self.change_names(|names| names.remove(file).map(drop))
    }

    fn remove_dir_all(&self, folder: &Path) -> io::Result<()> {
        self.remove_file(folder)
    }

    fn sync_folder(&self, _: &Path) -> io::Result<()> {
        self.write(|state| {
            state.earlier_names.clear();
            Ok(())
        })
    }
}

#[derive(Debug)]
struct File {
    disk: Disk,
    data: Arc<Mutex<FileData>>,
}

impl OpenFile for File {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.disk.write(|state| {
            let written = if state.is_full {
                state.random.index(bytes.len())
            } else {
                bytes.len()
            };
            self.data.lock().bytes.extend_from_slice(&bytes[..written]);
            if state.is_full { Err(no_space()) } else { Ok(()) }
        })
    }

    fn read_range(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let data = self.data.lock();
        let mut rest = data.bytes.get(offset as usize..).unwrap_or_default();
        io::Read::read_exact(&mut rest, buffer)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.disk.write(|_| {
            let mut data = self.data.lock();
            data.synced_len = data.bytes.len();
            Ok(())
        })
    }
}

impl Engine for Disk {
    fn open(&self, folder: &Path) -> Result<Arc<dyn Storage>, StorageError> {
        if !self.exists(folder) {
            let created = self.write(|state| {
                state.names.insert(folder.into(), Entry::Database(Arc::default()));
                state.earlier_names.clear();
                Ok(())
            });
            created.map_err(storage_error)?;
        }
        match self.state().names.get(folder) {
            Some(Entry::Database(rows)) => Ok(Arc::new(Database {
                disk: self.clone(),
                rows: Arc::clone(rows),
            })),
            _ => Err(storage_error(io::ErrorKind::NotADirectory.into())),
        }
    }

    fn cache_bytes(&self) -> usize {
        0
    }

    fn grow_cache(&self, _: usize) {}

    fn files(&self) -> Arc<dyn FileSystem> {
        Arc::new(self.clone())
    }
}

fn storage_error(error: io::Error) -> StorageError {
    match error.kind() {
        io::ErrorKind::StorageFull => StorageError::Full(error.to_string()),
        _ => StorageError::Engine(error.to_string()),
    }
}

#[derive(Debug)]
struct Database {
    disk: Disk,
    rows: Arc<InMemory>,
}

impl Database {
    fn readable(&self, column: Column) -> Result<&InMemory, StorageError> {
        let state = self.disk.state();
        if state.damaged == Some(column) && !state.is_inspected {
            return Err(StorageError::Corrupt(DAMAGE.to_owned()));
        }
        Ok(&self.rows)
    }
}

impl Storage for Database {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.readable(column)?.get(column, key)
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        match self.readable(column) {
            Ok(rows) => rows.iterate(column, from),
            Err(error) => Box::new(std::iter::once(Err(error))),
        }
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<storage::Entry>, StorageError> {
        self.readable(column)?.seek(column, from, prefix)
    }

    fn write(&self, batch: Batch) -> Result<(), StorageError> {
        let written = self.disk.write(|state| {
            if state.is_full {
                return Err(no_space());
            }
            self.rows.write(batch).map_err(io::Error::other)
        });
        written.map_err(storage_error)
    }
}
