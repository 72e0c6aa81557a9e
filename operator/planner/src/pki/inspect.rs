//! Parses and verifies certificates. All input is untrusted.

use std::collections::BTreeSet;

use althing_crypto::{CertifiedKey, Curve, VerifyError, verify_signed};
use althing_types::genesis::Cryptography;
use althing_types::{Address, AgencyKeyHash, B256, NodeId};
use jiff::Timestamp;
use serde::Serialize;
use x509_cert::der::asn1::OctetString;
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::spki::SubjectPublicKeyInfoRef;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::pem::Pem;
use x509_parser::x509::X509Name;

use super::profile::Role;
use super::request::account_of;
use super::signer::SECP256K1_INFO_HEAD;
use super::x509::key_identifier;
use crate::plan::{KeyKind, KeyPurpose, PublicKey};

/// The maximum size of a PEM certificate file, in bytes.
pub const CERTIFICATE_FILE_BYTES_MAX: usize = 64 * 1024;
/// The maximum number of certificates in one PEM file.
pub const CERTIFICATES_MAX: usize = 16;
/// The maximum number of subject alternative names kept from a certificate, which is more than the operator ever
/// issues. It bounds memory use: a name can take 3 bytes in a certificate and 32 in memory.
const NAMES_MAX: usize = 1024;

/// Why a certificate is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InspectError {
    /// The input is not a valid certificate in PEM, or it contains a private key.
    #[error("not a certificate in PEM: {0}")]
    Malformed(String),
    /// The file is too large or contains too many certificates.
    #[error("{found} {unit}; at most {accepted} are accepted")]
    TooMuch {
        /// The actual number of bytes or certificates.
        found: usize,
        /// What was counted: "bytes" or "certificates".
        unit: &'static str,
        /// The maximum number of bytes or certificates allowed.
        accepted: usize,
    },
    /// The certificate names a different issuer than expected.
    #[error("issued by {found:?}, not by {accepted:?}")]
    Issuer {
        /// The issuer's common name as stated in the certificate.
        found: String,
        /// The common name of the expected issuer.
        accepted: String,
    },
    /// The certificate's signature does not verify with the issuer's key.
    #[error("it is not signed with the key of {issuer:?}: {why}")]
    Signature { issuer: String, why: VerifyError },
    /// The certificate's key and its issuer's key belong to different cryptographic editions (standard and SM).
    #[error(
        "it certifies {found}; accepted: {accepted}, because its issuer {issuer:?} has such a key, and a certificate chain cannot mix \
         standard and SM algorithms. Have it issued for {accepted}"
    )]
    Edition {
        issuer: String,
        /// A description of the certified key.
        found: String,
        /// A description of the expected key.
        accepted: String,
    },
    /// The issuer is not a certificate authority.
    #[error("{0:?} is no certificate authority")]
    NoAuthority(String),
}

/// The parsed fields of a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CertificateInfo {
    /// The subject's common name.
    pub common_name: String,
    /// The subject's organisation.
    pub organization: String,
    /// The role stated in the subject's organisational unit (OU), or `None` if it is not a known role.
    pub role: Option<Role>,
    /// The issuer's common name.
    pub issuer_common_name: String,
    /// The serial number, lower-case hex without leading zeros.
    pub serial: String,
    /// The start of the certificate's validity period.
    pub not_before: Timestamp,
    /// The end of the certificate's validity period, inclusive.
    pub not_after: Timestamp,
    /// Whether the subject is a certificate authority.
    pub is_ca: bool,
    /// The public key, if it is an uncompressed P-256 or SM2 point. In a node's certificate, this is the nodeID.
    pub public_key: Option<NodeId>,
    /// The public key, when it is an uncompressed point of secp256k1. Such a key is never a nodeID.
    #[serde(skip)]
    pub secp256k1_key: Option<NodeId>,
    /// The hash of the public key, which identifies a certificate authority.
    #[serde(skip)]
    pub key_hash: AgencyKeyHash,
    /// The cryptographic edition of the public key: standard for P-256, SM for SM2, and `None` for any other key.
    pub cryptography: Option<Cryptography>,
    /// The first 1,024 DNS names and IPv4 addresses among the subject alternative names, in order.
    pub dns_names: Vec<String>,
    /// The account with which the agency votes, if this is an agency's certificate.
    pub governance_account: Option<Address>,
    /// The SHA-256 hash of the certificate's DER encoding, as 64 hex digits.
    pub fingerprint: String,
}

