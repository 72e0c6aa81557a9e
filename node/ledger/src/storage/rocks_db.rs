//! The RocksDB engine: one database per group.

use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, ColumnFamily, ColumnFamilyDescriptor, DB, DBCompressionType,
    DBRecoveryMode, Direction, ErrorKind, InfoLogger, IteratorMode, LogLevel, Options, ReadOptions, WriteBatch,
    WriteBufferManager, WriteOptions,
};

use super::column_family::{Column, Family};
use super::interface::{Batch, Engine, Entries, Entry, Storage, StorageError};
use crate::files::{FileSystem, OsFileSystem};

/// The allocation step of a write buffer, in bytes. It is small so that idle column families use little memory.
const ARENA_BLOCK_BYTES: usize = 64 << 10;
/// The size of a data block in RocksDB's table files, in bytes.
const BLOCK_BYTES: usize = 8 << 10;
/// Bits of Bloom filter per key: about 1 % of absent keys cost a read.
const BLOOM_BITS: f64 = 10.0;
/// The size of a write buffer's Bloom filter, relative to that buffer. A row takes about 100 bytes there, and so gets 8 bits.
const MEMTABLE_BLOOM_SHARE: f64 = 0.01;
/// About how many bytes a write batch of RocksDB needs for a row, apart from its key and value.
const ROW_OVERHEAD_BYTES: usize = 8;
/// The maximum number of files that one group's database keeps open.
const OPEN_FILES: i32 = 256;
/// The size in bytes of the write-ahead log above which `reclaim` also flushes all column families. Flushing every time
/// would leave many tiny files in families whose files are never merged.
const WAL_SPARED_BYTES: u64 = 8 << 20;
/// The least size in bytes of the shared cache of data blocks, indexes and filters, and of all write buffers together.
const SHARE_BYTES_MIN: usize = 32 << 20;
/// The greatest total size of the write buffers, in bytes. After a crash, a node must replay about as much.
const WRITE_BUFFERS_BYTES_MAX: usize = 512 << 20;

/// The RocksDB storage engine. All groups' databases share one cache and one write buffer budget, so more groups need
/// little more memory.
pub struct RocksDb {
    cache: Cache,
    cache_bytes: Mutex<usize>,
    write_buffers: WriteBufferManager,
    /// The total size of the write buffers of all groups, in bytes.
    write_buffers_bytes: usize,
}

impl RocksDb {
    /// Creates the engine for a node that has `bytes` of memory. The cache and the write buffers each get an eighth of
    /// it, and at least 32 MiB. A group's settings can enlarge the cache.
    pub fn with_memory(bytes: usize) -> Self {
        let cache_bytes = (bytes / 8).max(SHARE_BYTES_MIN);
        let write_buffers_bytes = cache_bytes.min(WRITE_BUFFERS_BYTES_MAX);
        Self {
            cache: Cache::new_lru_cache(cache_bytes),
            cache_bytes: Mutex::new(cache_bytes),
            write_buffers: WriteBufferManager::new_write_buffer_manager(write_buffers_bytes, false),
            write_buffers_bytes,
        }
    }
}

impl Default for RocksDb {
    /// Returns the engine with the smallest cache and write buffers.
    fn default() -> Self {
        Self::with_memory(0)
    }
}

impl std::fmt::Debug for RocksDb {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RocksDb")
            .field("cache_bytes", &self.cache_bytes)
            .finish_non_exhaustive()
    }
}

impl Engine for RocksDb {
    fn open(&self, folder: &Path) -> Result<Arc<dyn Storage>, StorageError> {
        if is_foreign(folder) {
            let why = "the folder has files, but they are not RocksDB files; set [storage] type to the engine that wrote them";
            return Err(StorageError::Engine(why.to_owned()));
        }
        let families =
            Family::ALL.map(|family| ColumnFamilyDescriptor::new(family.name(), family_options(family, self)));
        let families = families.into_iter().chain(later_families(folder));
        let db = DB::open_cf_descriptors(&database_options(self, folder)?, folder, families).map_err(engine_error)?;
        Ok(Arc::new(Database { db }))
    }

    fn files(&self) -> Arc<dyn FileSystem> {
        Arc::new(OsFileSystem)
    }

    fn grow_cache(&self, bytes: usize) {
        let mut size = self.cache_bytes.lock();
        *size = bytes.max(*size);
        self.cache.clone().set_capacity(*size);
    }

    fn cache_bytes(&self) -> usize {
        *self.cache_bytes.lock()
    }
}

/// Returns the column families in `folder` that this release does not know. RocksDB requires all families to be opened,
/// and a newer database must be opened to report its format version.
fn later_families(folder: &Path) -> impl Iterator<Item = ColumnFamilyDescriptor> {
    // A new folder has no list, and any other fault shows when the database is opened.
    let found = DB::list_cf(&Options::default(), folder).unwrap_or_default().into_iter();
    let unknown = found.filter(|name| Family::ALL.iter().all(|family| family.name() != name));
    unknown.map(|name| {
        let mut untouched = Options::default();
        untouched.set_disable_auto_compactions(true);
        ColumnFamilyDescriptor::new(name, untouched)
    })
}

