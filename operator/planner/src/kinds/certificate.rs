//! Decides whether the certificate for an existing key must be issued, must be renewed, or can be kept.

use althing_types::NodeId;
use althing_types::text::with_ellipsis;
use jiff::{SignedDuration, Timestamp};

use super::{Context, Outcome, PlanError};
use crate::exchange::confirmed_keys::ConfirmedKeys;
use crate::health::status::Reason;
use crate::pki::{CertificateInfo, Profile, inspect, renewal};
use crate::plan::{CertificateOrder, Identity, IssueReason};

/// The time by which a new certificate is backdated, so that machines with a slow clock accept it.
const CLOCK_LAG: SignedDuration = SignedDuration::from_mins(5);
/// The maximum length of an error that is repeated in a message. It may quote the names in a partner's certificate.
const ERROR_CHARS_MAX: usize = 320;

/// The description of a certificate that should exist, for comparison with the stored one.
#[derive(Clone, Debug)]
pub struct DesiredCertificate<'a> {
    pub subject: Identity,
    /// The subject's public key.
    pub public_key: NodeId,
    pub issuer: Identity,
    /// The issuer's certificate, or `None` for a self-signed certificate.
    pub issuer_certificate: Option<&'a Certificate>,
    pub profile: Profile,
    /// The subject's common name.
    pub common_name: String,
    pub dns_names: Vec<String>,
    /// The lifetime of a newly issued certificate. It is cut short if the issuer's certificate expires earlier.
    pub validity: SignedDuration,
    /// The subject's certificate signing request in PEM, if its private key is not in this namespace.
    pub request: Option<String>,
}

/// The identity and certificate of an issuing authority.
#[derive(Clone, Debug)]
pub struct Issuer<'a> {
    pub identity: Identity,
    pub certificate: &'a Certificate,
}

/// An X.509 certificate, both as PEM text and parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// The certificate as a single PEM block in canonical form. Any other text in the input is dropped, so that nodes
    /// trust no further certificates, and partners accept it.
    pub pem: String,
    /// The parsed fields of the certificate.
    pub info: CertificateInfo,
}

impl Certificate {
    /// Parses the first certificate in a PEM text. Fails if there is none or it is malformed.
    pub fn read(pem: &str) -> Result<Self, inspect::InspectError> {
        let info = inspect::first(pem)?;
        let first = althing_key_files::certificates(pem.as_bytes()).unwrap_or_default();
        let pem = first.first().map(|der| althing_key_files::certificate_pem(der));
        let pem = pem.unwrap_or_default();
        Ok(Self { pem, info })
    }

    /// Fails unless this is the certificate of an authority, issued by one of `roots`: the trusted chain certificates of
    /// `consortium`, in PEM. `field` names the certificate in the message.
    pub(crate) fn check_authority_under(&self, field: &str, consortium: &str, roots: &[&str]) -> Outcome<()> {
        let mut errors = vec![];
        for root in roots {
            match inspect::verify_issued_by(&self.pem, root) {
                Ok(()) if self.info.is_ca => return Ok(()),
                Ok(()) => {
                    let found = "a certificate that may not issue other certificates";
                    return Err(PlanError::field(field, found, "an agency certificate"));
                }
                Err(error) => errors.push(with_ellipsis(&error.to_string(), ERROR_CHARS_MAX)),
            }
        }
        let text = format!(
            "{field}: not signed by a trusted chain certificate of {consortium}: {}",
            errors.join("; ")
        );
        Err(PlanError::stalled(Reason::CertificateInvalid, text))
    }

    /// Fails unless the certificate is valid at `now`. `field` names it in the message.
    pub(crate) fn check_dates(&self, field: &str, now: Timestamp) -> Outcome<()> {
        if self.info.is_valid_at(now) {
            return Ok(());
        }
        let text = format!(
            "{field}: the certificate is valid only from {} to {}; a new one is needed",
            self.info.not_before, self.info.not_after
        );
        Err(PlanError::stalled(Reason::CertificateExpired, text))
    }

    /// Returns whether `identity` has a private key in this namespace that matches this certificate. Only then can it
    /// sign as the certificate's subject.
    pub fn has_key(&self, ctx: &Context<'_>, identity: &Identity) -> bool {
        let key = ctx.identity(identity).and_then(|found| found.key.public()?.point());
        key.is_some() && key == self.info.point()
    }
}

