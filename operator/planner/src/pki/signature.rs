//! Signs and verifies messages, such as attestations, with identity keys. The key's cryptographic edition selects both
//! the hash function and the signature scheme, so that the two editions are never mixed.

use super::{PrivateKey, SignError};
use crate::plan::PublicKey;
use crate::suite;

/// Hashes and signs `message`, and returns `r` followed by `s`. Returns `None` unless `key` is an identity key; account
/// keys sign only transactions.
pub fn sign(key: &PrivateKey, message: &[u8]) -> Result<[u8; 64], SignError> {
    let hash = suite::of(key.kind().cryptography()).hash_fn();
    key.sign(&hash(message))
}

/// Returns whether `signature` is a valid signature of `message` by the identity key `key`. It is false for other kinds
/// of key.
pub fn verify(key: &PublicKey, message: &[u8], signature: &[u8]) -> bool {
    let PublicKey::Identity(cryptography, id) = key else {
        return false;
    };
    let suite = suite::of(*cryptography);
    let digest = suite.hash_fn()(message);
    suite.verify_node(id.as_bytes(), &digest, signature).is_ok()
}

#[cfg(test)]
mod tests {
    use althing_types::genesis::Cryptography;

    use super::*;
    use crate::pki::testing::entropy;
    use crate::plan::KeyKind;

    #[test]
    fn signature_verifies_only_for_its_key_and_message() {
        for kind in [KeyKind::P256, KeyKind::Sm2] {
            let key = |seed| PrivateKey::generate(kind, &mut entropy(seed)).unwrap();
            let (key, other) = (key(1), key(2));
            let signature = sign(&key, b"this").unwrap();
            assert_eq!(sign(&key, b"this"), Ok(signature), "signing is deterministic");
            assert!(verify(&key.public(), b"this", &signature));
            assert!(!verify(&other.public(), b"this", &signature));
            assert!(!verify(&key.public(), b"that", &signature));
            assert!(!verify(&key.public(), b"this", &signature[..63]));
            assert!(!verify(&key.public(), b"this", &[0; 64]));
        }
    }

    #[test]
    fn a_signature_of_one_edition_says_nothing_in_the_other() {
        let key = PrivateKey::generate(KeyKind::Sm2, &mut entropy(1)).unwrap();
        let PublicKey::Identity(_, id) = key.public() else {
            panic!("an identity")
        };
        let signature = sign(&key, b"this").unwrap();
        let standard = PublicKey::Identity(Cryptography::Standard, id);
        assert!(!verify(&standard, b"this", &signature));
    }

    #[test]
    fn sm2_signature_covers_the_sm3_digest() {
        let key = PrivateKey::generate(KeyKind::Sm2, &mut entropy(1)).unwrap();
        let signature = sign(&key, b"abc").unwrap();
        // GB/T 32905, A.1.
        let digest = alloy_primitives::b256!("66c7f0f462eeedd9d1f2d46bdc10e4e24167c4875cf2f7a2297da02b8f4ba8e0");
        assert_eq!(key.sign(&digest), Ok(signature));
    }

    #[test]
    fn an_account_attests_nothing() {
        for kind in [KeyKind::Secp256k1, KeyKind::Sm2Account] {
            let account = PrivateKey::generate(kind, &mut entropy(1)).unwrap();
            assert_eq!(sign(&account, b"this"), Err(SignError::WrongKey(kind)));
            assert!(!verify(&account.public(), b"this", &[1; 64]));
        }
    }
}
