//! Paillier encryption with the generator n + 1: the product of two ciphertexts decrypts to the sum of their numbers.
//!
//! A ciphertext has FISCO's format, in hex digits: two bytes with the length of the modulus n (256 or 512 bytes), n, and a number below n²
//! of twice that length, all big-endian. A public key is n alone. A secret key is its two primes, of equal length.

use fast_paillier::backend::Integer;
use fast_paillier::{DecryptionKey, EncryptionKey};
pub use num_bigint::BigInt;
use num_bigint::BigUint;
use rand::SeedableRng;
use rand::rngs::StdRng;

use crate::{Malformed, Seed};

const PUBLIC_KEY: Malformed = Malformed::new("public key", "an odd number of 512 or 1,024 hex digits");
const SECRET_KEY: Malformed = Malformed::new("secret key", "two primes of 1,024 or 2,048 bits");
const CIPHERTEXT: Malformed = Malformed::new("ciphertext", "FISCO's format: 1,540 or 3,076 hex digits");
const OTHER_KEY: Malformed = Malformed::new("ciphertext", "one that was made with the same public key");
const NUMBER: Malformed = Malformed::new("number", "one whose magnitude is less than half of the public key");

/// The sizes of a Paillier modulus that FISCO supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeySize {
    Bits2048 = 2048,
    Bits4096 = 4096,
}

struct Ciphertext {
    /// The public key n as 256 or 512 big-endian bytes, without a leading zero byte.
    modulus: Vec<u8>,
    /// The encrypted value, which is less than the square of the modulus.
    value: BigUint,
}

impl Ciphertext {
    fn parse(text: &[u8]) -> Option<Self> {
        if ![1_540, 3_076].contains(&text.len()) {
            return None;
        }
        let bytes = hex::decode(text).ok()?;
        let (length, rest) = bytes.split_first_chunk()?;
        let (modulus, value) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        if !is_modulus(modulus) || value.len() != 2 * modulus.len() {
            return None;
        }
        let parsed = Self {
            modulus: modulus.to_vec(),
            value: BigUint::from_bytes_be(value),
        };
        (parsed.value != BigUint::ZERO && parsed.value < parsed.square()).then_some(parsed)
    }

    fn square(&self) -> BigUint {
        BigUint::from_bytes_be(&self.modulus).pow(2)
    }

    /// Formats the ciphertext as FISCO does: the modulus length, the modulus and the value, in upper-case hex.
    fn text(&self) -> String {
        let length = self.modulus.len();
        let digits = 4 * self.modulus.len();
        format!(
            "{length:04X}{}{:0digits$X}",
            hex::encode_upper(&self.modulus),
            self.value
        )
    }
}

fn is_modulus(bytes: &[u8]) -> bool {
    matches!(bytes, [1..=255, .., last] if last % 2 == 1) && [256, 512].contains(&bytes.len())
}

/// Adds two encrypted numbers without decrypting them, and returns the ciphertext of the sum. The inputs are hex in
/// either case. Fails if one is malformed, or they use different public keys.
pub fn add(left: &[u8], right: &[u8]) -> Result<String, Malformed> {
    let mut sum = Ciphertext::parse(left).ok_or(CIPHERTEXT)?;
    let right = Ciphertext::parse(right).ok_or(CIPHERTEXT)?;
    if sum.modulus != right.modulus {
        return Err(OTHER_KEY);
    }
    sum.value = sum.value * &right.value % right.square();
    // Only invalid ciphertexts multiply to zero. A running total of zero could never be added to again.
    if sum.value.bits() == 0 {
        return Err(CIPHERTEXT);
    }
    Ok(sum.text())
}

/// Generates a Paillier secret key from `seed`, and returns its two primes, concatenated.
pub fn generate(size: KeySize, seed: Seed) -> Vec<u8> {
    let mut random = StdRng::from_seed(seed);
    let bits = size as u32;
    loop {
        let [p, q] = [(); 2].map(|()| Integer::generate_prime(&mut random, bits / 2));
        // FISCO's clients derive the length of a ciphertext from the bits of the modulus.
        if (&p * &q).significant_bits() == u64::from(bits) {
            return [p.to_bytes_msf(), q.to_bytes_msf()].concat();
        }
    }
}

fn decryption_key(secret: &[u8]) -> Result<DecryptionKey, Malformed> {
    let (p, q) = secret.split_at(secret.len() / 2);
    let p = Integer::from_bytes_msf(p);
    let q = Integer::from_bytes_msf(q);
    if !is_modulus(&(&p * &q).to_bytes_msf()) {
        return Err(SECRET_KEY);
    }
    DecryptionKey::from_primes(p, q).map_err(|_| SECRET_KEY)
}

