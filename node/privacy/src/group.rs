//! Anonymous group signatures: proofs of possession of a BBS credential (the IETF draft, BLS12-381 with SHA-256), bound
//! to a message.
//!
//! An issuer signs a random secret and a public *label*, which together form a member's credential. A signature proves
//! that the signer has such a credential. **Signatures cannot be traced**: not even the issuer can tell which member
//! signed, or whether two signatures are by the same member.
//!
//! The issuer's public key has 192 hex digits, and a signature 608.

use zkryptium::bbsplus::keys::{BBSplusPublicKey, BBSplusSecretKey};
use zkryptium::keys::pair::KeyPair;
use zkryptium::schemes::algorithms::BbsBls12381Sha256 as Bbs;
use zkryptium::schemes::generics::{PoKSignature, Signature};

use crate::{Malformed, Seed, check_message, from_hex};

const LABEL_BYTES_MAX: usize = 256;
const KEY_BYTES: usize = 96;
const POINT_BYTES: usize = 48;
/// The size of a group signature, a BBS proof of three points and five scalars. The fixed length allows exactly one
/// hidden value, which bounds the time of a verification.
const PROOF_BYTES: usize = 3 * POINT_BYTES + 5 * 32;
/// The bit in the first byte of a compressed BLS12-381 point that marks the point at infinity.
const IDENTITY_FLAG: u8 = 0x40;

const LABEL: Malformed = Malformed::new("label", "at most 256 bytes");
const PUBLIC_KEY: Malformed = Malformed::new("public key", "a point in 192 lower-case hex digits");
const SIGNATURE: Malformed = Malformed::new("signature", "a proof in 608 lower-case hex digits");
const SECRET_KEY: Malformed = Malformed::new("secret key", "a scalar of 32 bytes");
const CREDENTIAL: Malformed = Malformed::new("credential", "one as the issuer made it");

fn is_identity(point: &[u8]) -> bool {
    point.first().is_some_and(|flags| flags & IDENTITY_FLAG != 0)
}

fn issuer_key(bytes: &[u8; KEY_BYTES]) -> Option<BBSplusPublicKey> {
    if is_identity(bytes) {
        return None;
    }
    BBSplusPublicKey::from_bytes(bytes).ok()
}

fn proof(bytes: &[u8; PROOF_BYTES]) -> Option<PoKSignature<Bbs>> {
    // The library lacks this check. Identity points satisfy its pairing equation under every key, so anybody could sign.
    if bytes.chunks(POINT_BYTES).take(3).any(is_identity) {
        return None;
    }
    PoKSignature::from_bytes(bytes).ok()
}

const fn check_label(label: &[u8]) -> Result<(), Malformed> {
    if label.len() > LABEL_BYTES_MAX {
        return Err(LABEL);
    }
    Ok(())
}

/// Returns whether `message` was signed with a credential that `issuer` issued for `label`. The signature and the
/// issuer's public key are in hex. Fails if an input is malformed or too long.
pub fn verify(signature: &[u8], message: &[u8], issuer: &[u8], label: &[u8]) -> Result<bool, Malformed> {
    check_message(message)?;
    check_label(label)?;
    let issuer = from_hex(issuer).as_ref().and_then(issuer_key).ok_or(PUBLIC_KEY)?;
    let proof = from_hex(signature).as_ref().and_then(proof).ok_or(SIGNATURE)?;
    let verdict = proof.proof_verify(&issuer, None, None, Some(label), Some(message));
    Ok(verdict.is_ok())
}

/// Derives a new secret key for an issuer of credentials from `seed`.
pub fn generate(seed: Seed) -> Result<Vec<u8>, Malformed> {
    let pair = KeyPair::<Bbs>::generate(&seed, None, None).map_err(|_| SECRET_KEY)?;
    Ok(pair.private_key().to_bytes().to_vec())
}

fn secret_key(secret: &[u8]) -> Result<BBSplusSecretKey, Malformed> {
    BBSplusSecretKey::from_bytes(secret).map_err(|_| SECRET_KEY)
}

/// Returns the issuer's public key in hex. Fails if `secret` is not a valid secret key.
pub fn public_key(secret: &[u8]) -> Result<String, Malformed> {
    Ok(secret_key(secret)?.public_key().encode())
}

