//! Reads and writes the objects of one ledger's backups in a *target*, a folder or a bucket (spec/ledger.md 9).
//!
//! ```text
//! NODE/groupN-GENESIS/index/SERIES-00000000              a full backup, which has the number 0
//! NODE/groupN-GENESIS/index/SERIES/FOLDER/NUMBER         an incremental backup, which adds blocks
//! NODE/groupN-GENESIS/parts/SERIES/NUMBER/PART-ATTEMPT   a backup's snapshot or blocks
//! ```
//!
//! The increments are spread over folders, so that the newest is found without listing them all.
//!
//! Each object is compressed and then encrypted. Its path below the target is authenticated too, so that one
//! object cannot be substituted for another.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use althing_crypto::Suite;
use althing_ledger::{Cipher, format};
use althing_replica::GroupSpec;
use althing_types::backup::{BackupConfig, KEY_FILE, lock_out_folder};
use althing_types::genesis::genesis_hash;
use althing_types::{B256, GroupId};
use anyhow::{Context, ensure};
use futures::{StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt, PutMode};
use serde::{Deserialize, Serialize};
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

use super::merge::LARGE_BYTES;
use super::target::{self, OBJECT_BYTES_MAX};

/// The minimum length of the backup encryption secret. The key is derived by plain hashing, so a memorable password
/// could be guessed.
const KEY_BYTES_MIN: usize = 32;
/// The maximum number of increments, or of unneeded parts, that are listed for one series.
const LISTED_MAX: usize = 2_000_000;
/// The number of consecutive increments whose indexes share a folder.
const FOLDER_SIZE: u64 = 256;
const FULL_SUFFIX: &str = "-00000000";
/// The name of the folder with a ledger's parts.
pub(super) const PARTS_FOLDER: &str = "parts";

/// Identifies one node's backups of one ledger, with the settings needed to access them.
#[derive(Clone, Debug)]
pub(crate) struct Location {
    pub(crate) config: BackupConfig,
    /// The node's folder, against which relative paths are resolved.
    pub(crate) base: PathBuf,
    pub(crate) suite: Arc<dyn Suite>,
    /// The ID of the node that wrote the backups, or its first 16 hex digits.
    pub(crate) node: String,
    pub(crate) group: GroupId,
    pub(crate) genesis: B256,
}

impl Location {
    pub(crate) fn of(spec: &GroupSpec, base: &std::path::Path, suite: &Arc<dyn Suite>) -> Self {
        Self {
            config: spec.node.backup.clone(),
            base: base.to_owned(),
            suite: Arc::clone(suite),
            node: spec.own.to_string(),
            group: spec.genesis.group_id,
            genesis: genesis_hash(&spec.genesis, suite.hash_fn()),
        }
    }
}

/// Identifies one backup. A full backup has number 0 and starts a new series; its incremental backups are numbered from
/// 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Name {
    pub(crate) series: u64,
    pub(crate) number: u64,
}

impl Name {
    /// Returns the name of the full backup of a series.
    pub(crate) const fn full(series: u64) -> Self {
        Self { series, number: 0 }
    }

    fn index(self) -> String {
        let Self { series, number } = self;
        if number == 0 {
            return format!("index/{series:08}{FULL_SUFFIX}");
        }
        format!("{}/{:08}/{number:08}", increments_folder(series), number / FOLDER_SIZE)
    }

    fn parts(self) -> String {
        format!("{}/{:08}", parts_folder(self.series), self.number)
    }

    fn part(self, part: u64) -> String {
        format!("{}/{part:08}", self.parts())
    }
}

