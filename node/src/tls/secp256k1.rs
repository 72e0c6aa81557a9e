//! Key exchange and handshake signatures on secp256k1, which rustls lacks (ADR 0072).

use std::fmt;
use std::sync::Arc;

use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;
use rustls::crypto::{ActiveKeyExchange, SharedSecret, SupportedKxGroup};
use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::sign::{Signer, SigningKey};
use rustls::{Error, NamedGroup, PeerMisbehaved, SignatureAlgorithm, SignatureScheme};
use secp256k1::{Message, PublicKey, SecretKey, ecdh, ecdsa};

/// The TLS named group number of secp256k1.
const GROUP: u16 = 0x0016;
/// The signature scheme for secp256k1 keys. Despite its name, in TLS 1.2 this code means ECDSA with SHA-256 on any
/// curve.
const SCHEME: SignatureScheme = SignatureScheme::ECDSA_NISTP256_SHA256;
/// The fixed DER prefix of a secp256k1 SubjectPublicKeyInfo (RFC 5480), which the uncompressed point follows.
const INFO_HEAD: [u8; 23] = alloy_primitives::hex!("3056301006072a8648ce3d020106052b8104000a034200");

/// A secp256k1 private key with its public point. The secret is erased on drop and never printed.
pub(crate) struct KeyPair {
    secret: SecretKey,
    point: [u8; 65],
}

impl KeyPair {
    /// Creates a key pair from a private scalar, or returns `None` if the scalar is out of range.
    pub(crate) fn of(scalar: &[u8; 32]) -> Option<Self> {
        let secret = SecretKey::from_secret_bytes(*scalar).ok()?;
        let point = PublicKey::from_secret_key(&secret).serialize_uncompressed();
        Some(Self { secret, point })
    }
}

impl Drop for KeyPair {
    fn drop(&mut self) {
        self.secret.non_secure_erase();
    }
}

impl fmt::Debug for KeyPair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KeyPair(…)")
    }
}

/// Ephemeral elliptic-curve Diffie-Hellman on secp256k1, as a rustls key exchange group.
#[derive(Debug)]
pub(crate) struct KeyExchange;

impl SupportedKxGroup for KeyExchange {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let scalar = ring::rand::generate::<[u8; 32]>(&SystemRandom::new()).ok();
        let pair = scalar.and_then(|scalar| KeyPair::of(&scalar.expose()));
        Ok(Box::new(pair.ok_or(Error::FailedToGetRandomBytes)?))
    }

    fn name(&self) -> NamedGroup {
        GROUP.into()
    }
}

impl ActiveKeyExchange for KeyPair {
    fn complete(self: Box<Self>, share: &[u8]) -> Result<SharedSecret, Error> {
        // The library refuses a point that is not on the curve, but takes compressed forms, which TLS forbids.
        if share.first() != Some(&4) {
            return Err(PeerMisbehaved::InvalidKeyShare.into());
        }
        let point = PublicKey::from_slice(share).map_err(|_| PeerMisbehaved::InvalidKeyShare)?;
        let shared = ecdh::shared_secret_point(&point, &self.secret);
        let (x, _) = shared.split_at(32);
        Ok(SharedSecret::from(x))
    }

    fn pub_key(&self) -> &[u8] {
        &self.point
    }

    fn group(&self) -> NamedGroup {
        GROUP.into()
    }
}

/// A certificate's secp256k1 key, which signs TLS handshakes. It works only in TLS 1.2, because TLS 1.3 has no
/// signatures on this curve.
#[derive(Clone, Debug)]
pub(crate) struct HandshakeKey(pub(crate) Arc<KeyPair>);

impl SigningKey for HandshakeKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered.contains(&SCHEME).then(|| Box::new(self.clone()) as _)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        Some([&INFO_HEAD[..], &self.0.point].concat().into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for HandshakeKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let hash =
            <[u8; 32]>::try_from(digest(&SHA256, message).as_ref()).map_err(|e| Error::General(e.to_string()))?;
        Ok(ecdsa::sign(Message::from_digest(hash), &self.0.secret)
            .serialize_der()
            .to_vec())
    }

    fn scheme(&self) -> SignatureScheme {
        SCHEME
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exchange_agrees_and_refuses_every_other_share() {
        let start = || KeyExchange.start().unwrap();
        let one = start();
        let other = start();
        let share = one.pub_key().to_vec();
        let answer = other.pub_key().to_vec();
        let one = one.complete(&answer).unwrap();
        let other = other.complete(&share).unwrap();
        assert_eq!(one.secret_bytes(), other.secret_bytes());
        let mut off_curve = share.clone();
        off_curve[64] ^= 1;
        let compressed = [&[2], &share[1..33]].concat();
        for wrong in [&[][..], &[0], &[4], &share[..64], &off_curve, &compressed] {
            assert!(start().complete(wrong).is_err(), "{wrong:?}");
        }
    }
}
