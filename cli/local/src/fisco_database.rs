//! Opens the RocksDB of a stopped FISCO node for `import fisco`, without changing any of its files.

use std::fs::{self, File};
use std::path::Path;

use althing_cli::import::{Database, Visitor};
use anyhow::{anyhow, bail, ensure};
use rocksdb::{DB, DBRecoveryMode, Options, ReadOptions};
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;

/// The number of files whose indexes RocksDB keeps in memory. A scan needs about one for each level.
const OPEN_FILES_MAX: i32 = 64;
const COPY_AGAIN: &str = "copy the whole folder from the stopped node again, or from another node";

struct RocksDb {
    database: DB,
    /// Keeps a node from starting on the database while it is read.
    _lock: Option<File>,
}

/// Opens the database in `folder` for reading.
///
/// # Errors
///
/// Fails if a node is using it, or a file is missing or truncated.
pub(crate) fn open(folder: &Path) -> anyhow::Result<Box<dyn Database>> {
    check_files(folder)?;
    let lock = lock(&folder.join("LOCK"))?;
    let mut options = Options::default();
    options.set_max_open_files(OPEN_FILES_MAX);
    // By default, RocksDB stops at damage in the write-ahead log, and so would silently give an older state.
    options.set_wal_recovery_mode(DBRecoveryMode::AbsoluteConsistency);
    let database = DB::open_for_read_only(&options, folder, false).map_err(damaged)?;
    Ok(Box::new(RocksDb { database, _lock: lock }))
}

fn check_files(folder: &Path) -> anyhow::Result<()> {
    let mut has_log = false;
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        // Opening a pipe would wait for ever.
        ensure!(
            path.is_file() || path.is_dir(),
            "{} is no plain file; {COPY_AGAIN}",
            path.display()
        );
        has_log |= path.extension().is_some_and(|extension| extension == "log");
    }
    // RocksDB does not notice that, and copies often leave out files with this extension.
    ensure!(
        has_log,
        "the write-ahead log (NUMBER.log), which has the last blocks, is missing; {COPY_AGAIN}"
    );
    Ok(())
}

/// Takes a shared lock on the file that a running node locks exclusively. RocksDB takes none for reading.
fn lock(file: &Path) -> anyhow::Result<Option<File>> {
    if !file.exists() {
        return Ok(None);
    }
    let file = File::open(file)?;
    match fcntl_lock(&file, FlockOperation::NonBlockingLockShared) {
        Err(Errno::AGAIN | Errno::ACCESS) => bail!("the database is in use; stop the node first"),
        // On a file system without locks, RocksDB does not run either.
        _ => Ok(Some(file)),
    }
}

fn damaged(error: rocksdb::Error) -> anyhow::Error {
    anyhow!("the database is truncated, damaged or unreadable ({error}); {COPY_AGAIN}")
}

impl Database for RocksDb {
    fn get(&self, key: &[u8]) -> anyhow::Result<Option<Vec<u8>>> {
        self.database.get(key).map_err(damaged)
    }

    fn scan(&self, prefix: &[u8], visit: Visitor<'_>) -> anyhow::Result<()> {
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        let mut keys = self.database.raw_iterator_opt(options);
        keys.seek(prefix);
        while let Some((key, value)) = keys.item().filter(|(key, _)| key.starts_with(prefix)) {
            visit(key, value)?;
            keys.next();
        }
        keys.status().map_err(damaged)
    }
}
