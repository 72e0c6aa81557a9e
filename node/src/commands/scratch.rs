//! Helpers for the commands that verify a backup or an external database: a temporary folder, progress output, and the
//! final check against the checkpoint.

use std::cell::Cell;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use althing_ledger::Ledger;
use althing_replica::folder::LEDGER;
use althing_replica::{GroupSpec, is_unconfirmed};
use althing_types::GroupId;
use althing_types::config::DATA_BYTES_VARIABLE;
use anyhow::{Context, ensure};

use crate::backup::lock;
use crate::os::disk::{Quota, bytes_in, free_bytes};

/// The interval between progress lines. They also keep the connection of `kubectl althing` from appearing idle.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
/// The free disk space below which a verification is aborted, because a full disk would halt the running node.
const FREE_BYTES_MIN: u64 = 64 << 20;

/// A locked temporary folder in which a verification rebuilds a ledger. It is deleted on drop.
pub(crate) struct Scratch {
    pub(crate) path: PathBuf,
    quota: Option<Quota>,
    _lock: File,
}

impl Scratch {
    /// Creates the temporary folder in `parent`, or else in the group's data folder. Fails if another verification is
    /// using it, or the disk lacks room for a copy of the ledger.
    pub(crate) fn create(spec: &GroupSpec, parent: Option<&PathBuf>) -> anyhow::Result<Self> {
        let path = Self::path(spec, parent);
        // Dropping the first guard deletes any ledger that a killed verification has left.
        drop(Self::lock(path.clone())?);
        let mut scratch = Self::lock(path)?;
        // Kubernetes evicts a pod whose temporary volume outgrows its size, however much space the machine has.
        let limit = std::env::var(DATA_BYTES_VARIABLE)
            .ok()
            .and_then(|bytes| bytes.parse().ok());
        scratch.quota = spec.folder.parent().zip(limit).map(|(folder, bytes)| Quota {
            folder: folder.to_owned(),
            bytes,
        });
        // The copy is about as large as the ledger, and compaction needs more.
        let bytes = bytes_in(&spec.folder.join(LEDGER));
        scratch.require_room(bytes + bytes / 2)?;
        Ok(scratch)
    }

    /// Deletes the temporary folder that a killed verification has left in the group's data folder, if any.
    pub(crate) fn remove_abandoned(spec: &GroupSpec) {
        drop(
            Some(Self::path(spec, None))
                .filter(|path| path.exists())
                .map(Self::lock),
        );
    }

    fn path(spec: &GroupSpec, parent: Option<&PathBuf>) -> PathBuf {
        parent
            .unwrap_or(&spec.folder)
            .join(format!("verify-{}-{}", spec.own.short(), spec.genesis.group_id))
    }

    fn lock(path: PathBuf) -> anyhow::Result<Self> {
        Ok(Self {
            _lock: lock(&path)?.context("another check of this group is already running")?,
            path,
            quota: None,
        })
    }

    fn require_room(&self, needed: u64) -> anyhow::Result<()> {
        let free = free_bytes(&self.path, self.quota.as_ref())?;
        ensure!(
            free >= needed,
            "the disk of {} has {} MiB free, and the check needs {}; raise spec.storage.size, or name another disk with --scratch",
            self.path.display(),
            free >> 20,
            needed >> 20
        );
        Ok(())
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
    }
}

/// Writes the progress of a command to standard error at intervals.
pub(crate) struct ProgressLines<'a> {
    group: GroupId,
    scratch: Option<&'a Scratch>,
    shown: Cell<Instant>,
    /// Set to abort the command when the disk is nearly full or standard error is closed. In a pod, nothing else would
    /// end the process after the user disconnects.
    pub(crate) stopped: AtomicBool,
    /// The error that explains an abort because of a nearly full disk.
    pub(crate) lack_of_room: Cell<Option<anyhow::Error>>,
}

impl<'a> ProgressLines<'a> {
    pub(crate) fn new(group: GroupId, scratch: Option<&'a Scratch>) -> Self {
        Self {
            group,
            scratch,
            shown: Cell::new(Instant::now()),
            stopped: AtomicBool::new(false),
            lack_of_room: Cell::new(None),
        }
    }

    pub(crate) fn show(&self, progress: impl Display) {
        if self.shown.get().elapsed() < PROGRESS_INTERVAL {
            return;
        }
        self.shown.set(Instant::now());
        let lack = self.scratch.and_then(|it| it.require_room(FREE_BYTES_MIN).err());
        let line = lack.as_ref().map_or_else(|| progress.to_string(), ToString::to_string);
        if writeln!(std::io::stderr(), "group {}: {line}", self.group).is_err() || lack.is_some() {
            self.stopped.store(true, Ordering::Relaxed);
            self.lack_of_room.set(lack);
        }
    }
}

/// Fails if the trusted checkpoint cannot confirm a rebuilt ledger, which former sealers could then have forged.
/// `source` names its origin in the error.
pub(crate) fn require_confirmed(spec: &GroupSpec, ledger: &Ledger, source: &str) -> anyhow::Result<()> {
    let trust = spec.trust(ledger.suite());
    ensure!(
        !is_unconfirmed(ledger, &trust),
        "the ledger in {source} cannot be confirmed: it ends at block {}, and the sealers have changed between that block and the \
         checkpoint at block {}; check the ledger again when it has reached the checkpoint",
        ledger.head().height,
        trust.height()
    );
    Ok(())
}
