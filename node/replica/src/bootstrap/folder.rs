//! Defines the layout of a group's data folder, and replaces its ledger with one built from a snapshot or a backup.
//!
//! A new ledger is built in a separate folder and renamed into place only when it is complete. A crash therefore leaves
//! the old ledger or the new one, but never a partial one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_ledger::files::FileSystem;
use althing_ledger::storage::{Engine, Storage};
use althing_ledger::store::inherit_claim;
use althing_ledger::{Engines, Ledger, OpenError};

/// The name of the subfolder that holds the ledger in use.
pub const LEDGER: &str = "block";
/// The file name of the vote log, which records this node's own consensus votes.
pub const VOTES_FILE: &str = "votes.log";
/// The name of the file in which pending transactions are saved while the group is stopped.
pub(crate) const POOL_FILE: &str = "pool.rlp";
/// The name of the subfolder in which a ledger is built during a restore from backups.
pub const RESTORING: &str = "block.restoring";
/// The name of the subfolder in which a ledger is built from a snapshot.
const JOINING: &str = "block.joining";
/// The name of the subfolder that holds a completed ledger built from a snapshot or a backup. It is moved into place
/// when the group is next opened.
const JOINED: &str = "block.joined";
/// The name of a subfolder for temporary data, which is deleted whenever the group is opened. An obsolete ledger is
/// renamed to this before it is deleted, because deleting a folder is not atomic.
pub const SCRATCH: &str = "block.sorting";

/// Returns whether the data folder `group` holds no ledger, so that the group would start from block 0.
pub fn lacks_ledger(files: &dyn FileSystem, group: &Path) -> bool {
    let ledger = group.join(LEDGER);
    let is_missing = !files.exists(&ledger) || files.list(&ledger).is_ok_and(|entries| entries.is_empty());
    is_missing && !files.exists(&group.join(JOINED))
}

/// Manages the temporary folders in which a new ledger is built from a snapshot or an external database.
#[derive(Clone, Debug)]
pub(crate) struct Folders {
    /// The group's data folder.
    pub(crate) group: PathBuf,
    pub(crate) engines: Engines,
}

impl Folders {
    pub(crate) fn staging(&self) -> Result<Arc<dyn Storage>, OpenError> {
        Ledger::open_folder(&self.group.join(JOINING), &self.engines)
    }

    pub(crate) fn scratch(&self) -> Result<Arc<dyn Storage>, OpenError> {
        Ledger::open_folder(&self.group.join(SCRATCH), &self.engines)
    }

    /// Marks the newly built ledger as complete by renaming its folder. The staging storage must be closed first.
    pub(crate) fn finish(&self) -> io::Result<()> {
        rename(
            &*self.engines.files(),
            &self.group.join(JOINING),
            &self.group.join(JOINED),
        )
    }

    /// Deletes the staging and scratch folders. The storages in both must be closed first.
    pub(crate) fn clean(&self) -> io::Result<()> {
        clean(&*self.engines.files(), &self.group.join(LEDGER))
    }
}

/// Opens the storage of a group's ledger. If a completed ledger from a snapshot is waiting and is not behind the
/// current ledger, it replaces the current one first.
pub(crate) fn open_ledger_folder(folder: &Path, engine: &dyn Engine) -> Result<Arc<dyn Storage>, OpenError> {
    let failed = |error: io::Error| OpenError::Folder {
        folder: folder.into(),
        why: format!("the folders of a snapshot beside it: {error}"),
        advice: "check the disk, and that the node's user may write there",
    };
    let files = &*engine.files();
    // Open the ledger first: holding its lock ensures that no other process works in these folders.
    let storage = Ledger::open_folder(folder, engine)?;
    clean(files, folder).map_err(failed)?;
    let finished = folder.with_file_name(JOINED);
    if !files.exists(&finished) {
        return Ok(storage);
    }
    // The group has kept running during the download, and may have committed and acknowledged blocks beyond the snapshot.
    let snapshot_height = height_in(&*Ledger::open_folder(&finished, engine)?, &finished)?;
    if height_in(&*storage, folder)? > snapshot_height {
        rename(files, &finished, &folder.with_file_name(SCRATCH)).map_err(failed)?;
        clean(files, folder).map_err(failed)?;
        return Ok(storage);
    }
    inherit_claim(&*storage, &*Ledger::open_folder(&finished, engine)?).map_err(|source| OpenError::Storage {
        folder: finished.clone(),
        source,
    })?;
    drop(storage);
    rename(files, folder, &folder.with_file_name(SCRATCH)).map_err(failed)?;
    rename(files, &finished, folder).map_err(failed)?;
    clean(files, folder).map_err(failed)?;
    Ledger::open_folder(folder, engine)
}

