//! Puts the files of a key backup back into a state directory, and records the user's decisions about that restore.

use std::collections::BTreeMap;

use althing_key_backup::contents::add_missing_checkpoints;
use althing_key_backup::provenance::may_be_planted;
use althing_planner::backup::restore::presumed_checkpoint;
use althing_planner::genesis::GenesisDocument;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{GroupName, Namespace};
use althing_planner::plan::{Identity, Restore};
use althing_types::CheckpointFile;
use althing_types::key_backup::KeyBackupId;
use anyhow::{Context, ensure};

use super::archive::{Archive, FileKind, SECRET_PATH, read_files};
use super::stored::{self, BackupSecret};
use crate::durable::{self, Mode};
use crate::layout::Layout;
use crate::{keys, origin};

/// What restoring a backup would do to a state directory.
pub struct Comparison<'a> {
    archive: &'a Archive,
    /// The files to write, by their paths in the namespace's folder.
    writes: BTreeMap<String, String>,
    /// The origin of the state directory's own key backups, if it has any.
    pub origin: Option<String>,
    /// Whether the state directory is the one that wrote the backup, so that the restore only repairs it.
    pub is_original: bool,
    /// Whether the state directory has never run a group, or its restore was interrupted.
    pub is_empty: bool,
    /// The irreplaceable files that the state directory has and the backup lacks.
    pub newer: Vec<String>,
    /// The irreplaceable files that differ.
    conflicts: Vec<String>,
    is_foreign: bool,
}

impl<'a> Comparison<'a> {
    /// Compares `archive` with the state directory, which need not exist. Fails if one of its files cannot be read.
    pub fn of(layout: &Layout, archive: &'a Archive) -> anyhow::Result<Self> {
        let namespace = &archive.namespace;
        let live = read_files(layout, namespace)?;
        let live_kinds: BTreeMap<_, _> = live.keys().filter_map(|it| Some((it, FileKind::of(it)?))).collect();
        let has_genesis = live_kinds
            .values()
            .any(|it| matches!(it, FileKind::Genesis(_) | FileKind::Membership));
        let is_original = has_genesis && archive.directory == origin::id(layout)?;
        let is_interrupted = layout.restoring(namespace).exists();
        let is_empty = !has_genesis || is_interrupted;
        let mut files = archive.files.clone();
        add_missing_checkpoints(&mut files);
        let mut conflicts = vec![];
        files.retain(|path, text| {
            let Some(kind) = FileKind::of(path) else { return false };
            match live.get(path) {
                Some(found) if found == text => false,
                Some(found) if kind.is_irreplaceable() => {
                    conflicts.extend((!is_same_key(&kind, found, text)).then(|| path.clone()));
                    false
                }
                // An `althing up` that waited for this restore has written empty records.
                Some(_) => is_empty,
                // The original's nodes and records are newer than the backup, even if one of their files is gone.
                None => !is_original || kind.is_irreplaceable() || path.starts_with("identities/"),
            }
        });
        let own = live_kinds.iter().filter(|(_, kind)| kind.is_irreplaceable());
        let (shared, newer): (Vec<_>, Vec<_>) = own
            .map(|(path, _)| (*path).clone())
            .partition(|path| archive.files.contains_key(path));
        Ok(Self {
            archive,
            writes: files,
            origin: BackupSecret::read(layout, namespace)
                .unwrap_or_default()
                .map(|it| it.origin()),
            is_original,
            is_empty,
            is_foreign: shared.is_empty() && !newer.is_empty(),
            newer,
            conflicts,
        })
    }

    /// Returns the paths of the files that the restore writes.
    pub fn written(&self) -> Vec<&str> {
        self.writes.keys().map(String::as_str).collect()
    }

    /// Returns whether the restore brings back a lost machine, node or group, and does not merely repair one that is in use.
    pub fn is_rebuilding(&self) -> bool {
        let mut kinds = self.writes.keys().filter_map(|it| FileKind::of(it));
        self.is_empty
            || (!self.is_original && kinds.any(|it| matches!(it, FileKind::Genesis(_) | FileKind::Membership)))
    }

    /// Fails if the state directory uses other keys than the backup has.
    pub fn check(&self) -> anyhow::Result<()> {
        ensure!(
            !self.is_foreign,
            "the backup holds none of the keys that the state directory has. Check the backup, or restore it into an empty directory \
             with --state"
        );
        ensure!(
            self.conflicts.is_empty(),
            "the state directory has other keys or records than the backup in {}. If one of these files is damaged, move it away. \
             Otherwise check the backup, or restore it into an empty directory with --state",
            self.conflicts.join(", ")
        );
        Ok(())
    }

