//! Writes secrets to files.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::Context;

/// Writes a new file that only its owner can read. It never overwrites one.
pub(crate) fn create(file: &Path, text: &str) -> anyhow::Result<()> {
    create_with(file, |created| created.write_all(text.as_bytes()))
}

fn create_with(file: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> anyhow::Result<()> {
    let created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file);
    let mut created = created.with_context(|| format!("create {}, which must be a new file", file.display()))?;
    let written = write(&mut created).and_then(|()| created.sync_all());
    if written.is_err() {
        // Half a key would block the next attempt. The write's error is the one to report.
        let _ = fs::remove_file(file);
    }
    written.with_context(|| format!("write {}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_write_leaves_no_file() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.key");
        assert!(create_with(&file, |_| Err(io::ErrorKind::StorageFull.into())).is_err());
        create(&file, "first").unwrap();
        assert!(create(&file, "second").is_err());
        assert_eq!(fs::read_to_string(&file).unwrap(), "first");
    }
}
