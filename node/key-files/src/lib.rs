//! Keys and certificates in the forms in which people bring them, turned into the one form that the rest of Althing reads.
//!
//! ```text
//! PEM, DER ─▶ blocks ─┬─▶ certificates
//!                     └─▶ encrypted PKCS#8 ─┐
//! keystore (JSON) ──────────────────────────┴─▶ locked: bounded, remembered ─▶ Key ─▶ PKCS#8 in PEM
//! ```
//!
//! Invariant: no error repeats the content of a file, or a passphrase.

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

/// The entry of a Secret, and the extension of a file, that holds the passphrase of the key beside it.
pub const PASSPHRASE: &str = "passphrase";

impl Key {
    /// Reads the first private key of a file. One line end after the passphrase is ignored.
    ///
    /// # Errors
    /// The file has no usable key on one of the three curves, or the passphrase is missing or wrong.
    pub fn read(file: &[u8], passphrase: Option<&[u8]>) -> Result<Self, Error> {
        Self::of(&private_block(file, passphrase)?)
    }
}

/// The first private key of a file, as unencrypted PEM. Unlike [`Key::read`] it lets RSA and other curves pass, which TLS may use.
///
/// # Errors
/// The file has no usable key, or the passphrase is missing or wrong.
pub fn key_pem(file: &[u8], passphrase: Option<&[u8]>) -> Result<Zeroizing<String>, Error> {
    let block = private_block(file, passphrase)?;
    match Key::of(&block) {
        Ok(key) => Ok(key.to_pem()),
        Err(Error::OtherKind(_)) => Ok(blocks::pem(&block.label, &block.der)),
        Err(error) => Err(error),
    }
}

/// The certificates of a file as DER, in its order; at least one. Other blocks are skipped.
///
/// # Errors
/// The file has no certificate, or a block that is cut off.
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

/// A certificate in PEM.
pub fn certificate_pem(der: &[u8]) -> String {
    blocks::pem(CERTIFICATE, der).to_string()
}

/// The [`certificates`] of a file in PEM, and nothing else of it.
///
/// # Errors
/// Those of [`certificates`].
pub fn certificates_pem(file: &[u8]) -> Result<String, Error> {
    Ok(certificates(file)?.iter().map(|der| certificate_pem(der)).collect())
}

/// The certificate of a file that is over this key, in PEM; else the first. Authorities send their chains in either order.
///
/// # Errors
/// Those of [`certificates`].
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