impl CertificateInfo {
    /// Returns whether `now` is within the certificate's validity period.
    pub fn is_valid_at(&self, now: Timestamp) -> bool {
        self.not_before <= now && now <= self.not_after
    }

    /// Returns the certified public key if it is a P-256 or SM2 key, the kinds used for identities.
    pub fn key(&self) -> Option<PublicKey> {
        Some(PublicKey::Identity(self.cryptography?, self.public_key?))
    }

    /// Returns the coordinates of the certified public key if it is on P-256, SM2 or secp256k1.
    pub fn point(&self) -> Option<NodeId> {
        self.public_key.or(self.secp256k1_key)
    }

    /// Describes the certified key, for use inside a sentence.
    pub fn describe_key(&self) -> String {
        match self.key() {
            Some(key) => key.kind().to_string(),
            None => "a key of another kind".to_owned(),
        }
    }
}

/// Parses all certificates in a PEM file, in order. Fails if there is none, one is malformed, or the file exceeds the
/// limits or contains a private key.
pub fn all(text: &str) -> Result<Vec<CertificateInfo>, InspectError> {
    blocks(text)?
        .iter()
        .map(|pem| Ok(certificate_info(&parse(pem)?, &pem.contents)))
        .collect()
}

/// Parses the first certificate in a PEM file. Fails if it is missing or malformed, or the file exceeds the limits or
/// contains a private key.
pub fn first(text: &str) -> Result<CertificateInfo, InspectError> {
    let blocks = blocks(text)?;
    let pem = blocks
        .first()
        .ok_or_else(|| InspectError::Malformed("no certificate".to_owned()))?;
    Ok(certificate_info(&parse(pem)?, &pem.contents))
}

/// Verifies that the first certificate in the PEM text `subject` was issued by the first in `issuer`. Validity dates
/// are left to the caller.
///
/// # Errors
///
/// Fails if either is malformed, the issuer's name differs, the issuer is not a certificate authority, the
/// cryptographic editions differ, or the signature is invalid.
pub fn verify_issued_by(subject: &str, issuer: &str) -> Result<(), InspectError> {
    let subject = blocks(subject)?;
    let issuer = blocks(issuer)?;
    let (Some(subject_pem), Some(issuer)) = (subject.first(), issuer.first()) else {
        return Err(InspectError::Malformed("no certificate".to_owned()));
    };
    let subject = parse(subject_pem)?;
    let issuer = parse(issuer)?;
    let issuer_name = common_name(issuer.subject());
    if subject.issuer().as_raw() != issuer.subject().as_raw() {
        return Err(InspectError::Issuer {
            found: common_name(subject.issuer()),
            accepted: issuer_name,
        });
    }
    if !issuer.is_ca() {
        return Err(InspectError::NoAuthority(issuer_name));
    }
    check_edition(&subject, &issuer)?;
    verify_signed(&subject_pem.contents, issuer.public_key().raw).map_err(|why| InspectError::Signature {
        issuer: issuer_name,
        why,
    })
}

/// Checks that either both or neither of `subject` and `issuer` have an SM2 key, since a certificate chain must not mix
/// cryptographic editions.
fn check_edition(subject: &X509Certificate<'_>, issuer: &X509Certificate<'_>) -> Result<(), InspectError> {
    let edition = |certificate: &X509Certificate<'_>| key_of(certificate).map(|(cryptography, _)| cryptography);
    let found = edition(subject);
    let accepted = edition(issuer);
    let is_sm = |edition| edition == Some(Cryptography::Sm);
    if is_sm(found) == is_sm(accepted) {
        return Ok(());
    }
    let words = |edition: Option<Cryptography>| match edition {
        Some(cryptography) => KeyKind::new(KeyPurpose::Identity, cryptography).to_string(),
        None => "a key of another kind".to_owned(),
    };
    Err(InspectError::Edition {
        issuer: common_name(issuer.subject()),
        found: words(found),
        accepted: words(accepted),
    })
}