fn height_in(storage: &dyn Storage, folder: &Path) -> Result<Option<u64>, OpenError> {
    Ledger::stored_height(storage).map_err(|source| OpenError::Damaged {
        folder: folder.into(),
        source,
    })
}

/// Moves the group's old files aside and the restored ledger into their place. Returns the folder that now holds the
/// old files, or `None` if there were none.
pub(super) fn place_restored(
    files: &dyn FileSystem,
    group: &Path,
    keeps_votes: bool,
    unix_seconds: u64,
) -> io::Result<Option<PathBuf>> {
    let mut names = (unix_seconds..).map(|time| group.join(format!("replaced-{time}")));
    let replaced = names.find(|it| !files.exists(it)).unwrap_or_default();
    for (from, to) in restore_renames(files, group, &replaced, keeps_votes) {
        if to.starts_with(&replaced) {
            files.create_dir_all(&replaced)?;
        }
        rename(files, &from, &to)?;
    }
    Ok(files.exists(&replaced).then_some(replaced))
}

/// Returns the renames that install a restored ledger, in order.
///
/// Unless `keeps_votes` is set, the vote log is moved first, so that an outdated log is never paired with the new
/// ledger. The new ledger is marked as complete before the old one leaves, because a node without either would restore
/// its newest backup instead of the chosen height.
fn restore_renames(
    files: &dyn FileSystem,
    group: &Path,
    replaced: &Path,
    keeps_votes: bool,
) -> Vec<(PathBuf, PathBuf)> {
    let aside = |name: &str| Some((group.join(name), replaced.join(name))).filter(|(from, _)| files.exists(from));
    let renames = [
        if keeps_votes { None } else { aside(VOTES_FILE) },
        aside(JOINED),
        Some((group.join(RESTORING), group.join(JOINED))),
        aside(LEDGER),
        Some((group.join(JOINED), group.join(LEDGER))),
    ];
    renames.into_iter().flatten().collect()
}

fn clean(files: &dyn FileSystem, ledger: &Path) -> io::Result<()> {
    let folders = [JOINING, SCRATCH].map(|name| ledger.with_file_name(name));
    folders
        .iter()
        .filter(|it| files.exists(it))
        .try_for_each(|folder| files.remove_dir_all(folder))
}

fn rename(files: &dyn FileSystem, from: &Path, to: &Path) -> io::Result<()> {
    files.rename(from, to)?;
    let mut folders = [to, from].into_iter().filter_map(Path::parent);
    folders.try_for_each(|folder| files.sync_folder(folder))
}

#[cfg(test)]
mod tests {
    use althing_ledger::storage::{Batch, Column};

    use super::*;

    #[test]
    fn kill_at_any_step_leaves_the_old_ledger_or_the_whole_new_one() {
        let moments: [(&[(&str, &str)], &str); 4] = [
            (&[(LEDGER, "old"), (JOINING, "half"), (SCRATCH, "rows")], "old"),
            (&[(LEDGER, "old"), (JOINED, "new"), (SCRATCH, "rows")], "new"),
            (&[(SCRATCH, "old"), (JOINED, "new")], "new"),
            (&[(SCRATCH, "old"), (LEDGER, "new")], "new"),
        ];
        for (found, expected) in moments {
            let group = tempfile::tempdir().unwrap();
            let engines = Engines::default();
            let ledger = group.path().join(LEDGER);
            for (folder, name) in found {
                let mut batch = Batch::default();
                batch.put(Column::Meta, "name", *name);
                let storage = Ledger::open_folder(&ledger.with_file_name(folder), &engines);
                storage.unwrap().write(batch).unwrap();
            }
            let name = open_ledger_folder(&ledger, &engines)
                .unwrap()
                .get(Column::Meta, b"name");
            assert_eq!(name, Ok(Some(expected.into())), "{found:?}");
            assert_eq!(group.path().read_dir().unwrap().count(), 1, "{found:?}");
        }
    }

    #[test]
    fn killed_restore_never_leaves_the_group_without_a_ledger() {
        let group = tempfile::tempdir().unwrap();
        let replaced = tempfile::tempdir().unwrap();
        let files = Engines::default().files();
        for folder in [LEDGER, RESTORING] {
            files.create_dir_all(&group.path().join(folder).join(folder)).unwrap();
        }
        for (from, to) in restore_renames(&*files, group.path(), replaced.path(), false) {
            files.rename(&from, &to).unwrap();
            assert!(!lacks_ledger(&*files, group.path()), "{}", to.display());
        }
        assert!(files.exists(&group.path().join(LEDGER).join(RESTORING)));
        assert!(files.exists(&replaced.path().join(LEDGER).join(LEDGER)));
    }
}
