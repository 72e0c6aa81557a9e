//! Checks the fields that describe an issuer of tokens, in an Agency's `spec.tokens` and a Consortium's `spec.console`.

use althing_types::GroupId;
use althing_types::tokens::is_secure_url;

use super::{Context, Outcome, PlanError};

/// Returns the id of the Group that a grant in `field` names.
pub(super) fn group_named(ctx: &Context<'_>, field: &str, name: &str) -> Outcome<GroupId> {
    let id = ctx.manifests.groups.get(name).and_then(crate::group_id);
    let accepted = "the names of declared Groups";
    id.ok_or_else(|| PlanError::field(field, format!("the group {name:?}"), accepted))
}

/// Checks that credentials may be exchanged with the URL in `field`.
pub(super) fn check_url(field: &str, url: &str) -> Outcome<()> {
    if is_secure_url(url) {
        return Ok(());
    }
    let accepted = "a URL with https://, or with http:// on a loopback address";
    Err(PlanError::field(field, "no such URL", accepted))
}

/// Checks that `field`, if it is set, holds certificates.
pub(super) fn check_authorities(field: &str, pem: Option<&str>) -> Outcome<()> {
    let has_certificates = |pem: &str| althing_key_files::certificates(pem.as_bytes()).is_ok_and(|it| !it.is_empty());
    if pem.is_none_or(has_certificates) {
        return Ok(());
    }
    Err(PlanError::field(field, "something else", "certificates in PEM"))
}
