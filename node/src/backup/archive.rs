//! The objects of one ledger's backups in a target (spec/ledger.md).
//!
//! ```text
//! NODE/groupN-GENESIS/index/SERIES-NUMBER         a backup; number 0 is the full one, and the others add blocks to it
//! NODE/groupN-GENESIS/parts/SERIES/NUMBER-PART    its snapshot or blocks
//! ```
//!
//! Each object is compressed, then sealed with its name, so that none can stand in for another.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use althing_crypto::Suite;
use althing_ledger::{Cipher, format};
use althing_replica::GroupSpec;
use althing_types::backup::{BackupConfig, KEY_FILE};
use althing_types::genesis::genesis_hash;
use althing_types::text::{printable, shortened};
use althing_types::{B256, GroupId};
use anyhow::{Context, anyhow, ensure};
use futures::{StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt};
use serde::{Deserialize, Serialize};
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

use super::target::{self, OBJECT_BYTES_MAX};
use crate::os::one_line::one_line;

/// The key is only hashed, so a word that a person remembers could be guessed.
const KEY_BYTES_MIN: usize = 32;
/// A server chooses the text of its errors.
const ERROR_CHARS_MAX: usize = 500;
/// A year of backups every minute, with room.
const LISTED_MAX: usize = 2_000_000;

/// One ledger of one node, and where its backups are.
#[derive(Clone, Debug)]
pub(crate) struct Location {
    pub(crate) config: BackupConfig,
    /// The node's folder.
    pub(crate) base: PathBuf,
    pub(crate) suite: Arc<dyn Suite>,
    /// The ID of the node that writes them, or its first digits.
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

/// A full backup begins a series, and its increments count up from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Name {
    pub(crate) series: u64,
    pub(crate) number: u64,
}

impl Name {
    fn index(self) -> String {
        format!("index/{:08}-{:08}", self.series, self.number)
    }

    fn part(self, part: u64) -> String {
        format!("parts/{:08}/{:08}-{part:08}", self.series, self.number)
    }
}

/// One whole backup. Times are in milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Index {
    /// That of the ledger at the time: backups have no number of their own.
    pub(crate) format: u32,
    pub(crate) name: Name,
    /// Random, and sealed with each part: a failed attempt leaves parts of the same names.
    pub(crate) attempt: B256,
    /// Of an increment: the `attempt` of its full backup.
    pub(crate) base: Option<B256>,
    pub(crate) parts: u64,
    pub(crate) bytes: u64,
    pub(crate) taken_ms: u64,
    /// Its last block.
    pub(crate) height: u64,
    pub(crate) hash: B256,
    pub(crate) block_ms: u64,
    /// The digests of the recoveries up to that block.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) recoveries: Vec<B256>,
    /// The height and the time of the series' full backup.
    pub(crate) full_height: u64,
    pub(crate) full_ms: u64,
    /// The first block of that backup, if it lacks older ones.
    pub(crate) first: Option<u64>,
    /// Of a full backup: its snapshot, unless the chain had none.
    pub(crate) snapshot: Option<SavedSnapshot>,
    /// The height of the first block in each of the last parts, which are lists of blocks with their certificates and receipts.
    pub(crate) block_parts: Vec<u64>,
}

/// The parts of a full backup that hold its snapshot. Each is a list of byte strings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SavedSnapshot {
    pub(crate) height: u64,
    /// The encoded changes of sealers.
    pub(crate) changes: Range<u64>,
    pub(crate) chunks: Range<u64>,
    /// Contract code and the rows of tables, each after its hash.
    pub(crate) values: Range<u64>,
}

/// The numbers in each series, ascending.
pub(crate) type Listing = BTreeMap<u64, Vec<u64>>;

/// Its calls block, and must come from a thread outside any runtime.
pub(crate) struct Archive {
    store: Box<dyn ObjectStore>,
    cipher: Cipher,
    /// The ledger's place in the target.
    folder: String,
    /// For messages.
    target: String,
    pub(crate) stop: CancellationToken,
    /// None only while it is dropped.
    runtime: Option<Runtime>,
}

impl Drop for Archive {
    /// A call that hangs on a network's disk must not keep the node from stopping.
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
        if node.is_empty() || !own.list()?.is_empty() {
            return Ok(own);
        }
        let other = Self::open(
            &Location {
                node,
                ..location.clone()
            },
            stop.clone(),
        )?;
        // The other node need not have had this group, but a mistyped ID must not pass for that.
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

    /// An object as a person finds it.
    pub(crate) fn shown(&self, object: &str) -> String {
        format!("{}/{}/{object}", self.target, self.folder)
    }

    pub(crate) fn shown_index(&self, name: Name) -> String {
        self.shown(&name.index())
    }

    fn wait<T>(&self, call: impl Future<Output = object_store::Result<T>>) -> anyhow::Result<T> {
        let call = Box::pin(self.stop.run_until_cancelled(call));
        let ended = self.runtime.as_ref().and_then(|runtime| runtime.block_on(call));
        ended.context("the group was stopped")?.map_err(|error| {
            let text = printable(&shortened(&cause(&one_line(&error.into())), ERROR_CHARS_MAX));
            anyhow!(
                "the target {} failed: {text}; check its address, credentials and free space",
                self.target
            )
        })
    }

    pub(crate) fn list(&self) -> anyhow::Result<Listing> {
        let names = self
            .store
            .list(Some(&self.path("index")))
            .take(LISTED_MAX)
            .map_ok(|found| {
                let (series, number) = found.location.filename()?.split_once('-')?;
                Some((series.parse::<u32>().ok()?, number.parse::<u32>().ok()?))
            });
        let mut names: Vec<_> = self.wait(names.try_collect())?;
        names.sort_unstable();
        let mut listing = Listing::new();
        for (series, number) in names.into_iter().flatten() {
            listing.entry(series.into()).or_default().push(number.into());
        }
        Ok(listing)
    }

