//! Reads private keys from files that the user names, and writes secrets to new files that only their owner can read.

use std::env;
use std::fs::{self, File, OpenOptions};
use std::io::{self, IsTerminal, Read, Write};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use althing_planner::pki::{KeyError, PrivateKey};
use althing_planner::plan::KeyPurpose;
use anyhow::{Context, ensure};
use zeroize::Zeroizing;

const PASSPHRASE_FILE: &str = "ALTHING_PASSPHRASE_FILE";
const PASSPHRASE: &str = "ALTHING_PASSPHRASE";
const FILE_BYTES_MAX: u64 = 64 * 1024;

/// Reads a private key from a file in any supported format. A passphrase is requested only if the key is encrypted.
pub(crate) fn read(purpose: KeyPurpose, file: &Path) -> anyhow::Result<PrivateKey> {
    open(purpose, file, &beginning(file)?)
}

/// Parses a private key from `bytes`, and requests a passphrase if the key is encrypted. The caller has read `bytes`
/// from `file` with [`beginning`]. The file is not read again, because it may be a pipe.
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

/// Obtains the passphrase of the key file `key`: from the file that `ALTHING_PASSPHRASE_FILE` names, from
/// `ALTHING_PASSPHRASE`, or by prompting on the terminal. There is no command-line option, because other users of the
/// machine can see a process's arguments.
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

/// Writes `text` to a new file that only its owner can read. Fails if the file already exists.
pub(crate) fn create(file: &Path, text: &str) -> anyhow::Result<()> {
    create_with(file, |created| created.write_all(text.as_bytes()))
}

fn create_with(file: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> anyhow::Result<()> {
    let created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file);
    let mut created = created.with_context(|| format!("create {}, which must be a new file", file.display()))?;
    let written = write(&mut created).and_then(|()| created.sync_all());
    if written.is_err() {
        // Remove the partial file, which would block the next attempt. The error of the write is the one to report.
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
