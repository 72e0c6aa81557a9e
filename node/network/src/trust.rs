//! Loads the *chain certificates*: the consortium's root certificates, to one of which every peer's certificate must
//! lead.

use althing_crypto::Curve;
use althing_types::AgencyKeyHash;
use ring::digest::{Context, SHA256};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, TrustAnchor};

use crate::edition::TlsEdition;
use crate::settings::{PemText, SettingsError};
use crate::verify::{common_name, key_hash, parse};

/// The reason why a certificate cannot be one of the consortium's trusted root certificates.
#[derive(Debug, thiserror::Error)]
enum RootError {
    #[error("basicConstraints without CA:TRUE")]
    NotAuthority,
    #[error("its key is on the curve {curve}, that of another edition; this node's edition uses {wanted}")]
    OtherCurve { curve: Curve, wanted: Curve },
    #[error("{0}")]
    Malformed(String),
    #[error("{0}")]
    Anchor(webpki::Error),
}

/// A parsed root (chain) certificate that this node trusts.
#[derive(Debug, Clone)]
pub(crate) struct Root {
    pub(crate) anchor: TrustAnchor<'static>,
    /// The root certificate's public key, as a DER-encoded `SubjectPublicKeyInfo`.
    pub(crate) key: Vec<u8>,
    pub(crate) key_hash: AgencyKeyHash,
    pub(crate) name: String,
    pub(crate) not_before: i64,
    pub(crate) not_after: i64,
}

impl Root {
    fn read(der: &CertificateDer<'static>, edition: &TlsEdition) -> Result<Self, RootError> {
        let certificate = parse(der).map_err(|refusal| RootError::Malformed(refusal.detail))?;
        if !certificate.is_ca() {
            return Err(RootError::NotAuthority);
        }
        let curve = Curve::named_in(certificate.public_key().raw);
        if let Some(curve) = curve.filter(|curve| *curve != edition.curve) {
            let wanted = edition.curve;
            return Err(RootError::OtherCurve { curve, wanted });
        }
        let anchor = webpki::anchor_from_trusted_cert(der)
            .map_err(RootError::Anchor)?
            .to_owned();
        Ok(Self {
            anchor,
            key: certificate.public_key().raw.to_vec(),
            key_hash: key_hash(&certificate),
            name: common_name(certificate.subject()).map_err(|refusal| RootError::Malformed(refusal.detail))?,
            not_before: certificate.validity().not_before.timestamp(),
            not_after: certificate.validity().not_after.timestamp(),
        })
    }
}

/// The root (chain) certificates that a node trusts. There is normally one, and several while a root is being rotated.
#[derive(Debug, Clone)]
pub struct TrustSet {
    pub(crate) roots: Vec<Root>,
    pub(crate) edition: TlsEdition,
    hash: [u8; 32],
}

impl TrustSet {
    /// Loads all certificates in `files` as trusted roots, ignoring duplicates.
    ///
    /// # Errors
    ///
    /// Fails if there is no certificate, or if one is malformed, is not a CA certificate or has a key of the wrong
    /// cryptographic edition (standard or SM).
    pub fn from_pem(files: &[PemText], edition: &TlsEdition) -> Result<Self, SettingsError> {
        let mut ders: Vec<CertificateDer<'static>> = Vec::new();
        let mut roots = Vec::new();
        for file in files {
            for (index, der) in certificates(file)?.into_iter().enumerate() {
                if ders.contains(&der) {
                    continue;
                }
                let root = Root::read(&der, edition).map_err(|found| SettingsError::Root {
                    file: file.file().to_owned(),
                    number: index + 1,
                    found: found.to_string(),
                })?;
                roots.push(root);
                ders.push(der);
            }
        }
        if roots.is_empty() {
            return Err(SettingsError::NoRoots);
        }
        Ok(Self {
            roots,
            edition: edition.clone(),
            hash: hash_of(ders),
        })
    }

    /// Returns a fingerprint of the set of trusted roots. It is the SHA-256 hash of the certificates in ascending byte
    /// order, each preceded by its length (4 bytes, big-endian).
    pub const fn hash(&self) -> &[u8; 32] {
        &self.hash
    }

    pub(crate) fn anchors_at(&self, time: u64) -> Vec<TrustAnchor<'static>> {
        let valid = |root: &&Root| time_within(root, time);
        self.roots
            .iter()
            .filter(valid)
            .map(|root| root.anchor.clone())
            .collect()
    }

    /// Returns the root certificate from which `anchor` was made. A renewed root keeps its name and key, so several may
    /// match; one that is valid at `time` is preferred.
    pub(crate) fn root_of(&self, anchor: &TrustAnchor<'_>, time: u64) -> Option<&Root> {
        let same = |root: &&Root| {
            root.anchor.subject == anchor.subject
                && root.anchor.subject_public_key_info == anchor.subject_public_key_info
        };
        let mut all = self.roots.iter().filter(same);
        let first = all.next()?;
        if time_within(first, time) {
            Some(first)
        } else {
            all.find(|root| time_within(root, time)).or(Some(first))
        }
    }
}

fn time_within(root: &Root, time: u64) -> bool {
    let time = i64::try_from(time).unwrap_or(i64::MAX);
    (root.not_before..=root.not_after).contains(&time)
}

fn hash_of(mut ders: Vec<CertificateDer<'static>>) -> [u8; 32] {
    ders.sort_unstable_by(|a, b| a.as_ref().cmp(b.as_ref()));
    let mut context = Context::new(&SHA256);
    for der in &ders {
        context.update(&u32::try_from(der.len()).unwrap_or(u32::MAX).to_be_bytes());
        context.update(der);
    }
    let mut hash = [0; 32];
    hash.copy_from_slice(context.finish().as_ref());
    hash
}

/// Parses all certificates in a PEM file. Fails if the file is malformed or contains none.
pub(crate) fn certificates(file: &PemText) -> Result<Vec<CertificateDer<'static>>, SettingsError> {
    let bad = |found: String| SettingsError::Pem {
        file: file.file().to_owned(),
        found,
        accepted: "one or several PEM blocks `-----BEGIN CERTIFICATE-----`",
    };
    let ders: Vec<_> = CertificateDer::pem_slice_iter(file.bytes())
        .collect::<Result<_, _>>()
        .map_err(|error| bad(format!("broken PEM ({error})")))?;
    if ders.is_empty() {
        Err(bad("no certificate".to_owned()))
    } else {
        Ok(ders)
    }
}