/// Issues a credential to a new member, who must keep it secret. It consists of the issuer's public key, the issuer's
/// signature, the seed and the label. Fails if the issuer's key `secret` is invalid or the label is too long.
pub fn issue(secret: &[u8], label: &[u8], seed: Seed) -> Result<Vec<u8>, Malformed> {
    check_label(label)?;
    let secret = secret_key(secret)?;
    let issuer = secret.public_key();
    let signature = Signature::<Bbs>::sign(Some(&[seed.to_vec()]), &secret, &issuer, Some(label));
    let signature = signature.map_err(|_| SECRET_KEY)?.to_bytes();
    Ok([issuer.to_bytes().as_slice(), &signature, &seed, label].concat())
}

/// Signs `message` anonymously with a member's credential, and returns the signature in hex. Fails if the credential is
/// invalid or the message is too long.
pub fn sign(credential: &[u8], message: &[u8]) -> Result<String, Malformed> {
    check_message(message)?;
    prove(credential, message).map(hex::encode).ok_or(CREDENTIAL)
}

fn prove(credential: &[u8], message: &[u8]) -> Option<Vec<u8>> {
    let (issuer, rest) = credential.split_first_chunk()?;
    let (signature, rest) = rest.split_first_chunk()?;
    let (seed, label) = rest.split_at_checked(size_of::<Seed>())?;
    let issuer = issuer_key(issuer)?;
    let hidden = [seed.to_vec()];
    // Verify the credential first: a proof from an invalid one would fail on the chain, and could reveal the signer to
    // the issuer.
    let issued = Signature::<Bbs>::from_bytes(signature).ok()?;
    issued.verify(&issuer, Some(&hidden), Some(label)).ok()?;
    let proof = PoKSignature::<Bbs>::proof_gen(&issuer, signature, Some(label), Some(message), Some(&hidden), None);
    Some(proof.ok()?.to_bytes())
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;

    use super::*;

    fn issuer(seed: u8) -> String {
        public_key(&generate([seed; 32]).unwrap()).unwrap()
    }

    fn credential() -> Vec<u8> {
        issue(&generate([1; 32]).unwrap(), b"2026", [2; 32]).unwrap()
    }

    static SIGNED: LazyLock<String> = LazyLock::new(|| sign(&credential(), b"yes").unwrap());

    fn checked(signature: &str, issuer: &str) -> Result<bool, Malformed> {
        verify(signature.as_bytes(), b"yes", issuer.as_bytes(), b"2026")
    }

    #[test]
    fn a_signature_holds_for_one_message_issuer_and_label() {
        let signature = SIGNED.as_bytes();
        let key = issuer(1).into_bytes();
        assert_eq!(verify(signature, b"yes", &key, b"2026"), Ok(true));
        assert_eq!(verify(signature, b"no", &key, b"2026"), Ok(false));
        assert_eq!(verify(signature, b"yes", &key, b"2027"), Ok(false));
        assert_eq!(verify(signature, b"yes", &key, &[0; 257]), Err(LABEL));
        assert_eq!(checked(&SIGNED, &issuer(3)), Ok(false));
        assert_ne!(sign(&credential(), b"yes").unwrap()[..96], SIGNED[..96]);
    }

    #[test]
    fn a_changed_credential_signs_nothing() {
        let valid = credential();
        for wrong in [&[], &valid[..100], &valid[..valid.len() - 1]] {
            assert_eq!(sign(wrong, b"yes"), Err(CREDENTIAL));
        }
    }

    #[test]
    fn identity_points_and_other_lengths_are_refused() {
        let key = issuer(1);
        assert_eq!(checked(&SIGNED, &format!("{:0<192}", "c")), Err(PUBLIC_KEY));
        assert_eq!(checked(&SIGNED, &key[2..]), Err(PUBLIC_KEY));
        for at in [0, 96, 192] {
            let mut signature = SIGNED.clone();
            signature.replace_range(at..at + 96, &format!("{:0<96}", "c"));
            assert_eq!(checked(&signature, &key), Err(SIGNATURE));
        }
        let longer = format!("{:0<672}", *SIGNED);
        let unreduced = format!("{:f<608}", &SIGNED[..544]);
        for wrong in ["", &SIGNED[..544], &longer, &unreduced] {
            assert_eq!(checked(wrong, &key), Err(SIGNATURE));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn no_changed_signature_or_key_is_accepted(at in 0..799_usize, digits in "[0-9a-fA]{2}") {
            let valid = SIGNED.clone() + &issuer(1);
            let mut changed = valid.clone();
            changed.replace_range(at..at + 2, &digits);
            let (signature, key) = changed.split_at(2 * PROOF_BYTES);
            prop_assert_eq!(checked(signature, key) == Ok(true), changed == valid);
        }
    }
}