    /// Returns the stored bytes.
    fn put(&self, object: &str, attempt: B256, plain: &[u8]) -> anyhow::Result<u64> {
        let packed = lz4_flex::block::compress_prepend_size(plain);
        let sealed = self.cipher.seal(&context(object, attempt), &packed);
        let bytes = sealed.len() as u64;
        self.wait(self.store.put(&self.path(object), sealed.into()))?;
        Ok(bytes)
    }

    fn get(&self, object: &str, attempt: B256) -> anyhow::Result<Vec<u8>> {
        let path = self.path(object);
        let shown = self.shown(object);
        let sealed = self.wait(async {
            match self.store.get(&path).await {
                Ok(found) if found.meta.size > OBJECT_BYTES_MAX as u64 => Ok(Some(bytes::Bytes::new())),
                Ok(found) => found.bytes().await.map(Some),
                Err(object_store::Error::NotFound { .. }) => Ok(None),
                Err(error) => Err(error),
            }
        })?;
        let sealed = sealed.ok_or_else(|| Unusable(format!("{shown} is missing")))?;
        let packed = self.cipher.open(&context(object, attempt), &sealed).ok_or_else(|| {
            Unusable(format!(
                "{shown} does not open: it is cut off, changed or another ledger's, or {KEY_FILE} is not the key that it was written with"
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

    /// Deletes the parts of a backup that gets no index.
    pub(crate) fn abandon(&self, index: &Index) -> anyhow::Result<()> {
        self.delete_each((0..index.parts).map(|part| index.name.part(part)))
    }

    /// With this, the backup exists.
    pub(crate) fn finish(&self, index: &Index) -> anyhow::Result<()> {
        self.put(&index.name.index(), B256::ZERO, &serde_json::to_vec(index)?)
            .map(drop)
    }

    pub(crate) fn index(&self, name: Name) -> anyhow::Result<Index> {
        let index: serde_json::Value = serde_json::from_slice(&self.get(&name.index(), B256::ZERO)?)?;
        let (oldest, newest) = format::readable().into_inner();
        ensure!(
            (oldest..=newest).any(|it| index["format"] == it),
            "{} has format {}, and this program reads format {oldest} to {newest}; install the program that wrote it",
            self.shown_index(name),
            index["format"]
        );
        Ok(serde_json::from_value(index)?)
    }

    pub(crate) fn part(&self, index: &Index, part: u64) -> anyhow::Result<Vec<u8>> {
        self.get(&index.name.part(part), index.attempt)
    }

    /// Deletes all series but these, with the parts that an earlier deletion has left.
    pub(crate) fn retain(&self, listing: &Listing, kept: &[u64]) -> anyhow::Result<()> {
        for (&series, numbers) in listing.iter().filter(|(series, _)| !kept.contains(series)) {
            self.delete_each(numbers.iter().map(|&number| Name { series, number }.index()))?;
        }
        let newest = kept.iter().max().copied().unwrap_or(0);
        let folders = self.wait(self.store.list_with_delimiter(Some(&self.path("parts"))))?;
        for folder in folders.common_prefixes {
            let series = folder.filename().and_then(|name| name.parse().ok());
            if let Some(series) = series.filter(|series| *series < newest && !kept.contains(series)) {
                self.delete_parts(series)?;
            }
        }
        Ok(())
    }

    pub(crate) fn delete_parts(&self, series: u64) -> anyhow::Result<()> {
        let parts = self.store.list(Some(&self.path(&format!("parts/{series:08}"))));
        self.delete(parts.map_ok(|found| found.location).boxed())
    }

    fn delete_each(&self, objects: impl Iterator<Item = String>) -> anyhow::Result<()> {
        let paths: Vec<_> = objects.map(|object| Ok(self.path(&object))).collect();
        self.delete(futures::stream::iter(paths).boxed())
    }

    fn delete(&self, paths: futures::stream::BoxStream<'static, object_store::Result<Path>>) -> anyhow::Result<()> {
        self.wait(self.store.delete_stream(paths).try_for_each(|_| async { Ok(()) }))
    }
}

/// The target has answered, and the object is of no use.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Unusable(String);

fn context(object: &str, attempt: B256) -> Vec<u8> {
    [attempt.as_slice(), object.as_bytes()].concat()
}

/// The words of an error that name its cause, without a request's address and the rest of S3's XML.
fn cause(text: &str) -> String {
    let element = |name: &str| Some(text.split_once(&format!("<{name}>"))?.1.split_once('<')?.0);
    if let Some(code) = element("Code") {
        return element("Message").map_or_else(|| code.to_owned(), |message| format!("{code}: {message}"));
    }
    let request = text
        .split_once("Error performing ")
        .and_then(|it| it.1.split_once(" - "));
    request.map_or(text, |it| it.1).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_of_a_target_is_cut_down_to_its_cause() {
        let of = |rest| {
            cause(&format!(
                "Generic S3 error: Error performing GET http://s3/b?list-type=2 in 1ms - {rest}"
            ))
        };
        let xml = "403 Forbidden: <?xml?><Error><Code>AccessDenied</Code><Message>No.</Message><Key>k</Key></Error>";
        assert_eq!(of(xml), "AccessDenied: No.");
        assert_eq!(of("Connection refused"), "Connection refused");
        assert_eq!(cause("a - b: No space left"), "a - b: No space left");
    }
}
