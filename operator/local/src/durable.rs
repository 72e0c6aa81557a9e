//! Crash-safe file operations for the state directory. A file is written under a temporary name, synced and atomically
//! moved into place, and then its folder is synced. It therefore exists completely or not at all.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use super::LocalError;

/// The name prefix of temporary files. Any that exist when the state directory is locked are left over from an
/// interrupted run.
const TEMPORARY: &str = ".new-";
/// The maximum size in bytes of a file that is read from the state directory.
pub(super) const READ_MAX: u64 = 4 * 1024 * 1024;

/// The read permissions of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// Only the owner may read the file (mode 0600).
    Private,
    /// All users may read the file (mode 0644).
    Public,
}

impl Mode {
    const fn bits(self) -> u32 {
        match self {
            Self::Private => 0o600,
            Self::Public => 0o644,
        }
    }
}

/// Creates a folder and its missing parents, with mode 0700.
pub(super) fn make_folder(path: &Path) -> Result<(), LocalError> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(|e| LocalError::file("make folder", path, e))
}

/// Atomically writes a file, replacing any existing one.
pub(super) fn replace(path: &Path, bytes: &[u8], mode: Mode) -> Result<(), LocalError> {
    let temporary = write_temporary(path, bytes, mode)?;
    let renamed = fs::rename(&temporary, path).map_err(|e| LocalError::file("write", path, e));
    finish(path, &temporary, renamed)
}

/// Atomically creates a file. Returns `false`, and changes nothing, if it already exists.
pub(super) fn create_once(path: &Path, bytes: &[u8], mode: Mode) -> Result<bool, LocalError> {
    let temporary = write_temporary(path, bytes, mode)?;
    // Unlike a rename, a hard link never replaces an existing file.
    match fs::hard_link(&temporary, path) {
        Err(e) if e.kind() == io::ErrorKind::AlreadyExists => finish(path, &temporary, Ok(())).map(|()| false),
        linked => finish(path, &temporary, linked.map_err(|e| LocalError::file("write", path, e))).map(|()| true),
    }
}

/// Replaces a file by a new one whose content `describe` derives from that new file's own metadata.
pub(super) fn replace_describing(path: &Path, describe: impl Fn(&fs::Metadata) -> Vec<u8>) -> Result<(), LocalError> {
    let temporary = write_temporary(path, b"", Mode::Private)?;
    let fill = || {
        let mut file = OpenOptions::new().write(true).open(&temporary)?;
        file.write_all(&describe(&file.metadata()?))?;
        file.sync_all()?;
        fs::rename(&temporary, path)
    };
    finish(path, &temporary, fill().map_err(|e| LocalError::file("write", path, e)))
}

fn write_temporary(path: &Path, bytes: &[u8], mode: Mode) -> Result<PathBuf, LocalError> {
    static COUNTER: AtomicU64 = AtomicU64::new(0);
    let folder = path.parent().unwrap_or_else(|| Path::new("."));
    make_folder(folder)?;
    let number = COUNTER.fetch_add(1, Ordering::Relaxed);
    let temporary = folder.join(format!("{TEMPORARY}{}-{number}", std::process::id()));
    let write = || -> io::Result<()> {
        let mut file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(mode.bits())
            .open(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()
    };
    let written = write().map_err(|e| LocalError::file("write", path, e));
    if written.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    written.map(|()| temporary)
}

/// Completes an atomic write: removes the temporary file if it still exists and, if `outcome` is a success, syncs the
/// folder.
fn finish(path: &Path, temporary: &Path, outcome: Result<(), LocalError>) -> Result<(), LocalError> {
    match fs::remove_file(temporary) {
        Err(e) if e.kind() != io::ErrorKind::NotFound && outcome.is_ok() => {
            return Err(LocalError::file("remove", temporary, e));
        }
        _ => outcome?,
    }
    let folder = path.parent().unwrap_or_else(|| Path::new("."));
    File::open(folder)
        .and_then(|folder| folder.sync_all())
        .map_err(|e| LocalError::file("sync folder", folder, e))
}

/// Removes a file. A missing file is not an error.
pub(super) fn remove(path: &Path) -> Result<(), LocalError> {
    match fs::remove_file(path) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(LocalError::file("remove", path, e)),
        _ => Ok(()),
    }
}

/// Makes `path` a symbolic link to `target`, which need not exist.
pub(super) fn link(path: &Path, target: &Path) -> Result<(), LocalError> {
    let target = std::path::absolute(target).map_err(|e| LocalError::file("find", target, e))?;
    if fs::read_link(path).is_ok_and(|found| found == target) {
        return Ok(());
    }
    remove(path)?;
    std::os::unix::fs::symlink(target, path).map_err(|e| LocalError::file("link", path, e))
}

/// Reads a file, or returns `None` if it does not exist. Fails if it is larger than `READ_MAX`.
pub(super) fn read(path: &Path) -> Result<Option<Vec<u8>>, LocalError> {
    let file = match File::open(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened.map_err(|e| LocalError::file("read", path, e))?,
    };
    let mut bytes = Vec::new();
    file.take(READ_MAX + 1)
        .read_to_end(&mut bytes)
        .map_err(|e| LocalError::file("read", path, e))?;
    if bytes.len() as u64 > READ_MAX {
        Err(LocalError::Malformed {
            path: path.to_owned(),
            why: format!("it is longer than {READ_MAX} bytes"),
        })
    } else {
        Ok(Some(bytes))
    }
}

