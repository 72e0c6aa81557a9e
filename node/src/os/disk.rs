//! Measures used and free disk space.

use std::path::{Path, PathBuf};

/// A limit on the size of a folder that its file system does not know, such as that of a Kubernetes `emptyDir` volume.
pub(crate) struct Quota {
    /// The folder whose files count against the limit.
    pub(crate) folder: PathBuf,
    /// The limit, in bytes.
    pub(crate) bytes: u64,
}

/// Measures the file system that has `folder`, or will have it. A node's data folder does not exist until the node has
/// a group, or if there was no space for it.
pub(crate) fn file_system_of(folder: &Path) -> Option<rustix::fs::StatVfs> {
    let mut folders = folder.ancestors();
    folders.find_map(|folder| rustix::fs::statvfs(folder.join(".")).ok())
}

/// Returns how many more bytes can be written in `folder`. The quota counts only if `folder` is inside the quota's folder.
pub(crate) fn free_bytes(folder: &Path, quota: Option<&Quota>) -> std::io::Result<u64> {
    let disk = rustix::fs::statvfs(folder)?;
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    Ok(match quota.filter(|quota| folder.starts_with(&quota.folder)) {
        Some(quota) => free.min(quota.bytes.saturating_sub(bytes_in(&quota.folder))),
        None => free,
    })
}

/// Returns the total size of the files below a folder. Links are not followed, and files that vanish meanwhile count as empty.
pub(crate) fn bytes_in(folder: &Path) -> u64 {
    let bytes = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => bytes_in(&entry.path()),
        found => found.map_or(0, |found| found.len()),
    };
    folder.read_dir().into_iter().flatten().flatten().map(bytes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quota_counts_all_files_of_its_folder_and_applies_only_there() {
        let data = tempfile::tempdir().unwrap();
        let elsewhere = tempfile::tempdir().unwrap();
        let scratch = data.path().join("scratch");
        std::fs::create_dir(&scratch).unwrap();
        std::fs::write(data.path().join("ledger"), [0; 600]).unwrap();
        std::fs::write(scratch.join("copy"), [0; 300]).unwrap();
        let quota = Quota {
            folder: data.path().to_owned(),
            bytes: 1_000,
        };
        assert_eq!(free_bytes(&scratch, Some(&quota)).unwrap(), 100);
        assert!(free_bytes(elsewhere.path(), Some(&quota)).unwrap() > 1_000);
    }
}