/// Returns the subject's stored certificate if it is usable. Adds an entry to `orders` if the certificate is missing,
/// is due for renewal or differs from `desired`.
///
/// # Errors
///
/// Returns `PlanError::Pending` until a valid certificate exists, and `PlanError::Stalled` if the stored one does not
/// match a key that must never change.
pub fn ensure(
    ctx: &Context<'_>,
    desired: &DesiredCertificate<'_>,
    orders: &mut Vec<CertificateOrder>,
) -> Outcome<Certificate> {
    let found = ctx
        .identity(&desired.subject)
        .and_then(|observed| observed.certificate.as_deref());
    let found = found.and_then(|pem| Certificate::read(pem).ok());
    let certifies_key = |certificate: &Certificate| certificate.info.point() == Some(desired.public_key);
    // If the key was legitimately replaced, ignore the certificate of the old key.
    let is_replaceable = desired.subject.kind().is_replaceable()
        || ctx.is_rekeyed_elsewhere(&desired.subject)
        || is_confirmed_partner_key(ctx, desired)
        || found
            .as_ref()
            .is_some_and(|it| is_of_revoked_partner(ctx, &desired.subject, it));
    let found = found.filter(|certificate| certifies_key(certificate) || !is_replaceable);
    if let Some(certificate) = &found
        && !certifies_key(certificate)
    {
        let text = format!(
            "the certificate of {} does not match its stored private key",
            desired.subject
        );
        return Err(PlanError::stalled(Reason::KeyMismatch, text));
    }
    if desired
        .issuer_certificate
        .is_some_and(|issuer| !issuer.has_key(ctx, &desired.issuer))
    {
        let text = format!(
            "the certificate of {} waits for the key of {}",
            desired.subject, desired.issuer
        );
        let valid = found.filter(|certificate| certificate.info.is_valid_at(ctx.now));
        return valid.ok_or_else(|| PlanError::pending(Reason::DependencyNotReady, text));
    }
    let (not_before, not_after) = dates(ctx.now, desired)?;
    let reason = match &found {
        None => Some(IssueReason::First),
        Some(certificate) => reason_to_issue(ctx.now, desired, certificate, not_after),
    };
    if let Some(reason) = reason {
        orders.push(CertificateOrder {
            subject: desired.subject.clone(),
            issuer: desired.issuer.clone(),
            profile: desired.profile.clone(),
            common_name: desired.common_name.clone(),
            not_before,
            not_after,
            dns_names: desired.dns_names.clone(),
            request: desired.request.clone(),
            reason,
        });
    }
    // A certificate that is due for renewal stays in use, so that the renewal blocks nothing that depends on it.
    match (found, reason) {
        (Some(certificate), None | Some(IssueReason::Renewal)) if certificate.info.is_valid_at(ctx.now) => {
            Ok(certificate)
        }
        (Some(_), None) => {
            let text = format!("the certificate of {} is outside its validity period", desired.subject);
            Err(PlanError::pending(Reason::CertificateExpired, text))
        }
        _ => {
            let text = format!("the certificate of {} is being issued", desired.subject);
            Err(PlanError::pending(Reason::Progressing, text))
        }
    }
}

/// Returns whether `stored` was issued to an external agency whose account has been revoked since. Its name is then free
/// for another agency, such as the true owner of the name after a forged application.
fn is_of_revoked_partner(ctx: &Context<'_>, subject: &Identity, stored: &Certificate) -> bool {
    let Identity::AgencyCa(name) = subject else {
        return false;
    };
    let agency = ctx.manifests.agencies.get(name).filter(|it| it.spec.external.is_some());
    let consortium = agency.and_then(|it| ctx.manifests.consortiums.get(it.spec.consortium.as_str()));
    let lists = consortium.iter().flat_map(|it| &it.spec.revocations);
    let mut revoked = lists.flat_map(|it| &it.accounts).filter_map(|it| it.parse().ok());
    revoked.any(|it| Some(it) == stored.info.governance_account)
}

/// Returns whether the certificate is for the key that a person has confirmed as an external agency's new one.
fn is_confirmed_partner_key(ctx: &Context<'_>, desired: &DesiredCertificate<'_>) -> bool {
    matches!(&desired.subject, Identity::AgencyCa(agency)
        if ConfirmedKeys::of(ctx.manifests, agency.as_str()).is_newest(&desired.public_key))
}

/// Returns the start and end of validity for a certificate issued at `now`. The period is slightly backdated, and lies
/// within that of the issuer's certificate. Fails if the issuer's certificate is not valid now.
fn dates(now: Timestamp, desired: &DesiredCertificate<'_>) -> Outcome<(Timestamp, Timestamp)> {
    let whole = |at: Timestamp| Timestamp::from_second(at.as_second()).unwrap_or(at);
    let now = whole(now);
    let not_before = now.checked_sub(CLOCK_LAG).unwrap_or(now);
    let not_after = now.checked_add(desired.validity).unwrap_or(Timestamp::MAX);
    let Some(issuer) = desired.issuer_certificate else {
        return Ok((not_before, not_after));
    };
    if !issuer.info.is_valid_at(now) {
        let text = format!(
            "the certificate of {}, which issues that of {}, is outside its validity period",
            desired.issuer, desired.subject
        );
        return Err(PlanError::pending(Reason::CertificateExpired, text));
    }
    Ok((
        not_before.max(issuer.info.not_before),
        not_after.min(issuer.info.not_after),
    ))
}

fn reason_to_issue(
    now: Timestamp,
    desired: &DesiredCertificate<'_>,
    found: &Certificate,
    not_after: Timestamp,
) -> Option<IssueReason> {
    let issuer = desired
        .issuer_certificate
        .map_or(found.pem.as_str(), |issuer| issuer.pem.as_str());
    if inspect::verify_issued_by(&found.pem, issuer).is_err() {
        return Some(IssueReason::IssuerChanged);
    }
    let info = &found.info;
    let has_profile = info.role == Some(desired.profile.role)
        && info.common_name == desired.common_name
        && info.organization == desired.profile.organization
        && info.governance_account == desired.profile.governance_account
        && info.dns_names == desired.dns_names;
    if !has_profile {
        return Some(IssueReason::ProfileChanged);
    }
    if now < info.not_before {
        return Some(IssueReason::NotYetValid);
    }
    // Skip a renewal that would not extend the validity. The issuer must be renewed first.
    (renewal::is_due(info, now) && not_after > info.not_after).then_some(IssueReason::Renewal)
}