/// The metadata object that describes one completed backup. Times are in milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Index {
    /// The ledger's storage format at the time of the backup. Backups have no separate format version.
    pub(crate) format: u32,
    pub(crate) name: Name,
    /// A random id that is authenticated with each data object (part) of the backup. The names of the parts end
    /// with its first digits, so that they never overwrite those that a failed attempt has left.
    pub(crate) attempt: B256,
    /// For an incremental backup, the `attempt` id of its full backup. `None` for a full backup.
    pub(crate) base: Option<B256>,
    /// For an incremental backup, the number of the backup that it continues. It supersedes those in between.
    #[serde(default)]
    pub(crate) after: u64,
    pub(crate) parts: u64,
    pub(crate) bytes: u64,
    pub(crate) taken_ms: u64,
    /// The height of the last block in this backup.
    pub(crate) height: u64,
    pub(crate) hash: B256,
    pub(crate) block_ms: u64,
    /// The digests of the chain's quorum-recovery documents up to the backup's last block.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) recoveries: Vec<B256>,
    /// The time of the full backup that this one is, or builds on.
    pub(crate) full_ms: u64,
    /// The first block in the full backup that this one is, or builds on, or `None` if it has all blocks from the
    /// start.
    pub(crate) first: Option<u64>,
    /// The state snapshot of a full backup. `None` for an incremental backup, or if the chain had no snapshot yet.
    pub(crate) snapshot: Option<SavedSnapshot>,
    /// The height of the first block in each of the backup's data objects (parts) that holds blocks, with their
    /// certificates and receipts. These are the last parts of the backup, or else `inline`.
    pub(crate) block_parts: Vec<u64>,
    /// The concatenated blocks of a small increment, which has no parts. They are stored after the JSON and a line feed.
    #[serde(skip)]
    pub(crate) inline: Vec<u8>,
}

/// The ranges of numbered data objects (parts) in which a full backup stores its state snapshot. Each part is an RLP
/// list of byte strings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SavedSnapshot {
    pub(crate) height: u64,
    /// The numbers of the backup's data objects (parts) that hold the history of changes to the sealer set.
    pub(crate) changes: Range<u64>,
    pub(crate) chunks: Range<u64>,
    /// The numbers of the backup's data objects (parts) that hold contract code and table rows, each prefixed with its
    /// hash.
    pub(crate) values: Range<u64>,
}

/// Fails unless `key` and `target` belong to the same lock-out. Backups under the wrong key could never be restored.
fn check_lock_out(key: &str, target: &str) -> anyhow::Result<()> {
    let (of_key, of_target) = (lock_out_folder(key), lock_out_folder(target));
    ensure!(
        of_key >= of_target,
        "{KEY_FILE} is from before the lock-out that has started the backups in {target}, so it is not used; the Consortium's \
         condition KeysBackedUp says what the new key waits for"
    );
    ensure!(
        of_key == of_target,
        "{KEY_FILE} belongs to the folder {of_key}, but this node has the target {target}; apply the manifests that the lock-out has \
         written, and let the node restart"
    );
    Ok(())
}

type Paths = futures::stream::BoxStream<'static, object_store::Result<Path>>;

/// Access to one ledger's encrypted backups in a folder or bucket. Its methods block, and must not be called from an
/// async runtime.
pub(crate) struct Archive {
    store: Box<dyn ObjectStore>,
    /// Whether the target is asked to refuse an upload under a name that exists.
    put_mode: PutMode,
    cipher: Cipher,
    /// The path of this ledger's backups within the backup storage.
    folder: String,
    /// The folder or URL where the backups are stored, for messages.
    target: String,
    pub(crate) stop: CancellationToken,
    /// The runtime that drives the object store's requests. It is `None` only during `drop`.
    runtime: Option<Runtime>,
}

