//! Issues X.509 certificates from a `CertificateOrder`, the subject's public key and the issuer's private key. The
//! issuer's key determines the cryptographic edition (standard or SM).

use jiff::Timestamp;
use x509_cert::SubjectPublicKeyInfo;
use x509_cert::builder::{Builder, CertificateBuilder};
use x509_cert::der::Decode;
use x509_cert::der::asn1::OctetString;
use x509_cert::name::Name;
use x509_cert::serial_number::SerialNumber;
use x509_cert::time::Validity;

use super::inspect::{self, InspectError};
use super::key::PrivateKey;
use super::signer::{DerSignature, VerifyingKey};
use super::x509::{CertificateContents, Contents, moment, name, to_pem};
use crate::plan::{CertificateOrder, Identity, KeyKind, PublicKey};

/// The length of a certificate's serial number, in bytes. RFC 5280 allows up to 20, and the top bit must be 0.
const SERIAL_BYTES: usize = 16;

/// Why a certificate or a revocation list cannot be issued.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IssueError {
    /// The issuer's or subject's key is a ledger account key, which can neither sign certificates nor be certified.
    #[error("{0} can neither sign certificates nor be certified: its key is the key of a ledger account")]
    Account(String),
    /// The subject's and issuer's keys belong to different cryptographic editions (standard and SM).
    #[error(
        "the certificate of {subject} by {issuer} would certify {found}; accepted: {accepted}, because the issuer has such a key, and a \
         certificate chain cannot mix standard and SM algorithms. Use {accepted}"
    )]
    Edition {
        subject: String,
        issuer: String,
        /// The kind of the subject's key.
        found: KeyKind,
        /// The kind of the issuer's key.
        accepted: KeyKind,
    },
    /// The issuer's certificate cannot be read.
    #[error("the certificate of {issuer}: {source}")]
    Issuer { issuer: String, source: InspectError },
    /// The issuer's certificate does not match the signing key.
    #[error("the certificate of {0} belongs to another key than the one that would sign")]
    IssuerKey(String),
    /// The validity period is empty, or its dates cannot be represented in X.509.
    #[error("the certificate of {subject} would be valid from {from} to {to}")]
    Validity {
        subject: String,
        /// The requested start of the validity period.
        from: Timestamp,
        /// The requested end of the validity period.
        to: Timestamp,
    },
    /// A field, such as a name or key, cannot be encoded in X.509.
    #[error("the certificate of {subject} cannot be written: {why}")]
    Encoding { subject: String, why: String },
}

/// The key and certificate of an issuer.
#[derive(Debug)]
pub struct IssuerMaterial<'a> {
    pub key: &'a PrivateKey,
    /// The issuer's certificate in PEM, or `None` to issue a self-signed certificate.
    pub certificate: Option<&'a str>,
}

/// Issues the certificate that `order` describes for the public key `subject`, and returns it in PEM. `entropy`
/// supplies the random serial number.
///
/// # Errors
///
/// Fails if a key is of an unsuitable kind, the issuer's certificate does not match its key, or a date or name cannot
/// be encoded.
pub fn issue(
    order: &CertificateOrder,
    subject: &PublicKey,
    issuer: &IssuerMaterial<'_>,
    entropy: &mut dyn FnMut(&mut [u8]),
) -> Result<String, IssueError> {
    let encoding = |why: String| IssueError::Encoding {
        subject: order.subject.to_string(),
        why,
    };
    let signer = issuer.key.signer();
    let signer = signer.ok_or_else(|| IssueError::Account(order.issuer.to_string()))?;
    let key = certified(order, subject, issuer.key.kind())?;
    let issuer_identifiers = issuer
        .certificate
        .map(|pem| issuer_identifiers(&order.issuer, pem, issuer.key))
        .transpose()?;
    let contents = CertificateContents {
        subject: name(&order.profile, &order.common_name).map_err(|e| encoding(e.to_string()))?,
        issuer: issuer_identifiers,
        contents: Contents {
            profile: &order.profile,
            dns_names: &order.dns_names,
        },
    };
    let key = SubjectPublicKeyInfo::from_key(&key).map_err(|e| encoding(e.to_string()))?;
    let serial = serial(entropy).map_err(|e| encoding(e.to_string()))?;
    let made = CertificateBuilder::new(contents, serial, validity(order)?, key)
        .and_then(|builder| builder.build::<_, DerSignature>(&signer))
        .map_err(|e| encoding(e.to_string()))?;
    to_pem(&made).map_err(|e| encoding(e.to_string()))
}

/// Converts the subject's public key for use in a certificate. Fails for an account key, an invalid point, or a
/// cryptographic edition other than the issuer's.
fn certified(order: &CertificateOrder, subject: &PublicKey, issuer: KeyKind) -> Result<VerifyingKey, IssueError> {
    if subject.point().is_none() {
        return Err(IssueError::Account(order.subject.to_string()));
    }
    if subject.kind().cryptography() != issuer.cryptography() {
        return Err(IssueError::Edition {
            subject: order.subject.to_string(),
            issuer: order.issuer.to_string(),
            found: subject.kind(),
            accepted: issuer,
        });
    }
    VerifyingKey::of(subject).ok_or_else(|| IssueError::Encoding {
        subject: order.subject.to_string(),
        why: "its public key is no point of its curve".to_owned(),
    })
}

/// Returns the issuer's distinguished name, exactly as encoded in its certificate `pem`, and its key identifier. Fails
/// if the certificate does not belong to `key`.
pub(super) fn issuer_identifiers(
    issuer: &Identity,
    pem: &str,
    key: &PrivateKey,
) -> Result<(Name, OctetString), IssueError> {
    let issuer = issuer.to_string();
    let wrong = |source| IssueError::Issuer {
        issuer: issuer.clone(),
        source,
    };
    let certificate = inspect::authority(pem).map_err(wrong)?;
    if certificate.info.key() != Some(key.public()) {
        return Err(IssueError::IssuerKey(issuer));
    }
    let malformed = |e: x509_cert::der::Error| wrong(InspectError::Malformed(e.to_string()));
    let name = Name::from_der(&certificate.subject).map_err(malformed)?;
    Ok((name, certificate.key_identifier))
}

fn validity(order: &CertificateOrder) -> Result<Validity, IssueError> {
    match (moment(order.not_before), moment(order.not_after)) {
        (Some(from), Some(to)) if order.not_before < order.not_after => Ok(Validity::new(from, to)),
        _ => Err(IssueError::Validity {
            subject: order.subject.to_string(),
            from: order.not_before,
            to: order.not_after,
        }),
    }
}

/// Generates a random serial number that is always positive and `SERIAL_BYTES` long.
fn serial(entropy: &mut dyn FnMut(&mut [u8])) -> x509_cert::der::Result<SerialNumber> {
    let mut serial = [0; SERIAL_BYTES];
    entropy(&mut serial);
    if let Some(first) = serial.first_mut() {
        *first = (*first & 0x7f) | 0x40;
    }
    SerialNumber::new(&serial)
}
