//! Reads private keys and certificates in the formats that users supply, and converts them to the plain PEM that the
//! rest of Althing expects.
//!
//! ```text
//! PEM, DER ─▶ blocks ─┬─▶ certificates
//!                     └─▶ encrypted PKCS#8 ─┐
//! keystore (JSON) ──────────────────────────┴─▶ locked: decrypt and cache ─▶ Key ─▶ PKCS#8 in PEM
//! ```
//!
//! Invariant: no error message contains the content of a file, or a passphrase.
//!
//! # Modules
//!
//! - `blocks` splits a file into PEM blocks, and `der` reads their structure.
//! - `key` parses and writes private keys.
//! - `locked` decrypts keys that have a passphrase, and `keystore` adds Ethereum's JSON format.
//! - `error` lists the reasons for rejecting a file.

mod blocks;
mod der;
mod error;
mod key;
mod keystore;
mod locked;

use zeroize::Zeroizing;

use blocks::{Block, CERTIFICATE, PRIVATE_KEY};
pub use error::Error;
pub use key::{Curve, Key};

/// The name of the Secret entry, or the extension of the file, that holds the passphrase of an encrypted key stored
/// next to it.
pub const PASSPHRASE: &str = "passphrase";

impl Key {
    /// Reads the first private key of a file, and decrypts it if necessary. One trailing newline in the passphrase is
    /// ignored.
    ///
    /// # Errors
    ///
    /// Fails if the file has no usable key on P-256, secp256k1 or SM2, or the passphrase is missing or wrong.
    pub fn read(file: &[u8], passphrase: Option<&[u8]>) -> Result<Self, Error> {
        Self::of(&private_block(file, passphrase)?)
    }
}

/// Returns the first private key of a file as unencrypted PEM. Unlike [`Key::read`], it also accepts RSA and other
/// curves, which TLS may use.
///
/// # Errors
///
/// Fails if the file has no usable key, or the passphrase is missing or wrong.
pub fn key_pem(file: &[u8], passphrase: Option<&[u8]>) -> Result<Zeroizing<String>, Error> {
    let block = private_block(file, passphrase)?;
    match Key::of(&block) {
        Ok(key) => Ok(key.to_pem()),
        Err(Error::OtherKind(_)) => Ok(blocks::pem(&block.label, &block.der)),
        Err(error) => Err(error),
    }
}

/// Returns the certificates of a file as DER, in file order. Other PEM blocks are skipped.
///
/// # Errors
///
/// Fails if the file has no certificate, or a truncated or malformed block.
pub fn certificates(file: &[u8]) -> Result<Vec<Vec<u8>>, Error> {
    let all = blocks::read(file)?;
    let found = all.iter().filter(|block| block.is_certificate());
    // OpenSSL's TRUSTED CERTIFICATE has its settings after the certificate.
    let alone = |block: &Block| {
        der::first(&block.der)
            .map_or(&block.der[..], |(it, _)| it.whole)
            .to_vec()
    };
    let found: Vec<_> = found.map(alone).collect();
    if found.is_empty() {
        return Err(blocks::lacks("certificate", &all));
    }
    Ok(found)
}

/// Encodes a DER certificate as PEM.
pub fn certificate_pem(der: &[u8]) -> String {
    blocks::pem(CERTIFICATE, der).to_string()
}

/// Returns the certificates of a file as PEM, without any keys or other content.
///
/// # Errors
///
/// Fails in the same cases as [`certificates`].
pub fn certificates_pem(file: &[u8]) -> Result<String, Error> {
    Ok(certificates(file)?.iter().map(|der| certificate_pem(der)).collect())
}

/// Returns, as PEM, the certificate in `file` that contains the public key `point`, or the first one if none does. The
/// search is needed because authorities send their chains in either order.
///
/// # Errors
///
/// Fails in the same cases as [`certificates`].
pub fn certificate_over(point: &[u8; 64], file: &[u8]) -> Result<String, Error> {
    let all = certificates(file)?;
    let own = all.iter().find(|der| der.windows(64).any(|bytes| bytes == point));
    Ok(own
        .into_iter()
        .chain(&all)
        .take(1)
        .map(|der| certificate_pem(der))
        .collect())
}

fn private_block(file: &[u8], passphrase: Option<&[u8]>) -> Result<Block, Error> {
    let text = file.strip_prefix(blocks::BYTE_ORDER_MARK).unwrap_or(file);
    let der = if text.trim_ascii_start().starts_with(b"{") {
        locked::open(text, passphrase, keystore::decrypt)?
    } else {
        let mut all = blocks::read(file)?;
        let first = all.iter().position(|block| block.label.ends_with(PRIVATE_KEY));
        let block = all.swap_remove(first.ok_or_else(|| blocks::lacks("private key", &all))?);
        if block.has_cipher_header {
            return Err(locked::unsupported("OpenSSL's traditional format"));
        }
        if block.label != blocks::ENCRYPTED {
            return Ok(block);
        }
        locked::open(&block.der, passphrase, locked::decrypt_pkcs8)?
    };
    Ok(Block::new(PRIVATE_KEY, der))
}
