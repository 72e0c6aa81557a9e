//! Provides SM3 to rustls as the hash of the handshake transcript, and HMAC-SM3 as the basis of key derivation (HKDF).

use hmac::digest::{FixedOutput, KeyInit, Update};
use hmac::{Hmac, Mac};
use rustls::crypto::hash::{Context, Hash, HashAlgorithm, Output};
use rustls::crypto::hmac::{self as tls_hmac, Tag};
use rustls::crypto::tls13::HkdfUsingHmac;
use sm3::{Digest, Sm3};
use zeroize::Zeroizing;

/// The length of an SM3 digest in bytes.
const DIGEST_LEN: usize = 32;

/// The key derivation function of TLS 1.3, HKDF, instantiated with HMAC-SM3.
pub(crate) static HKDF: HkdfUsingHmac<'static> = HkdfUsingHmac(&HmacSm3);

/// The SM3 hash function as a rustls hash provider.
pub(crate) struct Sm3Hash;

impl Hash for Sm3Hash {
    fn start(&self) -> Box<dyn Context> {
        Box::new(Transcript(Sm3::new()))
    }

    fn hash(&self, data: &[u8]) -> Output {
        Output::new(&Sm3::digest(data))
    }

    fn output_len(&self) -> usize {
        DIGEST_LEN
    }

    /// Returns 0x07, the first byte of the signature scheme sm2sig_sm3, as the identifier of SM3. No TLS registry has a
    /// code for SM3 alone.
    fn algorithm(&self) -> HashAlgorithm {
        HashAlgorithm::Unknown(0x07)
    }
}

struct Transcript(Sm3);

impl Context for Transcript {
    fn fork_finish(&self) -> Output {
        Output::new(&self.0.clone().finalize_fixed())
    }

    fn fork(&self) -> Box<dyn Context> {
        Box::new(Self(self.0.clone()))
    }

    fn finish(self: Box<Self>) -> Output {
        Output::new(&self.0.finalize_fixed())
    }

    fn update(&mut self, data: &[u8]) {
        Update::update(&mut self.0, data);
    }
}

struct HmacSm3;

impl tls_hmac::Hmac for HmacSm3 {
    /// Creates an HMAC-SM3 key. As HMAC specifies, `key` is hashed if it is longer than a block, and is padded with
    /// zeros. Doing this here allows the use of the constructor that takes a whole block and cannot fail.
    fn with_key(&self, key: &[u8]) -> Box<dyn tls_hmac::Key> {
        let mut block = Zeroizing::new(hmac::digest::Key::<Hmac<Sm3>>::default());
        let hashed = (key.len() > block.len()).then(|| Zeroizing::new(Sm3::digest(key)));
        let key = hashed.as_ref().map_or(key, |digest| digest.as_slice());
        block.iter_mut().zip(key).for_each(|(to, from)| *to = *from);
        Box::new(HmacKey(Hmac::new(&block)))
    }

    fn hash_output_len(&self) -> usize {
        DIGEST_LEN
    }
}

struct HmacKey(Hmac<Sm3>);

impl tls_hmac::Key for HmacKey {
    fn sign_concat(&self, first: &[u8], middle: &[&[u8]], last: &[u8]) -> Tag {
        let mut mac = self.0.clone();
        Update::update(&mut mac, first);
        middle.iter().for_each(|part| Update::update(&mut mac, part));
        Update::update(&mut mac, last);
        Tag::new(&Mac::finalize(mac).into_bytes())
    }

    fn tag_len(&self) -> usize {
        DIGEST_LEN
    }
}