/// Returns whether `folder` has files but is not a RocksDB database, which always has `LOCK` or `CURRENT`. RocksDB
/// would silently create an empty database beside another engine's files.
fn is_foreign(folder: &Path) -> bool {
    let mut entries = folder.read_dir().into_iter().flatten().flatten();
    entries.any(|entry| entry.path().is_file()) && !["LOCK", "CURRENT"].iter().any(|own| folder.join(own).exists())
}

#[derive(Debug)]
struct Database {
    db: DB,
}

impl Database {
    fn handle(&self, column: Column) -> Result<&ColumnFamily, StorageError> {
        let name = column.place().0.name();
        self.db
            .cf_handle(name)
            .ok_or_else(|| StorageError::Corrupt(format!("no column family {name}")))
    }

    /// Iterates over the entries at or after `from` whose keys start with `prefix`.
    fn entries<'a>(&'a self, column: Column, from: &[u8], prefix: &[u8]) -> Entries<'a> {
        let handle = match self.handle(column) {
            Ok(handle) => handle,
            Err(error) => return Box::new(std::iter::once(Err(error))),
        };
        let mut options = ReadOptions::default();
        if let Some(bound) = after_prefix(&stored_key(column, prefix)) {
            options.set_iterate_upper_bound(bound);
        }
        let from = stored_key(column, from);
        let mode = IteratorMode::From(&from, Direction::Forward);
        Box::new(self.db.iterator_cf_opt(handle, options, mode).map(|entry| {
            let (key, value) = entry.map_err(engine_error)?;
            Ok((key.get(1..).unwrap_or_default().into(), value))
        }))
    }
}

fn stored_key(column: Column, key: &[u8]) -> Vec<u8> {
    let mut stored = Vec::with_capacity(1 + key.len());
    set_stored_key(&mut stored, column, key);
    stored
}

fn set_stored_key(stored: &mut Vec<u8>, column: Column, key: &[u8]) {
    stored.clear();
    stored.push(column.place().1);
    stored.extend_from_slice(key);
}

fn database_options(shared: &RocksDb, folder: &Path) -> Result<Options, StorageError> {
    // Preallocated logs would take 36 MiB of disk for an empty group. The crate has no setter for this option.
    let options = Options::default().get_options_from_string("allow_fallocate=false");
    let mut options = options.map_err(engine_error)?;
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    options.set_write_buffer_manager(&shared.write_buffers);
    options.set_max_background_jobs(2);
    options.set_max_open_files(OPEN_FILES);
    // Eight shards: the default of 64 is for far more files, and each takes memory.
    options.set_table_cache_num_shard_bits(3);
    // Beyond this, the family with the oldest writes is flushed. That bounds the replay at open.
    options.set_max_total_wal_size(shared.write_buffers_bytes as u64 * 3 / 2);
    // A torn last record was never acknowledged; damage before it was, and must halt the group. Recycled logs would
    // blur the two.
    options.set_wal_recovery_mode(DBRecoveryMode::TolerateCorruptedTailRecords);
    options.set_recycle_log_file_num(0);
    options.set_paranoid_checks(true);
    options.set_bytes_per_sync(1 << 20);
    options.set_info_logger(logger(folder));
    options.set_stats_dump_period_sec(0);
    Ok(options)
}

/// Passes RocksDB's warnings to the node's log. A log file of its own would keep the text of all options in memory, for each group.
fn logger(folder: &Path) -> InfoLogger {
    let folder = folder.to_owned();
    InfoLogger::new_callback_logger(LogLevel::Warn, move |level, text| {
        // RocksDB logs its options regardless of the configured level.
        if matches!(level, LogLevel::Warn | LogLevel::Error | LogLevel::Fatal) {
            tracing::warn!(folder = %folder.display(), "RocksDB: {}", text.trim_end());
        }
    })
}

fn family_options(family: Family, shared: &RocksDb) -> Options {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(&shared.cache);
    table.set_block_size(BLOCK_BYTES);
    table.set_cache_index_and_filter_blocks(true);
    table.set_pin_l0_filter_and_index_blocks_in_cache(true);
    if family.is_looked_up() {
        table.set_bloom_filter(BLOOM_BITS, false);
        // A large file's whole filter fits no shard of a small cache, and would be read from disk for every key.
        table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
        table.set_partition_filters(true);
        table.set_pin_top_level_index_and_filter(true);
    }
    let mut options = Options::default();
    options.set_block_based_table_factory(&table);
    let buffer_bytes = shared.write_buffers_bytes / 4;
    options.set_write_buffer_size(buffer_bytes);
    // Four flushed buffers are merged into the base level, all of which is rewritten if their keys are scattered. RocksDB's
    // default of 256 MiB suits only the largest buffers.
    options.set_max_bytes_for_level_base(4 * buffer_bytes as u64);
    options.set_target_file_size_base(2 * buffer_bytes as u64);
    if matches!(family, Family::State) {
        options.set_memtable_whole_key_filtering(true);
        options.set_memtable_prefix_bloom_ratio(MEMTABLE_BLOOM_SHARE);
    }
    options.set_max_write_buffer_number(2);
    options.set_arena_block_size(ARENA_BLOCK_BYTES);
    options.set_level_compaction_dynamic_level_bytes(true);
    if family.is_incompressible() {
        options.set_compression_type(DBCompressionType::None);
    } else {
        options.set_compression_type(DBCompressionType::Lz4);
    }
    // The last level has nine tenths of the data. The state stays with LZ4, which execution reads faster.
    if !family.is_looked_up() {
        options.set_bottommost_compression_type(DBCompressionType::Zstd);
    }
    options
}

