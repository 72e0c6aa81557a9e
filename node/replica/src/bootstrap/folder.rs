//! The ledgers in a group's data folder, and the ways in which a new one takes the place of the old.
//!
//! Invariant: a ledger takes that place only whole, so a kill leaves the old one, the new one, or none.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_ledger::files::FileSystem;
use althing_ledger::storage::{Engine, Storage};
use althing_ledger::store::inherit_claim;
use althing_ledger::{Engines, Ledger, OpenError};

/// The folder of the ledger in use.
pub const LEDGER: &str = "block";
/// The vote log.
pub const VOTES_FILE: &str = "votes.log";
/// The pending transactions of a group that is stopped.
pub(crate) const POOL_FILE: &str = "pool.rlp";
/// A ledger that is being made of backups.
pub const RESTORING: &str = "block.restoring";
/// A ledger that is being made of a snapshot.
const JOINING: &str = "block.joining";
/// That ledger when it is whole. The next opening puts it in place.
const JOINED: &str = "block.joined";
/// Each opening deletes it. The old ledger goes here first, because deleting takes many steps.
pub const SCRATCH: &str = "block.sorting";

/// Whether a group would open at block 0 for lack of a ledger.
pub fn lacks_ledger(files: &dyn FileSystem, group: &Path) -> bool {
    let ledger = group.join(LEDGER);
    let is_missing = !files.exists(&ledger) || files.list(&ledger).is_ok_and(|entries| entries.is_empty());
    is_missing && !files.exists(&group.join(JOINED))
}

/// The folders in which a ledger is made of a snapshot.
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

    /// The staging storage must be closed.
    pub(crate) fn finish(&self) -> io::Result<()> {
        rename(
            &*self.engines.files(),
            &self.group.join(JOINING),
            &self.group.join(JOINED),
        )
    }

    /// Both storages must be closed.
    pub(crate) fn clean(&self) -> io::Result<()> {
        clean(&*self.engines.files(), &self.group.join(LEDGER))
    }
}

/// Opens the storage of a group: the one from a snapshot, if that was finished and is not behind.
pub(crate) fn open_ledger_folder(folder: &Path, engine: &dyn Engine) -> Result<Arc<dyn Storage>, OpenError> {
    let failed = |error: io::Error| OpenError::Folder {
        folder: folder.into(),
        why: format!("the folders of a snapshot beside it: {error}"),
        advice: "check the disk, and that the node's user may write there",
    };
    let files = &*engine.files();
    // First, because its lock shows that no other process works in these folders.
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

/// Moves the former files aside, and the restored ledger into their place. Returns the folder of the former ones.
///
/// An outdated vote log goes first, so that it is never beside the new ledger. If a kill leaves no ledger, the node restores by itself.
pub(super) fn place_restored(
    files: &dyn FileSystem,
    group: &Path,
    keeps_votes: bool,
    unix_seconds: u64,
) -> io::Result<Option<PathBuf>> {
    let mut names = (unix_seconds..).map(|time| group.join(format!("replaced-{time}")));
    let replaced = names.find(|it| !files.exists(it)).unwrap_or_default();
    for name in (!keeps_votes).then_some(VOTES_FILE).into_iter().chain([JOINED, LEDGER]) {
        if files.exists(&group.join(name)) {
            files.create_dir_all(&replaced)?;
            rename(files, &group.join(name), &replaced.join(name))?;
        }
    }
    rename(files, &group.join(RESTORING), &group.join(LEDGER))?;
    Ok(files.exists(&replaced).then_some(replaced))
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
}