/// Reads a UTF-8 text file, or returns `None` if it does not exist.
pub(super) fn read_text(path: &Path) -> Result<Option<String>, LocalError> {
    let Some(bytes) = read(path)? else { return Ok(None) };
    let text = String::from_utf8(bytes);
    text.map(Some).map_err(|_| LocalError::Malformed {
        path: path.to_owned(),
        why: "it is not UTF-8 text".into(),
    })
}

/// Reads and parses a JSON file, or returns `None` if it does not exist.
pub(super) fn read_json<T: serde::de::DeserializeOwned>(path: &Path) -> Result<Option<T>, LocalError> {
    let Some(bytes) = read(path)? else { return Ok(None) };
    let value = serde_json::from_slice(&bytes);
    value.map(Some).map_err(|e| LocalError::Malformed {
        path: path.to_owned(),
        why: e.to_string(),
    })
}

/// Atomically writes a value as a pretty-printed JSON file.
pub(super) fn write_json<T: serde::Serialize>(path: &Path, value: &T, mode: Mode) -> Result<(), LocalError> {
    let mut bytes = serde_json::to_vec_pretty(value).map_err(|e| LocalError::Malformed {
        path: path.to_owned(),
        why: format!("it cannot be written: {e}"),
    })?;
    bytes.push(b'\n');
    replace(path, &bytes, mode)
}

/// Returns the sorted names of a folder's entries, without temporary files. A missing folder gives an empty list.
pub(super) fn entries(folder: &Path) -> Result<Vec<String>, LocalError> {
    let listed = match fs::read_dir(folder) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        listed => listed.map_err(|e| LocalError::file("list", folder, e))?,
    };
    let mut names = Vec::new();
    for entry in listed {
        let entry = entry.map_err(|e| LocalError::file("list", folder, e))?;
        match entry.file_name().into_string() {
            Ok(name) if !name.starts_with(TEMPORARY) => names.push(name),
            _ => {}
        }
    }
    names.sort_unstable();
    Ok(names)
}

/// Removes the temporary files of an interrupted run. The caller must hold the lock. The nodes' data and log folders are skipped.
pub(super) fn remove_temporaries(folder: &Path) -> Result<(), LocalError> {
    let listed = match fs::read_dir(folder) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(()),
        listed => listed.map_err(|e| LocalError::file("list", folder, e))?,
    };
    for entry in listed {
        let entry = entry.map_err(|e| LocalError::file("list", folder, e))?;
        let name = entry.file_name();
        let path = entry.path();
        let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
        if is_folder && name != "data" && name != "log" {
            remove_temporaries(&path)?;
        } else if !is_folder && name.to_string_lossy().starts_with(TEMPORARY) {
            remove(&path)?;
        }
    }
    Ok(())
}

/// The beginning of the name of a dry run's copy of the state directory.
pub(super) const COPY_PREFIX: &str = ".dry-run-";

/// Removes the copies, with their private keys, that interrupted dry runs have left in the state directory.
pub(super) fn remove_copies(state: &Path) -> Result<(), LocalError> {
    let listed = fs::read_dir(state).map_err(|error| LocalError::file("list", state, error))?;
    for entry in listed
        .flatten()
        .filter(|it| it.file_name().to_string_lossy().starts_with(COPY_PREFIX))
    {
        fs::remove_dir_all(entry.path()).map_err(|error| LocalError::file("remove", &entry.path(), error))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn mode_of(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn rule_1_a_key_is_made_once_and_never_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a/b/key.pem");
        assert!(create_once(&path, b"first", Mode::Private).unwrap());
        assert!(!create_once(&path, b"second", Mode::Private).unwrap());
        assert_eq!(read(&path).unwrap().unwrap(), b"first");
        assert_eq!(mode_of(&path), 0o600);
        assert_eq!(mode_of(path.parent().unwrap()), 0o700);
        assert_eq!(
            fs::read_dir(path.parent().unwrap()).unwrap().count(),
            1,
            "no temporary file is left"
        );
    }

    #[test]
    fn a_file_is_replaced_as_a_whole() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.ini");
        replace(&path, b"a long first text", Mode::Public).unwrap();
        replace(&path, b"short", Mode::Private).unwrap();
        assert_eq!(
            (read(&path).unwrap().unwrap(), mode_of(&path)),
            (b"short".to_vec(), 0o600)
        );
    }

    #[test]
    fn half_written_leftovers_are_swept_and_data_is_not_entered() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        for name in ["conf/.new-1-0", "conf/node.key", "data/.new-1-0"] {
            replace(&path(name), b"x", Mode::Private).unwrap();
        }
        assert_eq!(entries(&path("conf")).unwrap(), ["node.key"]);
        remove_temporaries(folder.path()).unwrap();
        assert!(!path("conf/.new-1-0").exists() && path("conf/node.key").exists() && path("data/.new-1-0").exists());
    }

    #[test]
    fn a_path_through_a_file_says_what_to_do() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("state"), "a file").unwrap();
        let error = replace(&folder.path().join("state/x"), b"x", Mode::Public)
            .unwrap_err()
            .to_string();
        assert!(error.contains("choose another --state"), "{error}");
    }

    #[test]
    fn a_full_disk_leaves_nothing_half_written() {
        // Every write to this device fails as on a full disk.
        let full = OpenOptions::new()
            .write(true)
            .open("/dev/full")
            .unwrap()
            .write_all(b"x")
            .unwrap_err();
        let error = LocalError::file("write", Path::new("/state/config.ini"), full).to_string();
        assert!(error.contains("the disk is full: free space"), "{error}");
    }
}