/// The parts of an issuer's certificate that are needed to issue under it.
pub(super) struct Authority {
    pub(super) info: CertificateInfo,
    /// The authority's distinguished name, in DER.
    pub(super) subject: Vec<u8>,
    /// The subject key identifier in the authority's certificate, or one derived from its key if it has none.
    pub(super) key_identifier: OctetString,
}

/// Parses the first certificate in a PEM file, and extracts what is needed to issue certificates under it.
pub(super) fn authority(text: &str) -> Result<Authority, InspectError> {
    let blocks = blocks(text)?;
    let pem = blocks
        .first()
        .ok_or_else(|| InspectError::Malformed("no certificate".to_owned()))?;
    let certificate = parse(pem)?;
    let stated = certificate
        .iter_extensions()
        .find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::SubjectKeyIdentifier(identifier) => Some(identifier.0.to_vec()),
            _ => None,
        });
    let key_identifier = match stated {
        Some(identifier) => OctetString::new(identifier),
        None => SubjectPublicKeyInfoRef::from_der(certificate.public_key().raw).and_then(key_identifier),
    };
    Ok(Authority {
        info: certificate_info(&certificate, &pem.contents),
        subject: certificate.subject().as_raw().to_vec(),
        key_identifier: key_identifier.map_err(|e| InspectError::Malformed(e.to_string()))?,
    })
}

/// Parses the first certificate in a PEM file. Returns `None` unless it is in canonical DER, which the parser of the
/// other functions does not require.
pub(super) fn strict(text: &str) -> Option<x509_cert::Certificate> {
    let der = blocks(text).ok()?.into_iter().next()?.contents;
    let certificate = x509_cert::Certificate::from_der(&der).ok()?;
    (certificate.to_der().ok()? == der).then_some(certificate)
}

/// Returns the SHA-256 hash of a set of trusted certificates, as a node reports it to its peers. The DER encodings are
/// deduplicated, sorted, and each prefixed with its length (4 bytes, big-endian). Input that cannot be decoded is
/// skipped.
pub fn trust_hash<'p>(pems: impl Iterator<Item = &'p str>) -> B256 {
    let ders = pems.filter_map(|pem| Some(blocks(pem).ok()?.first()?.contents.clone()));
    let ders: BTreeSet<Vec<u8>> = ders.collect();
    let mut bytes = vec![];
    for der in ders {
        bytes.extend(u32::try_from(der.len()).unwrap_or(u32::MAX).to_be_bytes());
        bytes.extend(der);
    }
    sha256(&bytes).into()
}

/// Returns the hash by which lists name the key with this curve point. It equals the `key_hash` of its certificate.
pub fn key_hash(point: &NodeId) -> AgencyKeyHash {
    // A certificate has the point in the uncompressed form of SEC 1.
    AgencyKeyHash(sha256(&[&[4], point.as_bytes().as_slice()].concat()))
}

fn blocks(text: &str) -> Result<Vec<Pem>, InspectError> {
    if text.len() > CERTIFICATE_FILE_BYTES_MAX {
        return Err(InspectError::TooMuch {
            found: text.len(),
            unit: "bytes",
            accepted: CERTIFICATE_FILE_BYTES_MAX,
        });
    }
    // Certificate text is copied to statuses, bundles and nodes, so a private key in it would leak even if its PEM
    // block is malformed.
    if text.contains("PRIVATE KEY") {
        return Err(InspectError::Malformed(
            "found a PRIVATE KEY block; certificates are published, so remove the key from this text".to_owned(),
        ));
    }
    let all = althing_key_files::certificates(text.as_bytes()).map_err(|e| InspectError::Malformed(e.to_string()))?;
    let label = || "CERTIFICATE".to_owned();
    let blocks = Vec::from_iter(all.into_iter().map(|contents| Pem {
        label: label(),
        contents,
    }));
    match blocks.len() {
        found if found > CERTIFICATES_MAX => Err(InspectError::TooMuch {
            found,
            unit: "certificates",
            accepted: CERTIFICATES_MAX,
        }),
        _ => Ok(blocks),
    }
}

