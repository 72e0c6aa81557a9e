//! Checks that a node's folders are writable and have enough free space.

use althing_planner::health::status::Reason;
use std::fs;
use std::io::{self, Write};
use std::path::Path;

use althing_cli::doctor::{Finding, Subject};
use rustix::fs::{StatVfsMountFlags, statvfs};

use super::snapshot::NodeSnapshot;

/// The free space below which `doctor` warns, in bytes. A node with less is about to stop, because RocksDB needs room
/// for compactions.
const LOW_BYTES: u64 = 512 * 1024 * 1024;

pub(super) fn examine(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let folder = &snapshot.node.folder;
    let folders = ["data", "log", "conf"].map(|name| folder.join(name));
    folders
        .iter()
        .filter(|folder| folder.exists())
        .filter_map(|folder| examine_folder(snapshot.name(), folder))
        .collect()
}

fn examine_folder(node: &str, folder: &Path) -> Option<Finding> {
    let location = Subject::file(node, folder);
    let space = statvfs(folder).ok();
    if space
        .as_ref()
        .is_some_and(|space| space.f_flag.contains(StatVfsMountFlags::RDONLY))
    {
        return Some(
            Finding::new(location, Reason::FolderUnwritable, "it is mounted read-only").advising("mount it writable"),
        );
    }
    if let Err(error) = try_to_write(folder) {
        let unwritable = || Finding::new(location.clone(), Reason::FolderUnwritable, error.to_string());
        return Some(match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                Finding::new(location.clone(), Reason::DiskFull, error.to_string())
            }
            io::ErrorKind::PermissionDenied => {
                unwritable().advising("make the folder writable for the user who runs the nodes: chown and chmod u+rwx")
            }
            _ => unwritable(),
        });
    }
    let free = space.map(|space| space.f_bavail.saturating_mul(space.f_frsize))?;
    (free < LOW_BYTES).then(|| Finding::new(location, Reason::DiskFilling, format!("{} MiB are free", free >> 20)))
}

/// Tests whether `folder` is writable and its disk has room, by writing and syncing a small file and then removing it.
fn try_to_write(folder: &Path) -> io::Result<()> {
    let path = folder.join(format!(".althing-doctor-{}", std::process::id()));
    let write = || {
        let mut file = fs::OpenOptions::new().write(true).create_new(true).open(&path)?;
        file.write_all(&[0; 4096])?;
        file.sync_all()
    };
    let written = write();
    let _ = fs::remove_file(&path);
    written
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_writable_folder_is_fine_and_left_as_it_was() {
        let folder = tempfile::tempdir().unwrap();
        let found = examine_folder("node-0", folder.path());
        assert!(found.is_none_or(|finding| finding.what == "the disk is almost full"));
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_read_only_file_system_is_named() {
        // sysfs refuses new files to everybody, root included.
        let found = examine_folder("node-0", Path::new("/sys/kernel")).unwrap();
        assert!(found.location.to_string().contains("/sys/kernel"));
        assert_eq!(found.reason, Reason::FolderUnwritable);
    }
}
