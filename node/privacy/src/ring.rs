//! Linkable ring signatures (bLSAG over Ristretto255): one of the listed keys signed, and the signature does not tell which.
//!
//! A public key is 64 hex digits, and a ring is keys with commas between them. A signature is hex digits in parts of 64: the *tag* (key
//! image), the challenge, and one response for each key. All signatures by one secret key have the same tag, in any ring.

use std::collections::BTreeSet;

use curve25519_dalek::ristretto::{CompressedRistretto, RistrettoPoint};
use curve25519_dalek::scalar::Scalar;
use curve25519_dalek::traits::IsIdentity;
use nazgul::blsag::BLSAG;
use nazgul::traits::{KeyImageGen, Sign, Verify};
use rand::rngs::OsRng;
use sha2::{Digest, Sha512};

use crate::{Malformed, Seed, check_message, from_hex};

/// The maximum number of public keys in the ring of a ring signature.
pub const KEYS_MAX: usize = 128;
/// The number of hex digits in an encoded point or scalar.
const DIGITS: usize = 64;

const RING: Malformed = Malformed::new(
    "ring",
    "2 to 128 different public keys of 64 lower-case hex digits, with commas between them",
);
const SIGNATURE: Malformed = Malformed::new("signature", "64 lower-case hex digits for each key, and 128 more");
const SECRET_KEY: Malformed = Malformed::new("secret key", "a scalar of 32 bytes");
const OUTSIDER: Malformed = Malformed::new("ring", "one that contains the signer's public key");

/// Returns an upper bound on the number of keys that [`verify`] processes for this ring, from its length alone.
pub fn size(ring: &[u8]) -> usize {
    ring.len().div_ceil(DIGITS + 1).min(KEYS_MAX)
}

/// Parses a compressed Ristretto point from hex. Returns `None` if it is invalid or is the identity, whose secret key
/// is 0.
fn point(text: &[u8]) -> Option<RistrettoPoint> {
    let point = CompressedRistretto(from_hex(text)?).decompress();
    point.filter(|point| !point.is_identity())
}

fn scalar(bytes: [u8; 32]) -> Option<Scalar> {
    Scalar::from_canonical_bytes(bytes).into()
}

fn keys(ring: &[u8]) -> Option<Vec<RistrettoPoint>> {
    let texts: Vec<_> = ring.split(|byte| *byte == b',').take(KEYS_MAX + 1).collect();
    if !(2..=KEYS_MAX).contains(&texts.len()) {
        return None;
    }
    let keys = texts.iter().map(|text| point(text)).collect::<Option<_>>()?;
    (texts.iter().collect::<BTreeSet<_>>().len() == texts.len()).then_some(keys)
}

/// Hashes the message, the ring and the signer's key image (`tag`) into the value that the library signs. The library
/// itself binds neither the ring nor the tag into its challenges, and would hash the whole message again for each key.
fn digest(message: &[u8], ring: &[u8], tag: &RistrettoPoint) -> [u8; 64] {
    Sha512::new_with_prefix(b"althing/ring/v1")
        .chain_update(tag.compress().as_bytes())
        .chain_update((ring.len() as u64).to_be_bytes())
        .chain_update(ring)
        .chain_update(message)
        .finalize()
        .into()
}

fn parse(signature: &[u8], ring: Vec<RistrettoPoint>) -> Option<BLSAG> {
    if signature.len() != (ring.len() + 2) * DIGITS {
        return None;
    }
    let mut parts = signature.chunks(DIGITS);
    Some(BLSAG {
        key_image: point(parts.next()?)?,
        challenge: scalar(from_hex(parts.next()?)?)?,
        responses: parts.map(|part| scalar(from_hex(part)?)).collect::<Option<_>>()?,
        ring,
    })
}

/// Returns whether one of the keys in `ring`, a comma-separated list in hex, signed `message`. Fails if an input is
/// malformed or too long.
pub fn verify(signature: &[u8], message: &[u8], ring: &[u8]) -> Result<bool, Malformed> {
    check_message(message)?;
    let signature = parse(signature, keys(ring).ok_or(RING)?).ok_or(SIGNATURE)?;
    let digest = digest(message, ring, &signature.key_image);
    Ok(BLSAG::verify::<Sha512>(signature, &digest))
}

/// Derives a new secret key for ring signatures from `seed`.
pub fn generate(seed: Seed) -> Vec<u8> {
    Scalar::hash_from_bytes::<Sha512>(&seed).to_bytes().to_vec()
}

fn secret_key(secret: &[u8]) -> Result<Scalar, Malformed> {
    secret.try_into().ok().and_then(scalar).ok_or(SECRET_KEY)
}

