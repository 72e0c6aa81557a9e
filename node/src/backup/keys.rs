//! Lists, uploads and downloads the backups of a namespace's keys. The operator has encrypted them, so they are opaque
//! here. No backup is ever overwritten or deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use alloy_primitives::{B256, keccak256};
use althing_types::backup::BackupConfig;
use althing_types::key_backup::{BYTES_MAX, KEYS_FOLDER, KeyBackupId, KeyBackups, ORIGINS_MAX};
use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use object_store::path::Path;
use object_store::{Error, ObjectStore, ObjectStoreExt, PutMode};

use super::archive::PARTS_FOLDER;
use super::target;

/// The maximum number of objects in the folder of key backups.
const LISTED_MAX: usize = 200_000;
/// How long the search for the newest object may take. A large target must not make a download miss its deadline.
const SEARCH_LIMIT: Duration = Duration::from_mins(1);
/// The number of segments in the path of a series: `NODE/LEDGER/index/SERIES`.
const SERIES_DEPTH: usize = 4;
const CONCURRENT_LISTINGS: usize = 16;

/// The key backups in one target.
pub(crate) struct KeyStore {
    store: Box<dyn ObjectStore>,
    /// The URL of their folder, for messages.
    folder: String,
}

impl KeyStore {
    /// Opens a target. Relative paths in `config` are resolved against the working directory.
    pub(crate) fn open(config: &BackupConfig) -> anyhow::Result<Self> {
        ensure!(config.is_set(), "the settings name no backup target");
        let store = target::connect(config, std::path::Path::new("."));
        Ok(Self {
            store: store.with_context(|| format!("the target {}", config.target))?,
            folder: format!("{}/{KEYS_FOLDER}", config.target.trim_end_matches('/')),
        })
    }

    /// Returns the newest backup of each origin. Fails rather than leave out an origin.
    pub(crate) async fn list(&self) -> anyhow::Result<KeyBackups> {
        self.newest_of_each(self.all().await?)
    }

    /// Lists the target for the namespace whose last backup is `last`. If that origin has backups, others are left out,
    /// because anybody who can write could add them. The result is empty if `last` is the newest and does not have `hash`.
    pub(crate) async fn list_for(&self, last: &KeyBackupId, hash: Option<B256>) -> anyhow::Result<KeyBackups> {
        let all = self.all().await?;
        let Some(newest) = all.iter().rfind(|it| it.origin == last.origin).cloned() else {
            return self.newest_of_each(all);
        };
        if let Some(hash) = hash
            && newest == *last
            && !self.has_hash(last, hash).await?
        {
            return Ok(KeyBackups::default());
        }
        Ok(KeyBackups { newest: vec![newest] })
    }

    async fn has_hash(&self, id: &KeyBackupId, hash: B256) -> anyhow::Result<bool> {
        let found = self.store.head(&path(id)).await.map_err(|error| self.failure(error))?;
        Ok(found.size <= BYTES_MAX as u64 && keccak256(self.get(id).await?) == hash)
    }

    fn newest_of_each(&self, all: BTreeSet<KeyBackupId>) -> anyhow::Result<KeyBackups> {
        let mut newest = BTreeMap::new();
        for id in all {
            newest.insert(id.origin.clone(), id);
        }
        ensure!(
            newest.len() <= ORIGINS_MAX,
            "{} has the key backups of {} namespaces; restore yours with --backup NAME, or choose another prefix for a new namespace",
            self.folder,
            newest.len()
        );
        Ok(KeyBackups {
            newest: newest.into_values().collect(),
        })
    }

    /// Returns the newest backup. Fails unless the target has backups of exactly one origin.
    pub(crate) async fn newest(&self) -> anyhow::Result<KeyBackupId> {
        let folder = &self.folder;
        match self.list().await?.newest.as_slice() {
            [] => bail!("{folder} has no key backup; check the bucket and prefix in spec.backup.target"),
            [only] => Ok(only.clone()),
            several => {
                let names: Vec<_> = several.iter().map(KeyBackupId::file_name).collect();
                bail!(
                    "{folder} has the key backups of several namespaces; choose one of {}",
                    names.join(", ")
                )
            }
        }
    }