/// Converts a RocksDB error. Its kind is too coarse, so causes that an administrator can fix, such as a full disk, are
/// recognised by the message text.
fn engine_error(error: rocksdb::Error) -> StorageError {
    let kind = error.kind();
    let text = error.into_string();
    let says = |words: &[&str]| words.iter().any(|word| text.contains(word));
    if says(&["No space left", "Disk quota exceeded"]) {
        StorageError::Full(text)
    } else if says(&["Read-only file system", "Permission denied", "Operation not permitted"]) {
        StorageError::ReadOnly(text)
    } else if says(&["/LOCK", "lock hold by"]) {
        StorageError::Locked(text)
    } else if kind == ErrorKind::Corruption || says(&["No such file", "checksum mismatch"]) {
        StorageError::Corrupt(text)
    } else {
        StorageError::Engine(text)
    }
}

impl Storage for Database {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.db
            .get_cf(self.handle(column)?, stored_key(column, key))
            .map_err(engine_error)
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        self.entries(column, from, &[])
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        self.entries(column, from, prefix).next().transpose()
    }

    fn write(&self, batch: Batch) -> Result<(), StorageError> {
        let sizes = batch.operations.iter();
        let sizes = sizes.map(|it| ROW_OVERHEAD_BYTES + it.key.len() + it.value.as_ref().map_or(0, Vec::len));
        let mut writes = WriteBatch::with_capacity_bytes(sizes.sum());
        let mut key = Vec::new();
        for operation in &batch.operations {
            let handle = self.handle(operation.column)?;
            set_stored_key(&mut key, operation.column, &operation.key);
            match &operation.value {
                Some(value) => writes.put_cf(handle, &key, value),
                None => writes.delete_cf(handle, &key),
            }
        }
        let mut options = WriteOptions::default();
        options.set_sync(true);
        // Within a column a block's keys mostly ascend.
        options.set_memtable_insert_hint_per_batch(true);
        self.db.write_opt(writes, &options).map_err(engine_error)
    }

    fn reclaim(&self, column: Column, from: &[u8], to: &[u8]) -> Result<(), StorageError> {
        let mut options = rocksdb::CompactOptions::default();
        options.set_exclusive_manual_compaction(false);
        // Otherwise a file of deletions may be moved to the last level unread, and stay there.
        options.set_bottommost_level_compaction(rocksdb::BottommostLevelCompaction::ForceOptimized);
        let from = stored_key(column, from);
        let to = stored_key(column, to);
        self.db
            .compact_range_cf_opt(self.handle(column)?, Some(from), Some(to), &options);
        // A file of the log keeps its rows, also the deleted ones, until every family in it is flushed.
        if wal_bytes(self.db.path()) > WAL_SPARED_BYTES {
            for family in Family::ALL.iter().filter_map(|it| self.db.cf_handle(it.name())) {
                self.db.flush_cf(family).map_err(engine_error)?;
            }
        }
        Ok(())
    }
}

fn wal_bytes(folder: &Path) -> u64 {
    let files = folder.read_dir().into_iter().flatten().flatten();
    let logs = files.filter(|file| file.path().extension().is_some_and(|it| it == "log"));
    logs.filter_map(|file| file.metadata().ok()).map(|it| it.len()).sum()
}

/// Returns the smallest key that is greater than every key with this prefix, or `None` if there is none.
fn after_prefix(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte != 0xff)?;
    let mut bound = prefix.get(..=last)?.to_vec();
    if let Some(byte) = bound.last_mut() {
        *byte += 1;
    }
    Some(bound)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_opens_when_a_newer_format_has_added_a_family() {
        let folder = tempfile::tempdir().unwrap();
        drop(RocksDb::default().open(folder.path()).unwrap());
        let mut newer = DB::open_cf(&Options::default(), &folder, Family::ALL.map(Family::name)).unwrap();
        newer.create_cf("later", &Options::default()).unwrap();
        drop(newer);
        RocksDb::default().open(folder.path()).unwrap();
    }

    #[test]
    fn the_bound_of_a_prefix_is_above_all_its_keys_and_none_other() {
        assert_eq!(after_prefix(b"ab"), Some(b"ac".to_vec()));
        assert_eq!(after_prefix(&[1, 0xff, 0xff]), Some(vec![2]));
        assert_eq!(after_prefix(&[0xff]), None);
        assert_eq!(after_prefix(&[]), None);
    }
}
