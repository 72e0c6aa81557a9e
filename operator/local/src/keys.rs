//! Generates private keys from the operating system's randomness, and derives public keys from key files.

use zeroize::Zeroizing;

use super::LocalError;
use althing_planner::edge::entropy;
use althing_planner::pki::{KeyError, PrivateKey};
use althing_planner::plan::{KeyKind, KeyPurpose, PublicKey};

/// Calls `make` with a source of secure random bytes ([`entropy::with_entropy`]). `what` describes the operation in the
/// error if that source fails.
pub(super) fn with_entropy<T>(what: &str, make: impl FnOnce(&mut dyn FnMut(&mut [u8])) -> T) -> Result<T, LocalError> {
    entropy::with_entropy(make).map_err(|error| LocalError::Certificate {
        what: what.to_owned(),
        why: error.to_string(),
    })
}

/// Returns `BYTES` random bytes as hexadecimal digits.
pub(super) fn random_hex<const BYTES: usize>() -> Result<String, LocalError> {
    let mut bytes = Zeroizing::new([0; BYTES]);
    with_entropy("generate a random value", |fill| fill(&mut *bytes))?;
    Ok(alloy_primitives::hex::encode(*bytes))
}

/// Generates a private key and returns it in PEM. `what` describes the operation in an error.
pub(super) fn make(what: &str, kind: KeyKind) -> Result<Zeroizing<String>, LocalError> {
    let key = with_entropy(what, |entropy| PrivateKey::generate(kind, entropy))?;
    let key = key.map_err(|error| LocalError::Certificate {
        what: what.to_owned(),
        why: error.to_string(),
    })?;
    Ok(key.to_pem())
}

/// Derives the public key from the contents of a private key file. The error never contains key material.
pub(super) fn public_key(purpose: KeyPurpose, bytes: &[u8]) -> Result<PublicKey, KeyError> {
    PrivateKey::read(purpose, bytes, None).map(|key| key.public())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_keys_are_equal() {
        for kind in [KeyKind::P256, KeyKind::Secp256k1, KeyKind::Sm2, KeyKind::Sm2Account] {
            let one = make("a key", kind).unwrap();
            let other = make("a key", kind).unwrap();
            let half = |pem: &str| public_key(kind.purpose(), pem.as_bytes()).unwrap();
            assert_eq!(half(&one).kind(), kind);
            assert_ne!(half(&one), half(&other));
        }
    }
}