    /// Uploads a backup unless it exists, and checks that the target then has exactly these bytes under its name.
    pub(crate) async fn put(&self, id: &KeyBackupId, bytes: Bytes) -> anyhow::Result<()> {
        let folder = &self.folder;
        let all = self.all().await?;
        ensure!(
            all.is_empty() || all.iter().any(|it| it.origin == id.origin),
            "{folder} has the key backups of another namespace; restore them, or give this namespace its own prefix"
        );
        // Some servers ignore the condition of `PutMode::Create`, so the listing is checked too.
        if !all.contains(id) {
            match self
                .store
                .put_opts(&path(id), bytes.clone().into(), PutMode::Create.into())
                .await
            {
                Ok(_) | Err(Error::AlreadyExists { .. } | Error::Precondition { .. }) => {}
                Err(error) => return Err(self.failure(error)),
            }
        }
        ensure!(
            self.get(id).await? == bytes,
            "{folder}/{} exists with other content; make sure that no copy of this namespace writes to the same target",
            id.file_name()
        );
        Ok(())
    }

    /// Downloads a backup.
    pub(crate) async fn get(&self, id: &KeyBackupId) -> anyhow::Result<Bytes> {
        let shown = format!("{}/{}", self.folder, id.file_name());
        let found = match self.store.get(&path(id)).await {
            Ok(found) => found,
            Err(Error::NotFound { .. }) => bail!("{shown} is missing; check the name and spec.backup.target"),
            Err(error) => return Err(self.failure(error)),
        };
        ensure!(
            found.meta.size <= BYTES_MAX as u64,
            "{shown} has more than {BYTES_MAX} bytes, so it is no key backup; move it away"
        );
        found.bytes().await.map_err(|error| self.failure(error))
    }

    /// Returns when the target last received a key backup or the index of a ledger backup, in seconds since 1970. Returns
    /// `None` if it has neither, or if the search fails or takes too long, because a partial search could miss the newest.
    pub(crate) async fn last_write(&self) -> Option<i64> {
        tokio::time::timeout(SEARCH_LIMIT, self.search()).await.ok()?.ok()?
    }

    /// Lists every series, and not only the one with the highest number, because anybody who can write to the target
    /// could add a higher one.
    async fn search(&self) -> object_store::Result<Option<i64>> {
        let mut folders = vec![Path::default()];
        let mut newest = None;
        for _ in 0..SERIES_DEPTH {
            let mut listings = stream::iter(std::mem::take(&mut folders))
                .map(|folder| async move { self.store.list_with_delimiter(Some(&folder)).await })
                .buffer_unordered(CONCURRENT_LISTINGS);
            while let Some(found) = listings.try_next().await? {
                newest = newest.max(found.objects.iter().map(|it| it.last_modified).max());
                // A large ledger has very many parts, and each completed backup has an index too.
                let indexes = found.common_prefixes.into_iter();
                folders.extend(indexes.filter(|it| it.filename() != Some(PARTS_FOLDER)));
            }
        }
        let mut increments = stream::iter(folders)
            .map(|series| self.store.list(Some(&series)))
            .flatten_unordered(CONCURRENT_LISTINGS);
        while let Some(object) = increments.try_next().await? {
            newest = newest.max(Some(object.last_modified));
        }
        Ok(newest.map(|it| it.timestamp()))
    }

    /// Lists all backups. Objects with other names, or in subfolders, are ignored.
    async fn all(&self) -> anyhow::Result<BTreeSet<KeyBackupId>> {
        let mut objects = self.store.list(Some(&Path::from(KEYS_FOLDER)));
        let mut all = BTreeSet::new();
        for _ in 0..LISTED_MAX {
            let Some(object) = objects.try_next().await.map_err(|error| self.failure(error))? else {
                return Ok(all);
            };
            let id = object.location.filename().and_then(KeyBackupId::parse);
            all.extend(id.filter(|id| path(id) == object.location));
        }
        bail!("{} has {LISTED_MAX} objects or more; delete the oldest", self.folder)
    }

