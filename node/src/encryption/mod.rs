//! Key management for encryption at rest (ADR 0096).
//!
//! The node encrypts its data with a random *data key*. That key is stored in `disk.key`, encrypted ("wrapped") by a
//! *wrapping key* from a file or from Vault. This module unwraps the data key, and rewraps it when the wrapping key is
//! rotated. After a change of provider, the previous provider unwraps the data key once, and the current one rewraps it.
//!
//! ```text
//! key folder ─▶ provider (a key, or Vault) ◀─▶ disk.key ─▶ data key ─▶ Engines: ledgers, vote logs, saved pools
//! ```
//!
//! Invariant: with encryption enabled, no storage [`Engines`] exist until the key is available, so nothing can be
//! written unencrypted.

mod data_key;
mod entries;
mod provider;
mod vault;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use althing_crypto::Suite;
use althing_ledger::{Cipher, Engines, RocksDb};
use althing_replica::OpenGroupError;
use althing_types::config::{EncryptionConfig, NodeConfig};
use althing_types::encryption::{DATA_KEY_FILE, EncryptionStatus, KEY_FILE};
use anyhow::{Context, anyhow};
use parking_lot::Mutex;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use self::data_key::DataKey;
use self::entries::Entries;
use self::provider::Provider;
#[cfg(feature = "fuzzing")]
pub(crate) use self::provider::unwrap_with_fixed_key;
use crate::files::NodeFiles;
use crate::os::memory;
use crate::os::one_line::one_line;

/// The interval at which the key folder is checked for changes.
const POLL: Duration = Duration::from_secs(1);
/// The delay before a failed key check is repeated, if the key folder has not changed. `RECHECK` applies after a
/// success.
const RETRY: Duration = Duration::from_secs(3);
const RECHECK: Duration = Duration::from_secs(60);

/// Returns RocksDB, sized for the node's memory, with values encrypted if there is a cipher.
fn disk_engines(cipher: Option<Cipher>) -> Engines {
    Engines::new(Arc::new(RocksDb::with_memory(memory::granted_bytes())), cipher)
}

/// Returns the storage engines for a one-off command, which encrypt if the node is configured to.
///
/// # Errors
///
/// Fails if encryption is enabled and the data key cannot be obtained at the first attempt.
pub fn engines(files: &NodeFiles, config: &NodeConfig, suite: &Arc<dyn Suite>) -> anyhow::Result<Engines> {
    if !config.encryption.enable {
        return Ok(disk_engines(None));
    }
    let manager = KeyManager::new(files, config, suite);
    let data_key = manager.open(&Entries::read(&manager.folder)?)?;
    Ok(disk_engines(Some(Cipher::new(&*manager.suite, &data_key.key)?)))
}

/// Returns the storage engines for a ledger that is deleted when the command ends. If the node encrypts its disk, they
/// encrypt with a random key that is never stored, so the node's own key is not needed.
pub(crate) fn scratch_engines(config: &NodeConfig, suite: &dyn Suite) -> anyhow::Result<Engines> {
    if !config.encryption.enable {
        return Ok(disk_engines(None));
    }
    let mut key = [0; 32];
    getrandom::fill(&mut key).context("make a key for the scratch folder")?;
    Ok(disk_engines(Some(Cipher::new(suite, &key)?)))
}

/// Provides a running node's storage engines. With encryption enabled, they are available only once the data key is.
#[derive(Debug)]
pub struct DiskKey {
    /// The state shared with the key management thread, or `None` if encryption is disabled.
    shared: Option<Arc<Shared>>,
    /// The storage engines, created on first use. They are not in `shared`, because the key management thread may
    /// outlive RocksDB's global state.
    engines: OnceLock<Engines>,
}

