//! Wraps (encrypts) and unwraps the data key, using a key file or a Vault server.
//!
//! ```text
//! wrapped: vault:v<version>:<base64> <fingerprint of the data key>  or  secret:<fingerprint of the wrapping key>:<hex>
//! ```

use alloy_primitives::hex;
use althing_crypto::Suite;
use althing_ledger::Cipher;
use althing_types::HashFn;
use althing_types::config::KeyProviderConfig;
use althing_types::encryption::{DATA_KEY_FILE, KEY_FILE, PREVIOUS_FILE};
use anyhow::{Context, anyhow, bail};
use zeroize::Zeroizing;

use super::entries::Entries;
use super::vault::Vault;

pub(super) type Key = Zeroizing<[u8; 32]>;

const CONTEXT: &[u8] = b"althing/data-key/v1";
/// The length of the fingerprint that verifies the data key returned by Vault. Without it, a wrong key could be
/// rewrapped and overwrite the only copy of the right one.
const CHECK_BYTES: usize = 16;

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

/// One provider of a wrapping key.
pub(super) struct Provider {
    keys: WrappingKeys,
    hash: HashFn,
}

enum WrappingKeys {
    /// The current key from a file, and the one from before a rotation.
    Secret(Box<SecretKey>, Option<Box<SecretKey>>),
    Vault(Box<Vault>),
}

impl Provider {
    pub(super) fn new(config: &KeyProviderConfig, entries: &Entries, suite: &dyn Suite) -> anyhow::Result<Self> {
        let keys = if let Some(url) = &config.vault_key {
            WrappingKeys::Vault(Box::new(Vault::new(url, config, entries)?))
        } else {
            let secret = |entry| {
                entries
                    .get(entry)
                    .map(|text| SecretKey::new(suite, entry, text).map(Box::new))
            };
            let key = secret(KEY_FILE).transpose()?.with_context(|| {
                let folder = &config.key_folder;
                format!("the folder {folder} has no entry {KEY_FILE}; put it into the Secret of spec.encryption, or into that folder")
            })?;
            WrappingKeys::Secret(key, secret(PREVIOUS_FILE).transpose()?)
        };
        let hash = suite.hash_fn();
        Ok(Self { keys, hash })
    }

    /// Returns the URL of the transit key, if the provider is Vault.
    pub(super) fn vault_key(&self) -> Option<String> {
        match &self.keys {
            WrappingKeys::Secret(..) => None,
            WrappingKeys::Vault(vault) => Some(vault.url()),
        }
    }

    pub(super) fn renew_token(&self) {
        if let WrappingKeys::Vault(vault) = &self.keys {
            vault.renew_token();
        }
    }

    /// Encrypts the data key with the provider's current wrapping key.
    pub(super) fn wrap(&self, data_key: &Key) -> anyhow::Result<String> {
        match &self.keys {
            WrappingKeys::Secret(key, _) => {
                let sealed = key.cipher.seal(CONTEXT, data_key.as_slice());
                Ok(format!("{}:{}", key.name, hex::encode(sealed)))
            }
            WrappingKeys::Vault(vault) => {
                let check = fingerprint(self.hash, data_key, CHECK_BYTES);
                Ok(format!("{} {check}", vault.encrypt(data_key.as_slice())?))
            }
        }
    }

    pub(super) fn unwrapped(&self, wrapped: &str) -> anyhow::Result<Key> {
        let damaged = || {
            anyhow!(
                "{DATA_KEY_FILE} is damaged; put back a copy of it, or empty the data folder: the node then fetches its ledgers from its peers"
            )
        };
        let name = wrapper_of(wrapped).ok_or_else(damaged)?;
        let key_of = |plain: &[u8]| <[u8; 32]>::try_from(plain).ok().map(Key::new);
        match &self.keys {
            WrappingKeys::Vault(vault) if name.starts_with("vault") => {
                let (ciphertext, check) = wrapped.rsplit_once(' ').ok_or_else(damaged)?;
                let key = key_of(&vault.decrypt(ciphertext)?);
                let key = key.filter(|key| fingerprint(self.hash, key, CHECK_BYTES) == check);
                key.with_context(|| {
                    format!("Vault answers with another key than that of {DATA_KEY_FILE}; check Vault's address, or put back a copy of \
                        the file")
                })
            }
            WrappingKeys::Secret(key, previous) if name.starts_with("secret") => {
                let key = std::iter::once(key).chain(previous).find(|it| it.name == name);
                let key = key.with_context(|| {
                    format!(
                        "the data key is wrapped by {name}, and the entries {KEY_FILE} and {PREVIOUS_FILE} have another key; put the key \
                         that wrapped it into {PREVIOUS_FILE}"
                    )
                })?;
                let sealed = wrapped.rsplit(':').next().and_then(|text| hex::decode(text).ok());
                let plain = sealed.and_then(|sealed| key.cipher.open(CONTEXT, &sealed));
                plain
                    .and_then(|plain| key_of(&Zeroizing::new(plain)))
                    .ok_or_else(damaged)
            }
            _ => bail!(
                "the data key is wrapped by {name} of another provider; configure that provider in spec.encryption.previous"
            ),
        }
    }
}

/// Fuzzing entry point: unwraps the text of a `disk.key` with the wrapping key that consists of the digit `a`, and
/// asserts that the data key survives being wrapped again.
#[cfg(feature = "fuzzing")]
pub(crate) fn unwrap_with_fixed_key(suite: &dyn Suite, wrapped: &str) -> anyhow::Result<()> {
    let secret = SecretKey::new(suite, KEY_FILE, &"a".repeat(64))?;
    let provider = Provider {
        keys: WrappingKeys::Secret(Box::new(secret), None),
        hash: suite.hash_fn(),
    };
    let key = provider.unwrapped(wrapped)?;
    assert!(
        provider
            .unwrapped(&provider.wrap(&key)?)
            .is_ok_and(|again| again == key)
    );
    Ok(())
}
