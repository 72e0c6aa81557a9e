//! Manages `disk.key`, the file that holds the node's data key in wrapped (encrypted) form.
//!
//! Invariant: a wrapped key is written only after unwrapping it has been tested, and before any data is encrypted with
//! it.

use std::path::{Path, PathBuf};

use althing_ledger::VoteLog;
use althing_replica::folder::VOTES_FILE;
use anyhow::{Context, bail, ensure};

use super::entries::read_text;
use super::provider::{Key, Provider, wrapper_of};
use crate::os::durable;

/// The key that encrypts the node's data, and the file in which it is stored.
pub(super) struct DataKey {
    file: PathBuf,
    pub(super) key: Key,
    /// The data key in wrapped form, as it is stored in the file.
    wrapped: String,
    /// The URL of the transit key that has last unwrapped `wrapped`, or `None` if a key from a file has.
    pub(super) vault_key: Option<String>,
}

impl DataKey {
    /// Reads and unwraps the data key in `file`. If the file is missing, generates a new key, but fails if a group's
    /// data is already encrypted.
    pub(super) fn open(file: PathBuf, provider: &Provider) -> anyhow::Result<Self> {
        let vault_key = provider.vault_key();
        if let Some(text) = read_text(&file)? {
            let key = provider.unwrapped(&text)?;
            let wrapped = text.as_str().to_owned();
            return Ok(Self {
                file,
                key,
                wrapped,
                vault_key,
            });
        }
        if let Some(group) = file.parent().and_then(encrypted_group) {
            bail!(
                "{} is missing, and {} is encrypted; put back a copy of the file, or treat the disk as lost (docs/guides/encryption.md)",
                file.display(),
                group.display()
            );
        }
        let mut key = Key::default();
        getrandom::fill(key.as_mut_slice()).context("make a data key")?;
        let first = provider.wrap(&key)?;
        let wrapped = String::new();
        let mut made = Self {
            file,
            key,
            wrapped,
            vault_key,
        };
        made.write(first, provider)?;
        Ok(made)
    }

    pub(super) fn wrapped_by(&self) -> &str {
        wrapper_of(&self.wrapped).unwrap_or_default()
    }

    /// Rewraps the data key and rewrites its file, if the wrapping key was rotated or the file is missing. Success
    /// means that the node could also unwrap the key after a restart.
    pub(super) fn follow(&mut self, provider: &Provider) -> anyhow::Result<()> {
        let found = read_text(&self.file)?;
        // Do not overwrite a changed file: somebody may have restored the key of older ledgers.
        ensure!(
            found.as_ref().is_none_or(|text| **text == self.wrapped),
            "{} was changed while the node ran; restart the node to use the changed file, or delete the file to keep the data key that is \
             in use now",
            self.file.display()
        );
        let fresh = provider.wrap(&self.key)?;
        // Different Vault keys can have the same label, such as `vault:v1`, so only unwrapping distinguishes them.
        let is_current = wrapper_of(&fresh) == Some(self.wrapped_by()) && provider.unwrapped(&self.wrapped).is_ok();
        if found.is_some() && is_current {
            self.vault_key = provider.vault_key();
            return Ok(());
        }
        self.write(fresh, provider)
    }

    fn write(&mut self, wrapped: String, provider: &Provider) -> anyhow::Result<()> {
        // A token may be allowed to encrypt and not to decrypt.
        provider.unwrapped(&wrapped)?;
        let written = durable::replace(&self.file, format!("{wrapped}\n").as_bytes());
        // A write can fail after the file has its new text.
        if written.is_ok() || read_text(&self.file)?.is_some_and(|text| *text == wrapped) {
            self.wrapped = wrapped;
            self.vault_key = provider.vault_key();
        }
        written.with_context(|| format!("write {}", self.file.display()))
    }
}

