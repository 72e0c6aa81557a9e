//! Keeps track of the files and folders that an import creates, so that a failure leaves none of them behind.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The files and folders that have been created, oldest first. They are removed when this is dropped, unless they are kept.
#[derive(Debug, Default)]
pub(super) struct Created(Vec<PathBuf>);

impl Created {
    /// Creates `folder` and those above it, as far as they are missing.
    pub(super) fn folder(&mut self, folder: &Path) -> io::Result<()> {
        let is_missing = |path: &&Path| !path.as_os_str().is_empty() && !path.exists();
        let missing: Vec<_> = folder.ancestors().take_while(is_missing).collect();
        self.0.extend(missing.into_iter().rev().map(Path::to_owned));
        fs::create_dir_all(folder)
    }

    /// Records a file that the caller has just created.
    pub(super) fn file(&mut self, file: &Path) {
        self.0.push(file.to_owned());
    }

    pub(super) fn keep(mut self) {
        self.0.clear();
    }
}

impl Drop for Created {
    fn drop(&mut self) {
        for path in self.0.iter().rev() {
            // A folder into which somebody else has written stays.
            let _ = fs::remove_file(path).or_else(|_| fs::remove_dir(path));
        }
    }
}