/// Returns the public key (the modulus) in upper-case hex. Fails if `secret` is not a valid secret key.
pub fn public_key(secret: &[u8]) -> Result<String, Malformed> {
    Ok(hex::encode_upper(decryption_key(secret)?.n().to_bytes_msf()))
}

/// Encrypts `number`, which may be negative, and returns the ciphertext in hex. Fails if the public key is malformed,
/// or the number's magnitude is not below half of it.
pub fn encrypt(public_key: &str, number: &BigInt, seed: Seed) -> Result<String, Malformed> {
    let modulus = hex::decode(public_key).ok().filter(|bytes| is_modulus(bytes));
    let modulus = modulus.ok_or(PUBLIC_KEY)?;
    let (value, _) = EncryptionKey::from_n(Integer::from_bytes_msf(&modulus))
        .encrypt_with_random(&mut StdRng::from_seed(seed), &Integer::from_num_bigint(number.clone()))
        .map_err(|_| NUMBER)?;
    let value = BigUint::from_bytes_be(&value.to_bytes_msf());
    Ok(Ciphertext { modulus, value }.text())
}

/// Decrypts a hex ciphertext to its signed number. Fails if an input is malformed, or the ciphertext was made for
/// another key.
pub fn decrypt(secret: &[u8], ciphertext: &str) -> Result<BigInt, Malformed> {
    let key = decryption_key(secret)?;
    let ciphertext = Ciphertext::parse(ciphertext.as_bytes()).ok_or(CIPHERTEXT)?;
    if ciphertext.modulus != key.n().to_bytes_msf() {
        return Err(OTHER_KEY);
    }
    let number = key.decrypt(&Integer::from_bytes_msf(&ciphertext.value.to_bytes_be()));
    number.map(Integer::to_num_bigint).map_err(|_| OTHER_KEY)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A ciphertext under the modulus whose bytes are all ones.
    fn text(bytes: usize, value: &str) -> String {
        format!("{bytes:04X}{}{value:0>digits$}", "FF".repeat(bytes), digits = 4 * bytes)
    }

    fn sum(left: &str, right: &str) -> Result<String, Malformed> {
        add(left.as_bytes(), right.as_bytes())
    }

    #[test]
    fn a_sum_of_ciphertexts_decrypts_to_the_sum() {
        let secret = generate(KeySize::Bits2048, [1; 32]);
        let public = public_key(&secret).unwrap();
        let encrypted = |number: i32, seed| encrypt(&public, &number.into(), [seed; 32]).unwrap();
        let seven = encrypted(7, 2);
        let less = encrypted(-12, 3);
        assert_ne!(seven, encrypted(7, 4));
        assert_eq!(decrypt(&secret, &sum(&seven, &less).unwrap()), Ok((-5).into()));
        assert_eq!(decrypt(&secret, &text(256, "2")), Err(OTHER_KEY));
        assert_eq!(decrypt(&[], &seven), Err(SECRET_KEY));
        assert_eq!(encrypt(&public, &(BigInt::from(1) << 2047), [0; 32]), Err(NUMBER));
    }

    #[test]
    fn a_sum_has_fisco_s_format_in_both_sizes() {
        for bytes in [256, 512] {
            let lower = text(bytes, "5").to_lowercase();
            assert_eq!(sum(&text(bytes, "2"), &lower), Ok(text(bytes, "A")));
        }
    }

    #[test]
    fn malformed_ciphertexts_are_refused() {
        let valid = text(256, "2");
        for wrong in [
            String::new(),
            text(128, "2"),
            text(256, "0"),
            text(256, "g"),
            text(256, &"F".repeat(1024)),
            format!("FFFF{}", &valid[4..]),
            format!("0200{}", &valid[4..]),
            valid.replace("FF0", "FE0"),
            valid.replace('F', "0"),
        ] {
            assert_eq!(sum(&valid, &wrong), Err(CIPHERTEXT), "{wrong}");
            assert_eq!(sum(&wrong, &valid), Err(CIPHERTEXT), "{wrong}");
        }
        assert_eq!(sum(&valid, &text(512, "2")), Err(OTHER_KEY));
        assert_eq!(sum(&valid, &valid.replace("FF0", "FD0")), Err(OTHER_KEY));
    }

    proptest! {
        #[test]
        fn any_digits_give_a_sum_of_their_length_or_an_error(text in "(0100|0[0-2][0-9A-F]{2})[0-9A-F]{1536}") {
            prop_assert!(sum(&text, &text).ok().is_none_or(|sum| sum.len() == text.len()));
        }
    }
}