    /// Writes the files. `is_newest` says whether the backup is the target's newest, and therefore has every key that was
    /// ever used. The caller holds the directory's lock.
    pub(crate) fn write(&self, layout: &Layout, is_newest: bool) -> anyhow::Result<()> {
        self.check()?;
        let namespace = &self.archive.namespace;
        let folder = layout.namespace(namespace);
        let begun = self.is_rebuilding().then(|| stored::begin_restore(layout, namespace));
        let begun = begun.transpose()?;
        if self.is_empty {
            durable::replace(&layout.restoring(namespace), b"", Mode::Public)?;
            if let Some(ports) = &self.archive.ports {
                durable::write_json(&layout.placement(), ports, Mode::Public)?;
            }
        }
        for (path, text) in self.writes.iter().filter(|(path, _)| *path != SECRET_PATH) {
            let is_key = matches!(FileKind::of(path), Some(FileKind::Key(_)));
            let mode = if is_key { Mode::Private } else { Mode::Public };
            durable::replace(&folder.join(path), text.as_bytes(), mode)?;
        }
        if let Some(secret) = self.writes.get(SECRET_PATH) {
            stored::store_record(layout, namespace, &self.archive.record)?;
            durable::replace(&layout.backup_secret(namespace), secret.as_bytes(), Mode::Private)?;
        }
        if let Some(mut restore) = begun.filter(|_| is_newest && self.is_empty) {
            restore.is_complete = true;
            stored::store_restore(layout, namespace, restore)?;
        }
        Ok(durable::remove(&layout.restoring(namespace))?)
    }
}

impl Archive {
    /// Removes the keys and genesis records that [may be an intruder's](may_be_planted) from a backup that the target has
    /// offered, and returns their paths.
    ///
    /// # Errors
    ///
    /// Fails if a file of the state directory cannot be read.
    pub fn leave_out_planted(
        &mut self,
        layout: &Layout,
        manifests: &NamespaceManifests,
    ) -> anyhow::Result<Vec<String>> {
        let live = read_files(layout, &self.namespace)?;
        let record = stored::record(layout, &self.namespace)?;
        let planted = self.files.keys().filter(|path| {
            let is_guarded = matches!(FileKind::of(path), Some(FileKind::Key(_) | FileKind::Genesis(_)));
            is_guarded && !live.contains_key(*path) && may_be_planted(manifests, &record, path)
        });
        let planted: Vec<_> = planted.cloned().collect();
        for path in &planted {
            // A certificate without its key would make the key count as lost.
            let folder = path.strip_suffix("key.pem").unwrap_or(path);
            self.files.retain(|it, _| !it.starts_with(folder));
        }
        Ok(planted)
    }
}

/// Returns whether two different texts may stand for each other: a key that has moved into an HSM, or a root key from a Secret,
/// which a rollover replaces.
fn is_same_key(kind: &FileKind, one: &str, other: &str) -> bool {
    let FileKind::Key(identity) = kind else { return false };
    let [one, other] = [one, other].map(|it| keys::public_key(identity.purpose(), it.as_bytes()).ok());
    matches!(identity, Identity::ChainCa(key) if key.is_provided()) || (one.is_some() && one == other)
}

/// What a user can decide about a restored state directory.
#[derive(Clone, Debug)]
pub enum Decision {
    /// The keys that are still missing are lost, so new ones may be generated.
    CompleteRestore,
    /// This group has never had a block.
    StartGroup(GroupName),
    /// This newer backup in the target is given up.
    SupersedeBackup(KeyBackupId),
}

impl Decision {
    pub(crate) fn record(&self, layout: &Layout, namespace: &Namespace) -> anyhow::Result<()> {
        let change = |edit: &dyn Fn(&mut Restore)| {
            let restore = stored::restore(layout, namespace)?;
            let mut restore = restore.context("this state directory was not restored, so it needs no such decision")?;
            edit(&mut restore);
            anyhow::Ok(stored::store_restore(layout, namespace, restore)?)
        };
        match self {
            Self::CompleteRestore => change(&|it| it.is_complete = true),
            Self::StartGroup(group) => {
                change(&|it| it.new_groups.extend([group.clone()]))?;
                remove_presumed_checkpoints(layout, namespace, group)
            }
            Self::SupersedeBackup(backup) => {
                let file = layout.superseded_backup(namespace);
                Ok(durable::replace(&file, backup.file_name().as_bytes(), Mode::Public)?)
            }
        }
    }
}

/// Removes the checkpoint files of `group` that only presume a block. A plan never removes a node's files.
fn remove_presumed_checkpoints(layout: &Layout, namespace: &Namespace, group: &GroupName) -> anyhow::Result<()> {
    let recorded = durable::read_text(&layout.genesis(namespace, group))?;
    let Some(genesis) = recorded.and_then(|it| GenesisDocument::recorded(&it).ok()) else {
        return Ok(());
    };
    let files = read_files(layout, namespace)?;
    for (path, text) in &files {
        let is_presumed = FileKind::of(path) == Some(FileKind::Checkpoint)
            && CheckpointFile::parse(text).is_ok_and(|it| it == presumed_checkpoint(&genesis))
            && !files.contains_key(&format!("{path}-origin"));
        if is_presumed {
            durable::remove(&layout.namespace(namespace).join(path))?;
        }
    }
    Ok(())
}