/// Returns the folder of a group in `data` that is encrypted, if any. A new data key must not be generated then,
/// because the node can use only one.
fn encrypted_group(data: &Path) -> Option<PathBuf> {
    let mut folders = data.read_dir().ok()?.flatten().map(|entry| entry.path());
    folders.find(|folder| VoteLog::is_encrypted(&folder.join(VOTES_FILE)))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::TcpListener;

    use althing_crypto::StandardSuite;
    use althing_types::config::EncryptionConfig;
    use serde_json::{Value, json};

    use super::super::entries::Entries;
    use super::*;

    fn provider(entries: &[(&str, &str)]) -> anyhow::Result<Provider> {
        let folder = tempfile::tempdir().unwrap();
        for (name, digit) in entries {
            fs::write(folder.path().join(name), digit.repeat(64) + "\n").unwrap();
        }
        Provider::new(
            &EncryptionConfig::default().current,
            &Entries::read(folder.path())?,
            &StandardSuite,
        )
    }

    fn refusal<T>(result: anyhow::Result<T>) -> String {
        result.err().unwrap().to_string()
    }

    #[test]
    fn a_stopped_node_follows_a_rotation_by_the_previous_key() {
        let folder = tempfile::tempdir().unwrap();
        let open = |entries: &[(&str, &str)]| DataKey::open(folder.path().join("disk.key"), &provider(entries)?);
        let first = open(&[("key", "a")]).unwrap();
        assert!(refusal(open(&[("key", "b")])).contains(first.wrapped_by()));
        let both = [("key", "b"), ("previous", "a")];
        open(&both).unwrap().follow(&provider(&both).unwrap()).unwrap();
        assert_eq!(open(&[("key", "b")]).unwrap().key, first.key);
        assert!(open(&[("key", "a")]).is_err());
    }

    #[test]
    fn a_lost_file_returns_and_a_changed_one_is_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        let provider = provider(&[("key", "a")]).unwrap();
        let file = folder.path().join("disk.key");
        let mut running = DataKey::open(file.clone(), &provider).unwrap();
        fs::remove_file(&file).unwrap();
        running.follow(&provider).unwrap();
        assert_eq!(DataKey::open(file.clone(), &provider).unwrap().key, running.key);
        for damaged in ["", "secret:", &running.wrapped.clone()[..40]] {
            fs::write(&file, damaged).unwrap();
            assert!(refusal(running.follow(&provider)).contains("was changed"));
            assert!(refusal(DataKey::open(file.clone(), &provider)).contains("is damaged"));
            assert_eq!(fs::read_to_string(&file).unwrap(), damaged);
        }
    }

    /// The URL of a Vault that wraps nothing, and gives zeros for the key in this one of its four answers.
    fn vault_that_errs(wrong: usize) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for (number, stream) in listener.incoming().take(4).enumerate() {
                let mut stream = BufReader::new(stream.unwrap());
                let mut body = Vec::new();
                stream.skip_until(b'{').unwrap();
                b"{".chain(&mut stream).read_until(b'}', &mut body).unwrap();
                let asked: Value = serde_json::from_slice(&body).unwrap();
                let data = match asked["ciphertext"].as_str() {
                    Some(_) if number == wrong => json!({"plaintext": "A".repeat(43) + "="}),
                    Some(text) => json!({"plaintext": text.rsplit(':').next()}),
                    None => json!({"ciphertext": format!("vault:v1:{}", asked["plaintext"].as_str().unwrap())}),
                };
                write!(stream.get_mut(), "HTTP/1.0 200 OK\r\n\r\n{}", json!({"data": data})).unwrap();
            }
        });
        url
    }

    #[test]
    fn a_wrong_answer_of_vault_is_not_taken_for_the_key() {
        let folder = tempfile::tempdir().unwrap();
        let address = vault_that_errs(2);
        let mut config = EncryptionConfig::default().current;
        config.vault_key = Some(format!("{address}/v1/transit/keys/a"));
        fs::write(folder.path().join("address"), address).unwrap();
        fs::write(folder.path().join("token"), "t").unwrap();
        let provider = Provider::new(&config, &Entries::read(folder.path()).unwrap(), &StandardSuite).unwrap();
        let open = || DataKey::open(folder.path().join("disk.key"), &provider);
        let made = open().unwrap();
        assert!(refusal(open()).contains("Vault answers with another key"));
        assert_eq!(open().unwrap().key, made.key);
    }

    #[test]
    fn a_wrong_entry_is_named_without_its_text() {
        assert!(refusal(provider(&[("previous", "a")])).contains("has no entry key"));
        let wrong = refusal(provider(&[("key", "z")]));
        assert!(
            wrong.contains("key is not 64 hex digits") && !wrong.contains("zz"),
            "{wrong}"
        );
    }
}
