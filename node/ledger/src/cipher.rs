//! Authenticated encryption of data at rest (ADR 0096). To *seal* a value is to encrypt and authenticate it; to *open*
//! it is the reverse.
//!
//! ```text
//! sealed: ciphertext ‖ tag (16 bytes) ‖ nonce (12 bytes)
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use althing_crypto::{Aead, Suite};

/// An encryption key for AES-GCM or SM4-GCM, depending on the consortium's cryptography (standard or SM), that
/// generates its own nonces. Clones share the nonce counter.
#[derive(Clone)]
pub struct Cipher(Arc<Keyed>);

struct Keyed {
    aead: Box<dyn Aead>,
    /// The random number from which nonces count up.
    ///
    /// With a random nonce per value, a collision would become too likely after 2^32 values, which a busy node writes
    /// in months. A stored counter would repeat on a restored or cloned disk.
    first_nonce: u128,
    sealed: AtomicU64,
}

impl std::fmt::Debug for Cipher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl Cipher {
    /// The number of bytes that encryption adds to a value: the authentication tag and the nonce.
    pub const OVERHEAD: usize = 28;

    /// Creates a cipher with a random first nonce. Fails if the operating system cannot provide random numbers.
    pub fn new(suite: &dyn Suite, key: &[u8; 32]) -> std::io::Result<Self> {
        let mut random = [0; 16];
        getrandom::fill(&mut random).map_err(std::io::Error::other)?;
        Ok(Self::with_first_nonce(suite, key, u128::from_be_bytes(random)))
    }

    /// Creates a cipher whose nonces count up from `first_nonce`, which must be random. Reusing a nonce with the same
    /// key breaks the encryption.
    pub fn with_first_nonce(suite: &dyn Suite, key: &[u8; 32], first_nonce: u128) -> Self {
        Self(Arc::new(Keyed {
            aead: suite.aead(key),
            first_nonce,
            sealed: AtomicU64::new(0),
        }))
    }

    /// Returns the name of the algorithm, such as `AES-256-GCM`.
    pub fn name(&self) -> &'static str {
        self.0.aead.name()
    }

    /// Encrypts and authenticates `plain`. `context` is associated data that identifies where the value is stored. It
    /// is not part of the result, and decryption needs the same context.
    pub fn seal(&self, context: &[u8], plain: &[u8]) -> Vec<u8> {
        let count = self.0.sealed.fetch_add(1, Ordering::Relaxed);
        let [_, _, _, _, nonce @ ..] = self.0.first_nonce.wrapping_add(count.into()).to_be_bytes();
        let mut sealed = Vec::with_capacity(plain.len() + Self::OVERHEAD);
        sealed.extend_from_slice(plain);
        let tag = self.0.aead.seal(&nonce, context, &mut sealed);
        sealed.extend_from_slice(&tag);
        sealed.extend_from_slice(&nonce);
        sealed
    }

    /// Decrypts the result of `seal`. Returns `None` if the bytes were modified, or were encrypted with another key or
    /// context.
    pub fn open(&self, context: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let (rest, nonce) = sealed.split_last_chunk()?;
        let (text, tag) = rest.split_last_chunk()?;
        let mut text = text.to_vec();
        self.0.aead.open(nonce, context, &mut text, tag).then_some(text)
    }
}

#[cfg(test)]
mod tests {
    use althing_crypto::{SmSuite, StandardSuite};

    use super::*;

    #[test]
    fn bytes_open_only_unchanged_with_their_key_and_context() {
        for suite in [&StandardSuite as &dyn Suite, &SmSuite] {
            let cipher = |key| Cipher::new(suite, &[key; 32]).unwrap();
            let sealed = cipher(1).seal(b"here", b"secret");
            let reader = cipher(1);
            assert_eq!(sealed.len(), 6 + Cipher::OVERHEAD);
            assert_eq!(reader.open(b"here", &sealed).unwrap(), b"secret");
            assert_eq!(reader.open(b"there", &sealed), None);
            assert_eq!(cipher(2).open(b"here", &sealed), None);
            for at in 0..sealed.len() {
                let mut changed = sealed.clone();
                changed[at] ^= 1;
                assert_eq!(reader.open(b"here", &changed), None, "byte {at}");
                assert_eq!(reader.open(b"here", &sealed[..at]), None, "cut at {at}");
            }
        }
    }

    #[test]
    fn no_nonce_repeats_in_a_clone_or_after_a_restart() {
        let [first, restarted] = [(); 2].map(|()| Cipher::new(&StandardSuite, &[1; 32]).unwrap());
        let ciphers = [first.clone(), first, restarted];
        let sealed = ciphers.iter().cycle().take(9).map(|it| it.seal(&[], &[]));
        assert_eq!(sealed.collect::<std::collections::BTreeSet<_>>().len(), 9);
    }
}