#[derive(Debug, Default)]
struct Shared {
    cipher: OnceLock<Cipher>,
    status: Mutex<EncryptionStatus>,
    failing: Gauge,
    info: Family<[(&'static str, String); 2], Gauge>,
}

impl DiskKey {
    /// Makes one attempt to obtain the data key, if encryption is enabled. It then starts a thread that retries and
    /// handles key rotations until `stop` is cancelled.
    pub(crate) fn start(
        files: &NodeFiles,
        config: &NodeConfig,
        suite: &Arc<dyn Suite>,
        registry: &mut Registry,
        stop: CancellationToken,
    ) -> anyhow::Result<Self> {
        let engines = OnceLock::new();
        if !config.encryption.enable {
            return Ok(Self { shared: None, engines });
        }
        let mut manager = KeyManager::new(files, config, suite);
        let shared = Arc::clone(&manager.shared);
        let help = "1 while the node cannot unwrap its disk encryption key, so that it is waiting for the key or would wait after a restart";
        registry.register("althing_encryption_key_failing", help, shared.failing.clone());
        let help = "Always 1. The labels name the disk's cipher and the key that wraps the data key";
        registry.register("althing_encryption_info", help, shared.info.clone());
        manager.poll();
        let thread = std::thread::Builder::new().name("disk-key".to_owned());
        let keep = move || {
            while !stop.is_cancelled() {
                manager.poll();
                std::thread::sleep(POLL);
            }
        };
        thread.spawn(keep).context("start the thread for the data key")?;
        let shared = Some(shared);
        Ok(Self { shared, engines })
    }

    /// Returns the engines with which groups open their storage.
    ///
    /// # Errors
    ///
    /// Fails, with the cause, while the data key is unavailable.
    pub fn engines(&self) -> Result<&Engines, OpenGroupError> {
        let Some(shared) = &self.shared else {
            return Ok(self.engines.get_or_init(|| disk_engines(None)));
        };
        // Read the problem first. The cipher is set before the problem is cleared, so a missing cipher always has a
        // cause.
        let problem = shared.status.lock().problem.clone();
        let cipher = shared.cipher.get();
        let cipher = cipher.ok_or_else(|| OpenGroupError::Key(problem.unwrap_or_default()))?;
        Ok(self.engines.get_or_init(|| disk_engines(Some(cipher.clone()))))
    }

    /// Returns the state of disk encryption, or `None` if it is disabled.
    pub(crate) fn status(&self) -> Option<EncryptionStatus> {
        Some(self.shared.as_ref()?.status.lock().clone())
    }
}

/// The state of the thread that obtains the data key and keeps it wrapped with the current wrapping key.
struct KeyManager {
    config: EncryptionConfig,
    folder: PathBuf,
    previous_folder: PathBuf,
    file: PathBuf,
    suite: Arc<dyn Suite>,
    data_key: Option<DataKey>,
    /// The contents of the key folder at the last check, and when the next check is due if they do not change.
    checked: Option<(Entries, Instant)>,
    shared: Arc<Shared>,
}

impl KeyManager {
    fn new(files: &NodeFiles, config: &NodeConfig, suite: &Arc<dyn Suite>) -> Self {
        Self {
            config: config.encryption.clone(),
            folder: files.base().join(&config.encryption.current.key_folder),
            previous_folder: files.base().join(&config.encryption.previous.key_folder),
            file: files.data_folder(config).join(DATA_KEY_FILE),
            suite: Arc::clone(suite),
            data_key: None,
            checked: None,
            shared: Arc::default(),
        }
    }

    fn poll(&mut self) {
        let outcome = match (Entries::read(&self.folder), self.checked.take()) {
            (Err(error), _) => Err(error),
            (Ok(entries), Some((seen, due))) if entries == seen && Instant::now() < due => {
                self.checked = Some((seen, due));
                return;
            }
            (Ok(entries), _) => {
                let outcome = self.check(&entries);
                let pause = if outcome.is_ok() { RECHECK } else { RETRY };
                self.checked = Some((entries, Instant::now() + pause));
                outcome
            }
        };
        self.report(outcome.err().map(|error| one_line(&error)));
    }

    /// Obtains the data key from the current provider, whose files are `entries`, or else from the previous one.
    fn open(&self, entries: &Entries) -> anyhow::Result<DataKey> {
        let current = Provider::new(&self.config.current, entries, &*self.suite);
        let opened = current.and_then(|it| DataKey::open(self.file.clone(), &it));
        let has_previous = self.config.previous.vault_key.is_some() || self.previous_folder.join(KEY_FILE).exists();
        match opened {
            // The previous provider must not wrap a new data key.
            Err(error) if has_previous && self.file.exists() => Entries::read(&self.previous_folder)
                .and_then(|entries| Provider::new(&self.config.previous, &entries, &*self.suite))
                .and_then(|it| DataKey::open(self.file.clone(), &it))
                .map_err(|second| anyhow!("{error:#}. The previous provider fails too: {second:#}")),
            other => other,
        }
    }

    fn check(&mut self, entries: &Entries) -> anyhow::Result<()> {
        let data_key = match self.data_key.take() {
            Some(data_key) => data_key,
            None => {
                let data_key = self.open(entries)?;
                let cipher = Cipher::new(&*self.suite, &data_key.key)?;
                self.shared.cipher.get_or_init(|| cipher);
                data_key
            }
        };
        let data_key = self.data_key.insert(data_key);
        let provider = Provider::new(&self.config.current, entries, &*self.suite)?;
        data_key.follow(&provider)?;
        provider.renew_token();
        Ok(())
    }

    fn report(&self, problem: Option<String>) {
        let now = EncryptionStatus {
            cipher: self.shared.cipher.get().map(|it| it.name().to_owned()),
            wrapped_by: self.data_key.as_ref().map(|it| it.wrapped_by().to_owned()),
            vault_key: self.data_key.as_ref().and_then(|it| it.vault_key.clone()),
            problem,
        };
        let mut status = self.shared.status.lock();
        if *status == now {
            return;
        }
        self.shared.failing.set(i64::from(now.problem.is_some()));
        let known = now.cipher.clone().zip(now.wrapped_by.clone());
        match (&now.problem, &known) {
            (Some(why), None) => error!(alarm = "key_failing", "the node waits for its data key: {why}"),
            (Some(why), Some(_)) => {
                error!(
                    alarm = "key_failing",
                    "the node continues, but may not get its data key after a restart: {why}"
                );
            }
            (None, Some((cipher, key))) => {
                info!("the disk is encrypted with {cipher}, and its data key is wrapped by {key}")
            }
            (None, None) => {}
        }
        if let Some((cipher, key)) = known {
            self.shared.info.clear();
            let labels = [("cipher", cipher), ("wrapped_by", key)];
            self.shared.info.get_or_create(&labels).set(1);
        }
        *status = now;
    }
}