    fn failure(&self, error: Error) -> anyhow::Error {
        target::failure(&self.folder, error)
    }
}

fn path(id: &KeyBackupId) -> Path {
    Path::from(format!("{KEYS_FOLDER}/{}", id.file_name()))
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    fn id(origin: usize, number: u32) -> KeyBackupId {
        KeyBackupId {
            origin: format!("{origin:032x}"),
            number,
        }
    }

    fn empty() -> (TempDir, KeyStore) {
        let folder = tempfile::tempdir().unwrap();
        let config = BackupConfig {
            target: folder.path().display().to_string(),
            ..BackupConfig::default()
        };
        (folder, KeyStore::open(&config).unwrap())
    }

    #[tokio::test]
    async fn upload_neither_overwrites_nor_joins_another_origin() {
        let (_folder, keys) = empty();
        for number in [10, 9, 10] {
            keys.put(&id(1, number), "first".into()).await.unwrap();
        }
        for (refused, words) in [(id(1, 10), "other content"), (id(2, 11), "another namespace")] {
            let error = keys.put(&refused, "second".into()).await.unwrap_err();
            assert!(error.to_string().contains(words), "{error}");
        }
        assert_eq!(keys.newest().await.unwrap(), id(1, 10));
        assert_eq!(keys.get(&id(1, 10)).await.unwrap(), "first");
    }

    #[tokio::test]
    async fn objects_that_somebody_else_wrote_are_never_chosen_silently() {
        let (_folder, keys) = empty();
        let aside = Path::from(format!("{KEYS_FOLDER}/old/{}", id(0, 1).file_name()));
        keys.store.put(&aside, "x".into()).await.unwrap();
        assert!(keys.list().await.unwrap().newest.is_empty());

        for origin in 1..=ORIGINS_MAX {
            keys.store.put(&path(&id(origin, 1)), "x".into()).await.unwrap();
        }
        let error = keys.newest().await.unwrap_err();
        assert!(error.to_string().contains(&id(2, 1).file_name()), "{error}");

        keys.store
            .put(&path(&id(0, 1)), vec![0_u8; BYTES_MAX + 1].into())
            .await
            .unwrap();
        assert!(keys.list().await.is_err());
        assert!(keys.get(&id(0, 1)).await.is_err());
        assert_eq!(keys.list_for(&id(2, 1), None).await.unwrap().newest, [id(2, 1)]);
    }

    #[tokio::test]
    async fn last_write_includes_ledger_backups() {
        let (_folder, keys) = empty();
        assert_eq!(keys.last_write().await, None);
        keys.store
            .put(&Path::from("ledgers/a/index/00000002/00000000/00000001"), "x".into())
            .await
            .unwrap();
        assert!(keys.last_write().await.is_some());
    }

    #[tokio::test]
    async fn planted_folders_hide_no_later_write() {
        let (folder, keys) = empty();
        let write = |name: &str, seconds: u64| {
            let file = folder.path().join("node/ledger/index").join(name);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            let time = std::time::UNIX_EPOCH + Duration::from_secs(seconds);
            std::fs::File::create(file).unwrap().set_modified(time).unwrap();
        };
        write("99999999/x", 100);
        write("00000002/00000001/x", 100);
        write("00000002/00000000/00000007", 200);
        assert_eq!(keys.last_write().await, Some(200));
    }

    #[tokio::test]
    async fn overwritten_backup_counts_as_missing_but_hides_no_newer_one() {
        let (_folder, keys) = empty();
        let last = id(1, 1);
        let hash = Some(keccak256("first"));
        keys.put(&last, "first".into()).await.unwrap();
        assert_eq!(keys.list_for(&last, hash).await.unwrap().newest, [id(1, 1)]);
        for size in [5, BYTES_MAX + 1] {
            keys.store.put(&path(&last), vec![0_u8; size].into()).await.unwrap();
            assert!(keys.list_for(&last, hash).await.unwrap().newest.is_empty());
        }
        keys.put(&id(1, 2), "second".into()).await.unwrap();
        assert_eq!(keys.list_for(&last, hash).await.unwrap().newest, [id(1, 2)]);
    }
}
