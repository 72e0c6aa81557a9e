//! Splits a PEM or DER file into labelled blocks, and writes blocks as PEM.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use zeroize::Zeroizing;

use crate::der::{self, BITS, INTEGER, OCTETS, SEQUENCE};
use crate::error::Error;

pub(crate) const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
pub(crate) const CERTIFICATE: &str = "CERTIFICATE";
pub(crate) const PRIVATE_KEY: &str = "PRIVATE KEY";
pub(crate) const ENCRYPTED: &str = "ENCRYPTED PRIVATE KEY";
/// The maximum size of a key or certificate file, which is the most that a Kubernetes Secret can hold.
const FILE_BYTES_MAX: usize = 1 << 20;

/// One object from a file, such as a certificate or a key: its PEM label and its DER bytes.
pub(crate) struct Block {
    pub(crate) label: String,
    pub(crate) der: Zeroizing<Vec<u8>>,
    /// Whether the PEM block has a `DEK-Info` header, which marks OpenSSL's traditional encryption (RFC 1421).
    pub(crate) has_cipher_header: bool,
}

impl Block {
    pub(crate) fn new(label: &str, der: Zeroizing<Vec<u8>>) -> Self {
        Self {
            label: label.to_owned(),
            der,
            has_cipher_header: false,
        }
    }

    pub(crate) fn is_certificate(&self) -> bool {
        matches!(&*self.label, CERTIFICATE | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE")
    }
}

/// Parses the PEM blocks of a file, tolerating surrounding text and any line lengths and line endings. A file without
/// PEM blocks is read as a single DER object.
pub(crate) fn read(file: &[u8]) -> Result<Vec<Block>, Error> {
    if file.len() > FILE_BYTES_MAX {
        return Err(Error::malformed("it is larger than 1 MiB"));
    }
    let mut lines = file.split(|byte| matches!(byte, b'\n' | b'\r')).map(|line| {
        // A byte order mark can also occur in the middle, where files were concatenated.
        line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line).trim_ascii()
    });
    let mut blocks = vec![];
    while let Some(label) = lines.by_ref().find_map(|line| boundary(line, "BEGIN")) {
        let broken = |what| Error::malformed(format!("its {label} block {what}"));
        let mut digits = Zeroizing::new(vec![]);
        let mut has_cipher_header = false;
        loop {
            let line = lines.next().ok_or_else(|| broken("has no END line: it is cut off"))?;
            if boundary(line, "END") == Some(label) {
                break;
            } else if line.contains(&b':') {
                has_cipher_header |= line.starts_with(b"DEK-Info");
            } else {
                digits.extend(line.iter().filter(|byte| !byte.is_ascii_whitespace()));
            }
        }
        let der = STANDARD.decode(&*digits).map_err(|_| broken("is not base64"))?;
        blocks.push(Block {
            has_cipher_header,
            ..Block::new(label, der.into())
        });
    }
    if blocks.is_empty() {
        blocks.push(Block::new(label_of(file)?, file.to_vec().into()));
    }
    Ok(blocks)
}

/// Returns the label of a PEM boundary line such as `-----BEGIN CERTIFICATE-----`, where `word` is `BEGIN` or `END`.
/// Labels appear in errors, so their length and characters are restricted to rule out key material.
fn boundary<'a>(line: &'a [u8], word: &str) -> Option<&'a str> {
    let inner = str::from_utf8(line)
        .ok()?
        .strip_prefix("-----")?
        .strip_suffix("-----")?;
    let label = inner.strip_prefix(word)?.strip_prefix(' ')?;
    let is_plain = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == ' ';
    (label.len() <= 30 && label.chars().all(is_plain)).then_some(label)
}

/// Infers the PEM label of a raw DER file from the tags of its first fields. Fails with an explanation if the format is
/// unsupported.
fn label_of(file: &[u8]) -> Result<&'static str, Error> {
    let tags: Vec<u8> = der::sequence(file).iter().flatten().map(|field| field.tag).collect();
    match tags[..] {
        [SEQUENCE, SEQUENCE, BITS] => Ok(CERTIFICATE),
        [SEQUENCE, OCTETS] => Ok(ENCRYPTED),
        [SEQUENCE, BITS] => Ok("PUBLIC KEY"),
        [INTEGER, SEQUENCE, OCTETS, ..] => Ok(PRIVATE_KEY),
        [INTEGER, OCTETS, ..] => Ok("EC PRIVATE KEY"),
        [INTEGER, INTEGER, ..] => Ok("RSA PRIVATE KEY"),
        [INTEGER, SEQUENCE, ..] => Err(Error::malformed(
            "it is PKCS#12; convert it: openssl pkcs12 -nodes -in FILE.p12 -out FILE.pem",
        )),
        _ if file.trim_ascii().is_empty() => Err(Error::malformed("it is empty")),
        _ if file.starts_with(b"\xff\xfe") => Err(Error::malformed("it is in UTF-16; save it as UTF-8")),
        _ => Err(Error::malformed("it has no PEM block, and is not DER")),
    }
}

/// Returns the error for a file that has the blocks `found`, but none of the `wanted` kind.
pub(crate) fn lacks(wanted: &str, found: &[Block]) -> Error {
    let label = found.first().map_or("", |block| &block.label);
    Error::malformed(format!("found a {label} block, and no {wanted}"))
}

pub(crate) fn pem(label: &str, der: &[u8]) -> Zeroizing<String> {
    // Allocate the full size at once, so that reallocation leaves no copy of a key in freed memory.
    let mut text = Zeroizing::new(String::with_capacity(2 * der.len() + 128));
    text.push_str(&format!("-----BEGIN {label}-----\n"));
    for line in der.chunks(48) {
        STANDARD.encode_string(line, &mut text);
        text.push('\n');
    }
    text.push_str(&format!("-----END {label}-----\n"));
    text
}