impl Drop for Archive {
    /// Shuts the runtime down without waiting, so that a request that hangs on a network file system cannot keep the
    /// node from stopping.
    fn drop(&mut self) {
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

impl Archive {
    pub(crate) fn open(location: &Location, stop: CancellationToken) -> anyhow::Result<Self> {
        let Location {
            config,
            group,
            node,
            genesis,
            ..
        } = location;
        let text = target::secret(&location.base.join(&config.secret_folder), KEY_FILE)?;
        ensure!(
            text.len() >= KEY_BYTES_MIN,
            "{KEY_FILE} has {} bytes; accepted are {KEY_BYTES_MIN} or more random ones, as from `openssl rand -hex 32`",
            text.len()
        );
        check_lock_out(&text, &config.target)?;
        let material = Zeroizing::new([b"althing/backup/v1", genesis.as_slice(), text.as_bytes()].concat());
        let digits = node
            .trim_start_matches("0x")
            .get(..16)
            .filter(|it| it.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let node = digits
            .with_context(|| format!("{node:?} is neither a node ID nor its first 16 hexadecimal digits"))?
            .to_ascii_lowercase();
        Ok(Self {
            store: target::connect(config, &location.base).with_context(|| format!("the target {}", config.target))?,
            // In a folder, `Create` needs hard links, which some file systems lack.
            put_mode: config.provider().map_or(PutMode::Overwrite, |_| PutMode::Create),
            cipher: Cipher::new(&*location.suite, &location.suite.hash_fn()(&material).0)?,
            folder: format!("{node}/group{group}-{:.16}", alloy_primitives::hex::encode(genesis)),
            target: config.target.trim_end_matches('/').to_owned(),
            stop,
            runtime: Some(tokio::runtime::Builder::new_current_thread().enable_all().build()?),
        })
    }

    /// Opens the backups from which a node restores: its own, or if it has none, those of `[backup] restore_from`.
    pub(crate) fn to_restore(location: &Location, stop: &CancellationToken) -> anyhow::Result<Self> {
        let own = Self::open(location, stop.clone())?;
        let node = location.config.restore_from.clone();
        if node.is_empty() || own.newest()?.is_some() {
            return Ok(own);
        }
        let other = Self::open(
            &Location {
                node,
                ..location.clone()
            },
            stop.clone(),
        )?;
        // The other node may never have had this group. But if it has no backups at all, its ID is probably mistyped.
        let folder = Path::from(other.folder.split('/').next().unwrap_or_default());
        let found = other.wait(other.store.list(Some(&folder)).try_next())?;
        ensure!(
            found.is_some(),
            "{}/{folder} has no backups; correct or remove spec.backup.restoreFrom",
            other.target
        );
        Ok(other)
    }

    fn path(&self, object: &str) -> Path {
        Path::from(format!("{}/{object}", self.folder))
    }

    /// Returns what an object's encryption authenticates besides its content. That includes the folder, because the nodes
    /// of an agency share the key, and one node's indexes must not pass for another's.
    fn context(&self, object: &str, attempt: B256) -> Vec<u8> {
        [attempt.as_slice(), self.path(object).as_ref().as_bytes()].concat()
    }

    /// Returns the full path or URL of an object, for messages.
    pub(crate) fn shown(&self, object: &str) -> String {
        format!("{}/{}/{object}", self.target, self.folder)
    }

    pub(crate) fn shown_index(&self, name: Name) -> String {
        self.shown(&name.index())
    }

    fn wait<T>(&self, call: impl Future<Output = object_store::Result<T>>) -> anyhow::Result<T> {
        let call = Box::pin(self.stop.run_until_cancelled(call));
        let ended = self.runtime.as_ref().and_then(|runtime| runtime.block_on(call));
        ended
            .context("the group was stopped")?
            .map_err(|error| target::failure(&self.target, error))
    }

    /// Returns the last backup of each series, newest first. A series is listed only when the iterator reaches it.
    pub(crate) fn list(&self) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Name>>> {
        let found = self.wait(self.store.list_with_delimiter(Some(&self.path("index"))))?;
        let fulls: BTreeSet<_> = found.objects.iter().filter_map(|it| number_of(&it.location)).collect();
        let extended: BTreeSet<_> = found.common_prefixes.iter().filter_map(number_of).collect();
        let all = &fulls | &extended;
        Ok(all.into_iter().rev().filter_map(move |series| {
            let full = Name::full(series);
            let last = if extended.contains(&series) {
                self.last_in(series)
            } else {
                Ok(full)
            };
            match last {
                // Some servers list a folder whose objects were deleted.
                Ok(last) if last == full && !fulls.contains(&series) => None,
                last => Some(last),
            }
        }))
    }

    /// Returns the last backup of the newest series, or `None` if there is no backup.
    pub(crate) fn newest(&self) -> anyhow::Result<Option<Name>> {
        self.list()?.next().transpose()
    }

    /// Returns the last increment of a series, or the name of its full backup if it has none.
    pub(crate) fn last_in(&self, series: u64) -> anyhow::Result<Name> {
        self.last_before(Name {
            series,
            number: u64::MAX,
        })
    }

    /// Returns the last increment of the same series below `limit`, or the name of its full backup if there is none.
    pub(crate) fn last_before(&self, limit: Name) -> anyhow::Result<Name> {
        let increments = increments_folder(limit.series);
        for folder in self.numbers_in(&increments)?.range(..=limit.number / FOLDER_SIZE).rev() {
            let numbers = self.numbers_in(&format!("{increments}/{folder:08}"))?;
            if let Some(&number) = numbers.range(..limit.number).rfind(|it| *it / FOLDER_SIZE == *folder) {
                return Ok(Name { number, ..limit });
            }
        }
        Ok(Name::full(limit.series))
    }

    /// Lists the numbered objects and folders directly inside `folder`.
    fn numbers_in(&self, folder: &str) -> anyhow::Result<BTreeSet<u64>> {
        let found = self.wait(self.store.list_with_delimiter(Some(&self.path(folder))))?;
        let paths = found
            .objects
            .iter()
            .map(|it| &it.location)
            .chain(&found.common_prefixes);
        Ok(paths.filter_map(number_of).collect())
    }

    /// Compresses, encrypts and uploads one object. Returns its stored size in bytes. Fails if the object is too
    /// large for [`Self::get`], so that a backup which cannot be restored never counts as good.
    fn put(&self, object: &str, attempt: B256, plain: &[u8]) -> anyhow::Result<u64> {
        let packed = lz4_flex::block::compress_prepend_size(plain);
        let sealed = self.cipher.seal(&self.context(object, attempt), &packed);
        let size = plain.len().max(sealed.len());
        ensure!(
            size <= OBJECT_BYTES_MAX,
            "{} would have {size} bytes, and a restore reads at most {OBJECT_BYTES_MAX}; report this as a bug",
            self.shown(object)
        );
        let bytes = sealed.len() as u64;
        let stored = stored_name(object, attempt);
        let path = self.path(&stored);
        let is_new = self.wait(async {
            match self
                .store
                .put_opts(&path, sealed.into(), self.put_mode.clone().into())
                .await
            {
                Err(object_store::Error::AlreadyExists { .. } | object_store::Error::Precondition { .. }) => Ok(false),
                result => result.map(|_| true),
            }
        })?;
        // The library repeats an upload whose answer was lost, and then meets its own object.
        ensure!(
            is_new || self.get(object, attempt)? == plain,
            "{} exists with other content; if this recurs, make sure that no copy of this node writes to the same target",
            self.shown(&stored)
        );
        Ok(bytes)
    }

    fn get(&self, object: &str, attempt: B256) -> anyhow::Result<Vec<u8>> {
        let stored = stored_name(object, attempt);
        let path = self.path(&stored);
        let shown = self.shown(&stored);
        let sealed = self.wait(async {
            match self.store.get(&path).await {
                Ok(found) if found.meta.size > OBJECT_BYTES_MAX as u64 => Ok(Some(bytes::Bytes::new())),
                Ok(found) => found.bytes().await.map(Some),
                Err(object_store::Error::NotFound { .. }) => Ok(None),
                Err(error) => Err(error),
            }
        })?;
        let sealed = sealed.ok_or_else(|| Unusable(format!("{shown} is missing")))?;
        let packed = self.cipher.open(&self.context(object, attempt), &sealed).ok_or_else(|| {
            Unusable(format!(
                "{shown} does not open (decryption failed): it is cut off, was modified or belongs to another node or ledger, or {KEY_FILE} is \
                 not the key that it was written with"
            ))
        })?;
        let (size, _) = lz4_flex::block::uncompressed_size(&packed)?;
        ensure!(size <= OBJECT_BYTES_MAX, Unusable(format!("{shown} is too large")));
        Ok(lz4_flex::block::decompress_size_prepended(&packed)?)
    }

    pub(crate) fn add_part(&self, index: &mut Index, part: &[u8]) -> anyhow::Result<()> {
        index.bytes += self.put(&index.name.part(index.parts), index.attempt, part)?;
        index.parts += 1;
        Ok(())
    }

    /// Tries to delete the data objects (parts) that failed attempts at the backup `name` have left. If the target
    /// refuses, they only take up space until their series is deleted.
    pub(crate) fn discard_attempts(&self, name: Name) {
        let _ = self.delete(self.all_in(&name.parts()));
    }

    /// Completes a backup by writing its index object, which makes it visible to restores.
    pub(crate) fn finish(&self, index: &Index) -> anyhow::Result<()> {
        let mut plain = serde_json::to_vec(index)?;
        if !index.inline.is_empty() {
            plain.push(b'\n');
            plain.extend(&index.inline);
        }
        self.put(&index.name.index(), B256::ZERO, &plain).map(drop)
    }

    pub(crate) fn index(&self, name: Name) -> anyhow::Result<Index> {
        let plain = self.get(&name.index(), B256::ZERO)?;
        let mut pieces = plain.splitn(2, |byte| *byte == b'\n');
        let index: serde_json::Value = serde_json::from_slice(pieces.next().unwrap_or_default())?;
        let (oldest, newest) = format::readable().into_inner();
        ensure!(
            (oldest..=newest).any(|it| index["format"] == it),
            OtherFormat(format!(
                "{} has format {}, and this program reads format {oldest} to {newest}; install the program that wrote it",
                self.shown_index(name),
                index["format"]
            ))
        );
        let index = Index {
            inline: pieces.next().unwrap_or_default().to_vec(),
            ..serde_json::from_value(index)?
        };
        // Readers follow `after` in a loop, which must end.
        ensure!(
            name.number == 0 || (index.after < name.number && index.inline.len() < LARGE_BYTES),
            Unusable(format!("{} is malformed", self.shown_index(name)))
        );
        Ok(index)
    }

    /// Reads an index. Returns `None` if it is missing, damaged or encrypted with another key.
    pub(super) fn usable_index(&self, name: Name) -> anyhow::Result<Option<Index>> {
        match self.index(name) {
            Err(error) if error.is::<Unusable>() => Ok(None),
            index => index.map(Some),
        }
    }

    /// Lists the indexes of a series' increments, including superseded ones, by number.
    pub(super) fn increments(&self, series: u64) -> anyhow::Result<BTreeMap<u64, ObjectMeta>> {
        let objects = self.store.list(Some(&self.path(&increments_folder(series))));
        let numbered = objects.take(LISTED_MAX).try_filter_map(|object| {
            let is_named = |&number: &u64| object.location == self.path(&Name { series, number }.index());
            let number = number_of(&object.location).filter(is_named);
            std::future::ready(Ok(number.map(|number| (number, object))))
        });
        self.wait(numbered.try_collect())
    }

    pub(crate) fn part(&self, index: &Index, part: u64) -> anyhow::Result<Vec<u8>> {
        self.get(&index.name.part(part), index.attempt)
    }

    /// Returns whether the target still has every data object (part) of these backups of one series.
    pub(crate) fn has_parts<'a>(&self, series: u64, indexes: impl Iterator<Item = &'a Index>) -> anyhow::Result<bool> {
        let indexes: Vec<_> = indexes.collect();
        let needed = indexes.iter().map(|it| usize::try_from(it.parts).unwrap_or(usize::MAX));
        let listed = self
            .all_in(&parts_folder(series))
            .take(needed.fold(LISTED_MAX, usize::saturating_add));
        let found: HashSet<Path> = self.wait(listed.try_collect())?;
        Ok(indexes.iter().all(|index| {
            let mut names = (0..index.parts).map(|part| stored_name(&index.name.part(part), index.attempt));
            names.all(|name| found.contains(&self.path(&name)))
        }))
    }

    fn all_in(&self, folder: &str) -> Paths {
        let objects = self.store.list(Some(&self.path(folder)));
        objects.map_ok(|found| found.location).boxed()
    }

    /// Deletes the indexes of these backups, after which no restore finds them.
    pub(crate) fn delete_indexes(&self, names: &[Name]) -> anyhow::Result<()> {
        let paths: Vec<_> = names.iter().map(|name| Ok(self.path(&name.index()))).collect();
        self.delete(futures::stream::iter(paths).boxed())
    }

    /// Deletes all indexes of a series, beginning with that of its full backup.
    pub(crate) fn delete_series(&self, series: u64) -> anyhow::Result<()> {
        self.delete_indexes(&[Name::full(series)])?;
        self.delete(self.all_in(&increments_folder(series)))
    }

    /// Deletes the data objects (parts) of all series that are not in `kept` and are older than the newest one in it.
    pub(crate) fn retain_parts(&self, kept: &[u64]) -> anyhow::Result<()> {
        let newest = kept.iter().max().copied().unwrap_or(0);
        let folders = self.wait(self.store.list_with_delimiter(Some(&self.path(PARTS_FOLDER))))?;
        for folder in folders.common_prefixes {
            let series = folder.filename().and_then(|name| name.parse().ok());
            if let Some(series) = series.filter(|series| *series < newest && !kept.contains(series)) {
                self.delete(self.all_in(&parts_folder(series)))?;
            }
        }
        Ok(())
    }

    /// Deletes objects, and stops at the first failure. An object that is already missing is no failure.
    fn delete(&self, paths: Paths) -> anyhow::Result<()> {
        let deleted = self.store.delete_stream(paths).map(|result| match result {
            Ok(_) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(error),
        });
        self.wait(deleted.try_collect())
    }
}

#[cfg(feature = "fuzzing")]
impl Archive {
    /// Creates an empty archive in memory, with a fixed key.
    pub(super) fn in_memory(suite: &dyn Suite) -> anyhow::Result<Self> {
        Ok(Self {
            store: Box::new(object_store::memory::InMemory::new()),
            put_mode: PutMode::Create,
            cipher: Cipher::with_first_nonce(suite, &[1; 32], 0),
            folder: "ledger".to_owned(),
            target: "memory".to_owned(),
            stop: CancellationToken::new(),
            runtime: Some(tokio::runtime::Builder::new_current_thread().build()?),
        })
    }

    /// Encrypts any bytes and stores them in the place of the compressed index of the backup `name`.
    pub(super) fn put_packed_index(&self, name: Name, packed: &[u8]) -> anyhow::Result<()> {
        let object = name.index();
        let sealed = self.cipher.seal(&self.context(&object, B256::ZERO), packed);
        self.wait(self.store.put(&self.path(&object), sealed.into()))?;
        Ok(())
    }
}

/// The error for a backup object that is missing, damaged or encrypted with another key, as opposed to a failure to
/// reach the backup storage.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Unusable(String);

/// The error for a backup whose storage format this program does not read.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct OtherFormat(String);

/// Makes an RLP list of concatenated, encoded elements.
pub(super) fn as_list(elements: &[u8]) -> Vec<u8> {
    let mut list = Vec::new();
    let header = alloy_rlp::Header {
        list: true,
        payload_length: elements.len(),
    };
    header.encode(&mut list);
    list.extend(elements);
    list
}

fn increments_folder(series: u64) -> String {
    format!("index/{series:08}")
}

/// Returns the number of the series, folder or increment that the last segment of a path names.
fn number_of(path: &Path) -> Option<u64> {
    let name = path.filename()?;
    let number = name.strip_suffix(FULL_SUFFIX).unwrap_or(name).parse::<u32>();
    number.ok().map(u64::from)
}

fn parts_folder(series: u64) -> String {
    format!("{PARTS_FOLDER}/{series:08}")
}

/// Returns the name under which an object is stored. That of a part ends with 16 digits of its attempt's id. For an
/// index, `attempt` is zero and nothing is added.
fn stored_name(object: &str, attempt: B256) -> String {
    if attempt == B256::ZERO {
        return object.to_owned();
    }
    format!("{object}-{:.16}", alloy_primitives::hex::encode(attempt))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn empty() -> Archive {
        Archive {
            store: Box::new(object_store::memory::InMemory::new()),
            put_mode: PutMode::Create,
            cipher: Cipher::new(&althing_crypto::StandardSuite, &[1; 32]).unwrap(),
            folder: "ledger".to_owned(),
            target: "memory".to_owned(),
            stop: CancellationToken::new(),
            runtime: Some(tokio::runtime::Builder::new_current_thread().build().unwrap()),
        }
    }

    #[test]
    fn last_backups_are_found_in_a_week_of_increments_with_short_listings() {
        let archive = empty();
        let name = |series, number| Name { series, number };
        let week = (0..=20_160).map(|number| name(2, number));
        // Series 1 has lost its full backup.
        for name in week.chain([name(1, 700), name(3, 0)]) {
            archive.put(&name.index(), B256::ZERO, b"").unwrap();
        }
        let listed: Vec<_> = archive.list().unwrap().map(Result::unwrap).collect();
        assert_eq!(listed, [name(3, 0), name(2, 20_160), name(1, 700)]);
        assert_eq!(archive.last_before(name(2, 512)).unwrap(), name(2, 511));
        assert_eq!(archive.last_before(name(1, 700)).unwrap(), name(1, 0));
        let sizes =
            ["index", "index/00000002", "index/00000002/00000001"].map(|it| archive.numbers_in(it).unwrap().len());
        assert_eq!(sizes, [3, 79, 256]);

        archive.delete_series(2).unwrap();
        assert_eq!(archive.list().unwrap().count(), 2);
    }

    #[test]
    fn upload_may_be_repeated_but_replaces_nothing() {
        let archive = empty();
        for _ in 0..2 {
            archive.put("index", B256::ZERO, b"first").unwrap();
        }
        let error = archive.put("index", B256::ZERO, b"second").unwrap_err().to_string();
        assert!(error.contains("exists with other content"), "{error}");
        assert_eq!(archive.get("index", B256::ZERO).unwrap(), b"first");
    }

    #[test]
    fn object_of_another_node_does_not_open() {
        let mut archive = empty();
        archive.put("index", B256::ZERO, b"first").unwrap();
        let original = archive.path("index");
        archive.folder = "other".to_owned();
        let copy = archive.path("index");
        archive.wait(archive.store.copy(&original, &copy)).unwrap();
        assert!(archive.get("index", B256::ZERO).unwrap_err().is::<Unusable>());
    }

    #[test]
    fn object_that_a_restore_would_refuse_is_not_written() {
        let archive = empty();
        let plain = vec![0; OBJECT_BYTES_MAX + 1];
        let error = archive.put("part", B256::ZERO, &plain).unwrap_err().to_string();
        assert!(error.contains("a restore reads at most"), "{error}");
    }
}
