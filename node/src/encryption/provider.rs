//! Wraps (encrypts) and unwraps the data key, using the key file or the Vault server that the key folder provides.
//!
//! ```text
//! wrapped: vault:v<version>:<base64> <fingerprint of the data key>  or  secret:<fingerprint of the wrapping key>:<hex>
//! ```

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read};
use std::path::Path;

use alloy_primitives::hex;
use althing_crypto::Suite;
use althing_ledger::Cipher;
use althing_types::HashFn;
use althing_types::encryption::{CA_FILE, DATA_KEY_FILE, FILES, KEY_FILE, PREVIOUS_FILE, TOKEN_FILE, VAULT_FILE};
use anyhow::{Context, anyhow, bail, ensure};
use zeroize::Zeroizing;

use super::vault::Vault;

pub(super) type Key = Zeroizing<[u8; 32]>;

/// The maximum number of bytes read from a key file, equal to the size limit of a Kubernetes Secret.
const FILE_BYTES_MAX: u64 = 1 << 20;
const CONTEXT: &[u8] = b"althing/data-key/v1";
/// The length of the fingerprint that verifies the data key returned by Vault. Without it, a wrong key could be
/// rewrapped and overwrite the only copy of the right one.
const CHECK_BYTES: usize = 16;

/// Reads a file of secret text and trims white space. Returns `None` if the file does not exist.
pub(super) fn read_text(file: &Path) -> anyhow::Result<Option<Zeroizing<String>>> {
    let mut bytes = Zeroizing::new(Vec::new());
    match std::fs::File::open(file).and_then(|it| it.take(FILE_BYTES_MAX).read_to_end(&mut bytes)) {
        Ok(_) => Ok(Some(String::from_utf8_lossy(&bytes).trim().to_owned().into())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => bail!("read {}: {error}", file.display()),
    }
}

/// The contents of the non-empty files in the key folder, by file name.
#[derive(PartialEq, Eq)]
pub(super) struct Entries(BTreeMap<&'static str, Zeroizing<String>>);

impl Entries {
    pub(super) fn read(folder: &Path) -> anyhow::Result<Self> {
        let mut entries = BTreeMap::new();
        for name in FILES {
            let text = read_text(&folder.join(name))?.filter(|text| !text.is_empty());
            entries.extend(text.map(|text| (*name, text)));
        }
        ensure!(
            entries.contains_key(KEY_FILE) || entries.contains_key(VAULT_FILE),
            "{} has neither the entry {KEY_FILE} nor {VAULT_FILE}; put one into the Secret of spec.encryption, or into that folder",
            folder.display()
        );
        Ok(Self(entries))
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|text| text.as_str())
    }
}

/// Returns the label of the wrapping key in a wrapped data key, such as `vault:v2`, or `None` if the text is malformed.
/// The label appears in statuses and metrics.
pub(super) fn wrapper_of(wrapped: &str) -> Option<&str> {
    let (name, _) = wrapped.rsplit_once(':')?;
    let id = name.strip_prefix("vault:v").or_else(|| name.strip_prefix("secret:"))?;
    ((1..=16).contains(&id.len()) && id.bytes().all(|it| it.is_ascii_hexdigit())).then_some(name)
}

fn fingerprint(hash: HashFn, key: &Key, bytes: usize) -> String {
    hex::encode(&hash(&Zeroizing::new([CONTEXT, key.as_slice()].concat()))[..bytes])
}

struct SecretKey {
    name: String,
    cipher: Cipher,
}

impl SecretKey {
    fn new(suite: &dyn Suite, entry: &str, text: &str) -> anyhow::Result<Self> {
        let mut key = Key::default();
        hex::decode_to_slice(text, key.as_mut_slice())
            .map_err(|_| anyhow!("the entry {entry} is not 64 hex digits; openssl rand -hex 32 makes such a key"))?;
        Ok(Self {
            name: format!("secret:{}", fingerprint(suite.hash_fn(), &key, 4)),
            cipher: Cipher::new(suite, &key)?,
        })
    }
}

/// The wrapping keys that the key folder provides: a current and a previous local key, and Vault.
pub(super) struct Provider {
    key: Option<SecretKey>,
    previous: Option<SecretKey>,
    vault: Option<Vault>,
    hash: HashFn,
}

impl Provider {
    pub(super) fn new(entries: &Entries, suite: &dyn Suite) -> anyhow::Result<Self> {
        let secret = |entry| entries.get(entry).map(|text| SecretKey::new(suite, entry, text));
        let vault = |url| Vault::new(url, entries.get(TOKEN_FILE), entries.get(CA_FILE));
        Ok(Self {
            key: secret(KEY_FILE).transpose()?,
            previous: secret(PREVIOUS_FILE).transpose()?,
            vault: entries.get(VAULT_FILE).map(vault).transpose()?,
            hash: suite.hash_fn(),
        })
    }

    pub(super) fn renew_token(&self) {
        self.vault.iter().for_each(Vault::renew_token);
    }

    /// Encrypts the data key with the current wrapping key: the local key if there is one, and otherwise Vault's.
    pub(super) fn wrap(&self, data_key: &Key) -> anyhow::Result<String> {
        if let Some(SecretKey { name, cipher }) = &self.key {
            return Ok(format!(
                "{name}:{}",
                hex::encode(cipher.seal(CONTEXT, data_key.as_slice()))
            ));
        }
        let vault = self.vault.as_ref().context("there is no wrapping key")?;
        let check = fingerprint(self.hash, data_key, CHECK_BYTES);
        Ok(format!("{} {check}", vault.encrypt(data_key.as_slice())?))
    }

    pub(super) fn unwrapped(&self, wrapped: &str) -> anyhow::Result<Key> {
        let damaged = || {
            anyhow!(
                "{DATA_KEY_FILE} is damaged; put back a copy of it, or empty the data folder: the node then fetches its ledgers from its peers"
            )
        };
        let name = wrapper_of(wrapped).ok_or_else(damaged)?;
        let key_of = |plain: &[u8]| <[u8; 32]>::try_from(plain).ok().map(Key::new);
        if name.starts_with("vault") {
            let vault = self.vault.as_ref().with_context(|| {
                format!("the data key is wrapped by {name}, and there is no entry {VAULT_FILE}; put back {VAULT_FILE} and {TOKEN_FILE}")
            })?;
            let (ciphertext, check) = wrapped.rsplit_once(' ').ok_or_else(damaged)?;
            let key =
                key_of(&vault.decrypt(ciphertext)?).filter(|key| fingerprint(self.hash, key, CHECK_BYTES) == check);
            key.with_context(|| {
                format!("Vault answers with another key than that of {DATA_KEY_FILE}; check the entry {VAULT_FILE}, or put back a copy of the file")
            })
        } else {
            let key = self.key.iter().chain(&self.previous).find(|it| it.name == name);
            let key = key.with_context(|| {
                format!(
                    "the data key is wrapped by {name}, and the entries {KEY_FILE} and {PREVIOUS_FILE} have another key; put that one into {PREVIOUS_FILE}"
                )
            })?;
            let sealed = wrapped.rsplit(':').next().and_then(|text| hex::decode(text).ok());
            let plain = sealed.and_then(|sealed| key.cipher.open(CONTEXT, &sealed));
            plain
                .and_then(|plain| key_of(&Zeroizing::new(plain)))
                .ok_or_else(damaged)
        }
    }
}
