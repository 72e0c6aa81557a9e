//! The folders in which a ledger is made of a snapshot. A kill at any moment leaves the old ledger, or the whole new one.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_ledger::storage::{Engine, Storage};
use althing_ledger::{Engines, Ledger, OpenError};

/// The extensions of the ledger's folder.
const UNFINISHED: &str = "joining";
const FINISHED: &str = "joined";
/// Also where the old ledger goes before it is deleted, because deleting takes many steps.
const SCRATCH: &str = "sorting";

#[derive(Debug)]
pub(in crate::group) struct Folders {
    /// The ledger's folder.
    pub(in crate::group) ledger: PathBuf,
    pub(in crate::group) engines: Engines,
}

impl Folders {
    pub(super) fn staging(&self) -> Result<Arc<dyn Storage>, OpenError> {
        Ledger::open_folder(&self.ledger.with_extension(UNFINISHED), &self.engines)
    }

    pub(super) fn scratch(&self) -> Result<Arc<dyn Storage>, OpenError> {
        Ledger::open_folder(&self.ledger.with_extension(SCRATCH), &self.engines)
    }

    /// The staging storage must be closed.
    pub(super) fn finish(&self) -> io::Result<()> {
        rename(
            &self.ledger.with_extension(UNFINISHED),
            &self.ledger.with_extension(FINISHED),
        )
    }

    /// Both storages must be closed.
    pub(super) fn clean(&self) -> io::Result<()> {
        clean(&self.ledger)
    }
}

/// Opens the storage of a group: the one from a snapshot, if that was finished.
pub(in crate::group) fn open_ledger_folder(folder: &Path, engine: &dyn Engine) -> Result<Arc<dyn Storage>, OpenError> {
    let failed = |error: io::Error| OpenError::Folder {
        folder: folder.into(),
        why: format!("the folders of a snapshot beside it: {error}"),
        advice: "check the disk, and that the node's user may write there",
    };
    // First, because its lock shows that no other process works in these folders.
    let storage = Ledger::open_folder(folder, engine)?;
    clean(folder).map_err(failed)?;
    let finished = folder.with_extension(FINISHED);
    if !finished.exists() {
        return Ok(storage);
    }
    drop(storage);
    rename(folder, &folder.with_extension(SCRATCH)).map_err(failed)?;
    rename(&finished, folder).map_err(failed)?;
    clean(folder).map_err(failed)?;
    Ledger::open_folder(folder, engine)
}

fn clean(ledger: &Path) -> io::Result<()> {
    let folders = [UNFINISHED, SCRATCH].map(|extension| ledger.with_extension(extension));
    folders.iter().filter(|it| it.exists()).try_for_each(fs::remove_dir_all)
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    File::open(to.join(".."))?.sync_all()
}

#[cfg(test)]
mod tests {
    use althing_ledger::storage::{Batch, Column};

    use super::*;

    #[test]
    fn kill_at_any_step_leaves_the_old_ledger_or_the_whole_new_one() {
        let moments: [(&[(&str, &str)], &str); 4] = [
            (&[("", "old"), (UNFINISHED, "half"), (SCRATCH, "rows")], "old"),
            (&[("", "old"), (FINISHED, "new"), (SCRATCH, "rows")], "new"),
            (&[(SCRATCH, "old"), (FINISHED, "new")], "new"),
            (&[(SCRATCH, "old"), ("", "new")], "new"),
        ];
        for (found, expected) in moments {
            let (group, engines) = (tempfile::tempdir().unwrap(), Engines::default());
            let ledger = group.path().join("block");
            for (extension, name) in found {
                let mut batch = Batch::default();
                batch.put(Column::Meta, "name", *name);
                let storage = Ledger::open_folder(&ledger.with_extension(extension), &engines);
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