fn parse(pem: &Pem) -> Result<X509Certificate<'_>, InspectError> {
    pem.parse_x509().map_err(|e| InspectError::Malformed(e.to_string()))
}

fn certificate_info(certificate: &X509Certificate<'_>, der: &[u8]) -> CertificateInfo {
    let subject = certificate.subject();
    let text = |mut values: Box<dyn Iterator<Item = &str> + '_>| values.next().unwrap_or_default().to_owned();
    let unit = text(Box::new(
        subject.iter_organizational_unit().filter_map(|unit| unit.as_str().ok()),
    ));
    let names = certificate.subject_alternative_name().ok().flatten();
    let names: Vec<&GeneralName<'_>> = names
        .iter()
        .flat_map(|names| names.value.general_names.iter())
        .collect();
    let key = key_of(certificate);
    let secp256k1 = certificate.public_key().raw.strip_prefix(&SECP256K1_INFO_HEAD);
    let moment = |at: i64| Timestamp::from_second(at).unwrap_or(if at < 0 { Timestamp::MIN } else { Timestamp::MAX });
    CertificateInfo {
        common_name: common_name(subject),
        organization: text(Box::new(
            subject.iter_organization().filter_map(|name| name.as_str().ok()),
        )),
        role: Role::from_unit(&unit),
        issuer_common_name: common_name(certificate.issuer()),
        serial: certificate.serial.to_str_radix(16),
        not_before: moment(certificate.validity().not_before.timestamp()),
        not_after: moment(certificate.validity().not_after.timestamp()),
        is_ca: certificate.is_ca(),
        public_key: key.map(|(_, id)| id),
        secp256k1_key: secp256k1.and_then(|point| point.try_into().ok()).map(NodeId::new),
        key_hash: AgencyKeyHash(sha256(&certificate.public_key().subject_public_key.data)),
        cryptography: key.map(|(cryptography, _)| cryptography),
        dns_names: names.iter().filter_map(|name| dns_name(name)).take(NAMES_MAX).collect(),
        governance_account: names.iter().find_map(|name| account_of(name)),
        fingerprint: sha256_hex(der),
    }
}

fn dns_name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        // A name that reads as an address is issued as one. Manifests admit no IPv6 address.
        GeneralName::IPAddress([a, b, c, d]) => Some(format!("{a}.{b}.{c}.{d}")),
        _ => None,
    }
}

fn common_name(name: &X509Name<'_>) -> String {
    name.iter_common_name()
        .find_map(|name| name.as_str().ok())
        .unwrap_or_default()
        .to_owned()
}

fn key_of(certificate: &X509Certificate<'_>) -> Option<(Cryptography, NodeId)> {
    identity_of(certificate.public_key().raw)
}

/// Extracts the cryptographic edition and the public key from a DER-encoded `SubjectPublicKeyInfo`. Returns `None`
/// unless it is a P-256 or SM2 key.
pub(super) fn identity_of(key: &[u8]) -> Option<(Cryptography, NodeId)> {
    let key = CertifiedKey::read(key)?;
    let cryptography = match key.curve {
        Curve::P256 => Cryptography::Standard,
        Curve::Sm2 => Cryptography::Sm,
    };
    Some((cryptography, NodeId::new(key.point)))
}

/// Returns the SHA-256 hash of `bytes` in lower-case hex.
pub(super) fn sha256_hex(bytes: &[u8]) -> String {
    alloy_primitives::hex::encode(sha256(bytes))
}

fn sha256(bytes: &[u8]) -> [u8; 32] {
    let digest = ring::digest::digest(&ring::digest::SHA256, bytes);
    B256::from_slice(digest.as_ref()).0
}
