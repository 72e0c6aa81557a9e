//! Authenticated encryption: the block cipher of each edition in Galois/Counter Mode (GCM).

use aes_gcm::AesGcm;
use aes_gcm::aead::consts::U12;
use aes_gcm::aead::{AeadInOut, KeyInit};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, Tag, UnboundKey};
use sm3::{Digest, Sm3};
use sm4::Sm4;
use zeroize::Zeroizing;

const LENGTH_IS_BOUNDED: &str = "GCM takes 64 GiB at once, more than any value in memory";

/// An authenticated cipher with its key. A nonce must never be used twice with one key.
pub trait Aead: Send + Sync {
    /// Returns the cipher's name, such as `AES-256-GCM`.
    fn name(&self) -> &'static str;

    /// Encrypts `text` in place. The returned tag authenticates it together with `context`.
    fn seal(&self, nonce: &[u8; 12], context: &[u8], text: &mut [u8]) -> [u8; 16];

    /// Decrypts `text` in place, and returns whether `tag` authenticates it and `context`. If not, `text` must not be
    /// used.
    #[must_use]
    fn open(&self, nonce: &[u8; 12], context: &[u8], text: &mut [u8], tag: &[u8; 16]) -> bool;
}

/// AES-256 in GCM, the cipher of the standard cryptographic edition.
pub(crate) struct Aes256Gcm(LessSafeKey);

impl Aes256Gcm {
    pub(crate) fn new(key: &[u8; 32]) -> Self {
        let key = UnboundKey::new(&AES_256_GCM, key).expect("AES-256 has keys of 32 bytes");
        Self(LessSafeKey::new(key))
    }
}

impl Aead for Aes256Gcm {
    fn name(&self) -> &'static str {
        "AES-256-GCM"
    }

    fn seal(&self, nonce: &[u8; 12], context: &[u8], text: &mut [u8]) -> [u8; 16] {
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let sealed = self.0.seal_in_place_separate_tag(nonce, Aad::from(context), text);
        let mut tag = [0; 16];
        tag.copy_from_slice(sealed.expect(LENGTH_IS_BOUNDED).as_ref());
        tag
    }

    fn open(&self, nonce: &[u8; 12], context: &[u8], text: &mut [u8], tag: &[u8; 16]) -> bool {
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let tag = Tag::from(*tag);
        let opened = self
            .0
            .open_in_place_separate_tag(nonce, Aad::from(context), tag, text, 0..);
        opened.is_ok()
    }
}

/// SM4 in GCM, the cipher of the SM cryptographic edition.
pub(crate) struct Sm4Gcm(AesGcm<Sm4, U12>);

impl Sm4Gcm {
    /// Creates the cipher from a 32-byte key. SM4 takes 16 bytes, so it uses the first half of the key's SM3 hash,
    /// which depends on every byte.
    pub(crate) fn new(key: &[u8; 32]) -> Self {
        let digest: Zeroizing<[u8; 32]> = Zeroizing::new(Sm3::digest(key).into());
        Self(AesGcm::new_from_slice(&digest[..16]).expect("SM4 has keys of 16 bytes"))
    }
}

impl Aead for Sm4Gcm {
    fn name(&self) -> &'static str {
        "SM4-GCM"
    }

    fn seal(&self, nonce: &[u8; 12], context: &[u8], text: &mut [u8]) -> [u8; 16] {
        let sealed = self.0.encrypt_inout_detached(&(*nonce).into(), context, text.into());
        sealed.expect(LENGTH_IS_BOUNDED).into()
    }

    fn open(&self, nonce: &[u8; 12], context: &[u8], text: &mut [u8], tag: &[u8; 16]) -> bool {
        let opened = self
            .0
            .decrypt_inout_detached(&(*nonce).into(), context, text.into(), &(*tag).into());
        opened.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::hex;

    use super::*;

    /// Test case 14 of the GCM specification.
    #[test]
    fn aes_gives_the_published_bytes() {
        let mut text = [0; 16];
        let tag = Aes256Gcm::new(&[0; 32]).seal(&[0; 12], &[], &mut text);
        assert_eq!(text, hex!("cea7403d4d606b6e074ec5d3baf39d18"));
        assert_eq!(tag, hex!("d0d1c8a799996bf0265b98b5d48ab919"));
    }

    #[test]
    fn the_last_byte_of_a_key_counts_for_sm4() {
        let mut text = *b"text";
        let mut other = [0; 32];
        other[31] = 1;
        let tag = Sm4Gcm::new(&[0; 32]).seal(&[7; 12], &[], &mut text);
        assert!(!Sm4Gcm::new(&other).open(&[7; 12], &[], &mut text.clone(), &tag));
        assert!(Sm4Gcm::new(&[0; 32]).open(&[7; 12], &[], &mut text, &tag));
        assert_eq!(&text, b"text");
    }
}
