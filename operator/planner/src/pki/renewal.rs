//! Decides when a certificate is renewed: a leaf after two thirds of its lifetime, and an authority after half. A
//! jitter is added so that a consortium's certificates are not all renewed at once. Renewal keeps the key.

use althing_types::{Address, GOVERNANCE_URI};
use jiff::{SignedDuration, Timestamp};
use x509_cert::TbsCertificate;
use x509_cert::der::oid::AssociatedOid as _;
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, SubjectKeyIdentifier};

use super::inspect::{self, CertificateInfo};

/// The divisor that bounds the renewal jitter: at most 1/24 of the certificate's lifetime.
const JITTER_PART: i64 = 24;

/// Returns the time at which a certificate becomes due for renewal. `seed` determines the jitter, so the same seed
/// gives the same time.
pub fn moment(info: &CertificateInfo, seed: u64) -> Timestamp {
    let life = info
        .not_after
        .as_second()
        .saturating_sub(info.not_before.as_second())
        .max(0);
    let wait = if info.is_ca { life / 2 } else { life / 3 * 2 };
    let jitter = i64::try_from(seed % u64::try_from(life / JITTER_PART + 1).unwrap_or(1)).unwrap_or(0);
    let wait = SignedDuration::from_secs(wait.saturating_add(jitter));
    info.not_before.checked_add(wait).unwrap_or(info.not_after)
}

/// Returns the seed for a certificate's renewal jitter: the first 64 bits of its fingerprint, which are effectively
/// random.
pub fn seed(info: &CertificateInfo) -> u64 {
    info.fingerprint
        .get(..16)
        .and_then(|digits| u64::from_str_radix(digits, 16).ok())
        .unwrap_or(0)
}

/// Returns whether the certificate is due for renewal at `now`.
pub fn is_due(info: &CertificateInfo, now: Timestamp) -> bool {
    now >= moment(info, seed(info))
}

/// Returns whether `renewed` equals `present` in everything but its issuer, dates, serial number and signature, and
/// refers to the key of `issuer`. It may certify another key of the same algorithm, so the caller must check its key. All
/// three are certificates in PEM. The signature is not verified. With `accounts`, the second governance account may take the
/// place of the first.
pub fn keeps_contents(present: &str, renewed: &str, issuer: &str, accounts: Option<(Address, Address)>) -> bool {
    let [Some(present), Some(renewed)] = [present, renewed].map(inspect::strict) else {
        return false;
    };
    let old = present.tbs_certificate();
    let new = renewed.tbs_certificate();
    let is_same_key = old.subject_public_key_info() == new.subject_public_key_info();
    let is_same = |(old, new): (&Extension, &Extension)| {
        let identifies_key = |it: &Extension| it.extn_id == SubjectKeyIdentifier::OID && !it.critical;
        old == new
            || (!is_same_key && identifies_key(old) && identifies_key(new))
            || accounts.is_some_and(|accounts| differs_by_account(old, new, accounts))
    };
    old.version() == new.version()
        && old.subject() == new.subject()
        && old.subject_public_key_info().algorithm == new.subject_public_key_info().algorithm
        && old.issuer_unique_id() == new.issuer_unique_id()
        && old.subject_unique_id() == new.subject_unique_id()
        && old.signature() == new.signature()
        && renewed.signature_algorithm() == new.signature()
        && renewed.signature().unused_bits() == 0
        && subject_extensions(old).count() == subject_extensions(new).count()
        && subject_extensions(old).zip(subject_extensions(new)).all(is_same)
        && new.get_extension::<SubjectKeyIdentifier>().is_ok()
        && refers_to(new, issuer)
}

/// Returns whether the extension `new` is `old` with the account `to` in the place of `from`.
fn differs_by_account(old: &Extension, new: &Extension, (from, to): (Address, Address)) -> bool {
    let [from, to] = [from, to].map(|account| format!("{GOVERNANCE_URI}{account:#x}").into_bytes());
    let value = old.extn_value.as_bytes();
    let expected = value.windows(from.len()).position(|it| it == from);
    let expected = expected.map(|at| [&value[..at], &to, &value[at + from.len()..]].concat());
    (old.extn_id, old.critical) == (new.extn_id, new.critical) && expected.as_deref() == Some(new.extn_value.as_bytes())
}

/// Returns the extensions of a certificate that do not depend on its issuer.
fn subject_extensions(certificate: &TbsCertificate) -> impl Iterator<Item = &Extension> {
    let all = certificate.extensions().into_iter().flatten();
    all.filter(|it| it.extn_id != AuthorityKeyIdentifier::OID)
}

/// Returns whether a certificate's authority key identifier is that of `issuer`. OpenSSL finds no path otherwise.
fn refers_to(certificate: &TbsCertificate, issuer: &str) -> bool {
    let expected = AuthorityKeyIdentifier {
        key_identifier: inspect::authority(issuer).ok().map(|it| it.key_identifier),
        ..AuthorityKeyIdentifier::default()
    };
    let is_critical = false;
    certificate.get_extension() == Ok(Some((is_critical, expected)))
}