/// Returns the public key of `secret` as 64 hex digits. Fails if `secret` is not a canonical 32-byte scalar.
pub fn public_key(secret: &[u8]) -> Result<String, Malformed> {
    let key = RistrettoPoint::mul_base(&secret_key(secret)?);
    Ok(hex::encode(key.compress().as_bytes()))
}

/// Signs `message` as an anonymous member of `ring`, a comma-separated list of public keys, and returns the signature
/// in hex. Fails if an input is malformed or too long, or the ring lacks the signer's public key.
pub fn sign(secret: &[u8], message: &[u8], ring: &str) -> Result<String, Malformed> {
    check_message(message)?;
    let secret = secret_key(secret)?;
    let mut others = keys(ring.as_bytes()).ok_or(RING)?;
    let own = RistrettoPoint::mul_base(&secret);
    let place = others.iter().position(|key| *key == own).ok_or(OUTSIDER)?;
    others.remove(place);
    let tag = BLSAG::generate_key_image::<Sha512>(secret);
    let signed = BLSAG::sign::<Sha512, OsRng>(secret, others, place, &digest(message, ring.as_bytes(), &tag));
    let head = [tag.compress().to_bytes(), signed.challenge.to_bytes()];
    let parts = head.into_iter().chain(signed.responses.iter().map(Scalar::to_bytes));
    Ok(parts.map(hex::encode).collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn ring(members: impl IntoIterator<Item = u8>) -> String {
        let key = |member| public_key(&generate([member; 32])).unwrap();
        members.into_iter().map(key).collect::<Vec<_>>().join(",")
    }

    fn signed(member: u8, ring: &str) -> String {
        sign(&generate([member; 32]), b"yes", ring).unwrap()
    }

    fn checked(signature: &str, ring: &str) -> Result<bool, Malformed> {
        verify(signature.as_bytes(), b"yes", ring.as_bytes())
    }

    #[test]
    fn each_member_signs_for_one_message_and_one_ring() {
        let three = ring(0..3);
        for member in 0..3 {
            let signature = signed(member, &three);
            assert_eq!(checked(&signature, &three), Ok(true));
            assert_eq!(verify(signature.as_bytes(), b"no", three.as_bytes()), Ok(false));
            assert_eq!(checked(&signature, &ring([0, 2, 1])), Ok(false));
        }
        assert_eq!(sign(&generate([3; 32]), b"yes", &three), Err(OUTSIDER));
    }

    #[test]
    fn the_tag_belongs_to_the_signer_and_has_one_spelling() {
        let two = ring(0..2);
        let first = signed(0, &two);
        let other = signed(1, &two);
        assert_eq!(first[..DIGITS], signed(0, &ring([5, 0]))[..DIGITS]);
        let with_tag = |tag: &str| checked(&format!("{tag}{}", &first[DIGITS..]), &two);
        assert_eq!(with_tag(&other[..DIGITS]), Ok(false));
        assert_eq!(with_tag(&first[..DIGITS].to_uppercase()), Err(SIGNATURE));
        assert_eq!(with_tag(&"0".repeat(DIGITS)), Err(SIGNATURE));
    }

    #[test]
    fn rings_and_lengths_are_bounded() {
        let two = ring(0..2);
        let most = ring(0..128);
        assert_eq!(checked(&signed(9, &most), &most), Ok(true));
        assert_eq!([&two, &most].map(|ring| size(ring.as_bytes())), [2, KEYS_MAX]);
        let signature = signed(0, &two);
        let identity = format!("{},{}", ring([0]), "0".repeat(DIGITS));
        for wrong in [ring([]), ring([0]), ring([0, 0]), ring(0..129), identity] {
            assert_eq!(checked(&signature, &wrong), Err(RING));
        }
        let short = &signature[..3 * DIGITS];
        assert_eq!(checked(short, &two), Err(SIGNATURE));
        assert_eq!(checked(&format!("{short}{}", "f".repeat(DIGITS)), &two), Err(SIGNATURE));
        let long = [0; crate::MESSAGE_BYTES_MAX + 1];
        assert!(verify(signature.as_bytes(), &long, two.as_bytes()).is_err());
    }

    proptest! {
        #[test]
        fn no_changed_signature_or_ring_is_accepted(at in 0..385_usize, removed in 0..3_usize, added in "[0-9a-fA,]{0,2}") {
            let two = ring(0..2);
            let valid = signed(1, &two) + &two;
            let mut changed = valid.clone();
            changed.replace_range(at..valid.len().min(at + removed), &added);
            let (signature, ring) = changed.split_at(4 * DIGITS);
            prop_assert_eq!(checked(signature, ring) == Ok(true), changed == valid);
        }
    }
}
