//! Detects file changes from metadata.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::SystemTime;

/// Inode, modification time and length, used to detect that a file has changed.
type Stamp = (u64, Option<SystemTime>, u64);

/// The inode, modification time and length of each watched file, or `None` if it is missing. Symbolic links are
/// followed, so a swapped link shows as a new inode.
pub(super) type Stamps = BTreeMap<PathBuf, Option<Stamp>>;

pub(super) fn stamps(files: impl IntoIterator<Item = PathBuf>) -> Stamps {
    let stamp = |file: &PathBuf| {
        let metadata = std::fs::metadata(file).ok()?;
        Some((metadata.ino(), metadata.modified().ok(), metadata.len()))
    };
    files.into_iter().map(|file| (file.clone(), stamp(&file))).collect()
}
