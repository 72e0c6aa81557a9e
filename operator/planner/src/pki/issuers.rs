//! Finds the certificates of the outside authorities above a chain certificate.
//!
//! OpenSSL, and with it Node.js and Python, by default accepts only a path that ends in a self-signed root. Applications
//! therefore need these issuers. Nodes and the operator must never trust them, because the same authorities also
//! certify strangers.

use althing_key_files::{Error, certificate_over, certificate_pem, certificates};
use althing_types::NodeId;
use x509_parser::parse_x509_certificate;

use super::inspect::CERTIFICATES_MAX;

/// The maximum size of a chain certificate with its issuers in PEM, which is that of an entry of `status.trusted`.
pub const PATH_BYTES_MAX: usize = 16_384;
/// The maximum number of certificates that are searched for issuers. A system's bundle of roots has about 150.
const CANDIDATES_MAX: usize = 256;

/// Returns the certificate for `key` followed by its issuers, in PEM, from the two certificate entries of a TLS Secret.
///
/// # Errors
///
/// Fails if `tls_crt` is malformed or has no certificate.
pub fn path_in_secret(key: &NodeId, tls_crt: &[u8], ca_crt: Option<&[u8]>) -> Result<String, Error> {
    let certificate = certificate_over(key.as_bytes(), tls_crt)?;
    let issuers = find(&certificate, &[tls_crt, ca_crt.unwrap_or_default()]);
    Ok(certificate + &issuers)
}

/// Returns the direct and indirect issuers of `certificate` that `files` contain, in PEM and nearest first.
///
/// Issuers are matched by name. The application verifies their signatures, which may use any algorithm.
pub fn find(certificate: &str, files: &[&[u8]]) -> String {
    let own = certificates(certificate.as_bytes()).unwrap_or_default();
    let own = own.first().and_then(|der| Authority::parse(der));
    let Some(own) = own.filter(|it| it.issuer != it.subject) else {
        return String::new();
    };
    let all = files.iter().flat_map(|file| certificates(file).unwrap_or_default());
    let candidates: Vec<_> = all
        .take(CANDIDATES_MAX)
        .filter_map(|der| Authority::parse(&der))
        .collect();
    let mut path = vec![&own];
    let mut issuers = String::new();
    while path.len() < CERTIFICATES_MAX {
        let mut unused = candidates.iter().filter(|it| !path.contains(it));
        let next = unused.find(|it| path.iter().any(|below| below.issuer == it.subject));
        let Some(next) = next.filter(|it| certificate.len() + issuers.len() + it.pem.len() < PATH_BYTES_MAX) else {
            break;
        };
        issuers.push_str(&next.pem);
        path.push(next);
    }
    issuers
}

/// The certificate of an authority, with its two distinguished names in DER.
#[derive(PartialEq, Eq)]
struct Authority {
    subject: Vec<u8>,
    issuer: Vec<u8>,
    pem: String,
}

impl Authority {
    fn parse(der: &[u8]) -> Option<Self> {
        let (_, parsed) = parse_x509_certificate(der).ok()?;
        parsed.is_ca().then(|| Self {
            subject: parsed.subject().as_raw().to_vec(),
            issuer: parsed.issuer().as_raw().to_vec(),
            pem: certificate_pem(der),
        })
    }
}
