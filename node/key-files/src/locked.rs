//! Decrypts private keys that are protected by a passphrase. The file dictates the cost of the key derivation, so that
//! cost is limited, and the result is cached within the process.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use aes::cipher::{KeyIvInit, StreamCipher};
use alloy_primitives::{B256, keccak256};
use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::der::Decode;
use zeroize::Zeroizing;

use crate::der;
use crate::error::Error;

/// The maximum accepted scrypt cost, N · r · p. It equals that of geth's standard keystore, which takes 256 MiB and
/// about a second.
const SCRYPT_BLOCKS_MAX: u64 = 1 << 21;
/// The maximum accepted number of PBKDF2 iterations. It is above what OWASP advises for any hash function.
const ROUNDS_MAX: u64 = 2_000_000;
/// The maximum size of an encrypted key, which is enough for an RSA key of 8,192 bits.
const LOCKED_BYTES_MAX: usize = 8 << 10;
const REMEMBERED_MAX: usize = 1024;

pub(crate) type Opened = Result<Zeroizing<Vec<u8>>, Error>;

/// The cache of decryption results, indexed by a digest of the file and the passphrase. Each cached key is encrypted
/// with another digest of the two, so that it cannot be read without them.
static REMEMBERED: Mutex<BTreeMap<B256, Opened>> = Mutex::new(BTreeMap::new());
/// The lock that allows only one key derivation at a time, so that their memory use does not add up.
static DERIVING: Mutex<()> = Mutex::new(());

/// Decrypts the key in `locked` with `decrypt`, and returns it as PKCS#8 DER. The result is cached for the same file
/// and passphrase.
pub(crate) fn open(locked: &[u8], passphrase: Option<&[u8]>, decrypt: fn(&[u8], Option<&[u8]>) -> Opened) -> Opened {
    if locked.len() > LOCKED_BYTES_MAX {
        return Err(Error::malformed("its encrypted key is larger than 8 KiB"));
    }
    // Even without a passphrase, report the file's other errors first, so that nobody is asked for one in vain.
    let Some(passphrase) = passphrase.map(without_line_end) else {
        return decrypt(locked, None);
    };
    let secret = Zeroizing::new(keccak256([keccak256(locked), keccak256(passphrase)].concat()).0);
    let name = keccak256(*secret);
    let toggled = |opened: Opened| {
        opened.map(|mut bytes| {
            ctr::Ctr128BE::<aes::Aes256>::new(&(*secret).into(), &[0; 16].into()).apply_keystream(&mut bytes);
            bytes
        })
    };
    let remembered = || REMEMBERED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(found) = remembered().get(&name) {
        return toggled(found.clone());
    }
    let _turn = DERIVING.lock().unwrap_or_else(PoisonError::into_inner);
    let opened = decrypt(locked, Some(passphrase));
    let mut all = remembered();
    if all.len() >= REMEMBERED_MAX {
        all.pop_first();
    }
    all.insert(name, toggled(opened.clone()));
    opened
}

/// Removes one trailing LF or CRLF from a passphrase, because editors and `echo` add one to a file.
fn without_line_end(passphrase: &[u8]) -> &[u8] {
    let line = passphrase.strip_suffix(b"\n");
    line.map_or(passphrase, |line| line.strip_suffix(b"\r").unwrap_or(line))
}

pub(crate) fn check_scrypt(n: u64, r: u64, p: u64) -> Result<(), Error> {
    // Time grows with N · r · p, and memory with (N + p) · r, so a tiny N must not allow a huge r. The PKCS#5 library
    // panics at N=0.
    if !(1..=SCRYPT_BLOCKS_MAX).contains(&n.saturating_mul(r).saturating_mul(p)) || r.saturating_mul(p) > 1024 {
        return Err(Error::malformed(format!(
            "it asks for scrypt with N={n}, r={r}, p={p}; accepted: up to the cost of N=262144, r=8, p=1. Encrypt it again with a lower cost"
        )));
    }
    Ok(())
}

pub(crate) fn check_rounds(rounds: u64) -> Result<(), Error> {
    if !(1..=ROUNDS_MAX).contains(&rounds) {
        return Err(Error::malformed(format!(
            "it asks for {rounds} rounds of PBKDF2; accepted: 1 to {ROUNDS_MAX}. Encrypt it again with fewer rounds"
        )));
    }
    Ok(())
}

pub(crate) fn unsupported(cipher: &str) -> Error {
    Error::malformed(format!(
        "it is encrypted in {cipher}; accepted: PKCS#8 with AES, and PBKDF2 with SHA-2 or scrypt. Convert it: openssl pkcs8 -topk8 -v2 aes256 -in FILE -out NEW"
    ))
}

pub(crate) fn decrypt_pkcs8(locked: &[u8], passphrase: Option<&[u8]>) -> Opened {
    let outdated = || unsupported("an outdated or unknown way");
    let whole = der::first(locked).map_or(locked, |(field, _)| field.whole);
    let info = EncryptedPrivateKeyInfoRef::from_der(whole).map_err(|_| outdated())?;
    let kdf = &info.encryption_algorithm.pbes2().ok_or_else(outdated)?.kdf;
    match (kdf.scrypt(), kdf.pbkdf2()) {
        (Some(it), _) => check_scrypt(it.cost_parameter, it.block_size.into(), it.parallelization.into())?,
        (_, Some(it)) if it.prf.oid() != SHA1 => check_rounds(it.iteration_count.into())?,
        _ => return Err(outdated()),
    }
    let plain = info.decrypt(passphrase.ok_or(Error::PassphraseMissing)?);
    Ok(plain.map_err(|_| Error::PassphraseWrong)?.to_bytes())
}

/// The object identifier of `hmacWithSHA1`, which the PKCS#5 library parses but cannot derive keys with.
const SHA1: pkcs8::ObjectIdentifier = pkcs8::ObjectIdentifier::new_unwrap("1.2.840.113549.2.7");

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[test]
    fn a_passphrase_is_tried_once_and_no_key_is_kept_in_clear() {
        static DERIVED: AtomicUsize = AtomicUsize::new(0);
        let decrypt = |_: &[u8], passphrase: Option<&[u8]>| -> Opened {
            DERIVED.fetch_add(1, Ordering::Relaxed);
            let key = (passphrase == Some(b"right")).then(|| vec![7; 32].into());
            key.ok_or(Error::PassphraseWrong)
        };
        for _ in 0..3 {
            assert_eq!(*open(b"file", Some(b"right\n"), decrypt).unwrap(), [7; 32]);
            assert_eq!(open(b"file", Some(b"wrong"), decrypt), Err(Error::PassphraseWrong));
        }
        assert_eq!(DERIVED.load(Ordering::Relaxed), 2);
        assert!(
            REMEMBERED
                .lock()
                .unwrap()
                .values()
                .flatten()
                .all(|key| **key != [7; 32])
        );
    }
}
