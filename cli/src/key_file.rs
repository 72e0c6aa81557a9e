//! Reads the keys that people name, and writes secrets to files.

use std::env;
use std::fs::{self, File, OpenOptions};
use std::io::{self, IsTerminal, Read, Write};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use althing_operator::pki::{KeyError, PrivateKey};
use althing_operator::plan::KeyPurpose;
use anyhow::{Context, ensure};
use zeroize::Zeroizing;

const PASSPHRASE_FILE: &str = "ALTHING_PASSPHRASE_FILE";
const PASSPHRASE: &str = "ALTHING_PASSPHRASE";
const FILE_BYTES_MAX: u64 = 64 * 1024;

/// Reads a key file of any form. A passphrase is looked for only if the key has one.
pub(crate) fn read(purpose: KeyPurpose, file: &Path) -> anyhow::Result<PrivateKey> {
    open(purpose, file, &beginning(file)?)
}

/// The same, with the [`beginning`] of the file, which may be a pipe.
pub(crate) fn open(purpose: KeyPurpose, file: &Path, bytes: &[u8]) -> anyhow::Result<PrivateKey> {
    Ok(match PrivateKey::read(purpose, bytes, None) {
        Err(KeyError::Locked) => PrivateKey::read(purpose, bytes, Some(&passphrase(file)?)),
        other => other,
    }?)
}

pub(crate) fn beginning(file: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut bytes = Zeroizing::new(vec![]);
    File::open(file)?.take(FILE_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Never from an argument, which other users of the machine can see.
fn passphrase(key: &Path) -> anyhow::Result<Zeroizing<Vec<u8>>> {
    if let Some(file) = env::var_os(PASSPHRASE_FILE) {
        return beginning(file.as_ref())
            .with_context(|| format!("read {}, which {PASSPHRASE_FILE} names", file.display()));
    }
    if let Some(passphrase) = env::var_os(PASSPHRASE) {
        return Ok(passphrase.into_vec().into());
    }
    ensure!(
        io::stderr().is_terminal(),
        "the key is encrypted, and there is no terminal to ask at; set {PASSPHRASE_FILE} or {PASSPHRASE}"
    );
    let terminal = ::console::Term::stderr();
    terminal.write_str(&format!("Passphrase of {}: ", key.display()))?;
    Ok(terminal.read_secure_line()?.into_bytes().into())
}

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
