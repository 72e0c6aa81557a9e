//! The audit log: one structured line for each administrative call, each credential that is refused, and each token that is
//! created or first used (docs/guides/audit.md). A line names the client's subject, and never contains a token.
//!
//! `access` adds the optional lines about who reads and sends what. `quotas` bounds their number, and `summary` their length.

mod access;
pub(crate) mod quotas;
mod summary;

use std::net::SocketAddr;

use althing_tokens::{AgencyToken, Bearer};
use althing_types::GroupId;
use althing_types::text::with_ellipsis;
use althing_types::tokens::{NAME_BYTES_MAX, Role};
use tracing::field::display;
use tracing::info;

/// The `tracing` target of the lines that the logger must never drop. Either only administrators can cause them, or this crate
/// limits them itself.
pub const COMPLETE: &str = "audit::complete";
/// The `tracing` target of the lines that the logger must rate-limit, because any client can cause them.
pub const LIMITED: &str = "audit::limited";

/// The administrative method that only reads the node's health. The operator calls it every five seconds.
const STATUS_METHOD: &str = "althing_status";
/// The length at which the list of a token's groups is cut off, in characters.
const GROUPS_CHARS_MAX: usize = 500;

/// Logs an administrative call that is about to run. `group` is its first parameter, if that is a group's id.
pub(crate) fn administrative_call(subject: &str, peer: Option<SocketAddr>, method: &str, group: Option<GroupId>) {
    if method != STATUS_METHOD {
        let peer = peer.map(display);
        let group = group.map(display);
        info!(target: COMPLETE, audit = "admin_call", subject, peer, method, group, "an administrator called a method");
    }
}

/// Logs an administrative call from a client that is no administrator.
pub(crate) fn refused_administration(subject: &str, peer: Option<SocketAddr>, method: &str) {
    let peer = peer.map(display);
    info!(target: LIMITED, audit = "admin_refused", subject, peer, method, "an administrative call was refused");
}

/// Logs a call that a valid token or certificate does not permit.
pub(crate) fn refused_access(subject: &str, token_id: Option<&str>, peer: Option<SocketAddr>, why: &str) {
    let peer = peer.map(display);
    info!(target: LIMITED, audit = "access_refused", subject, token_id, peer, why, "a call was refused");
}

/// Logs a token that the administrator `subject` is about to hand out.
pub(crate) fn created_token(subject: &str, peer: Option<SocketAddr>, token: &AgencyToken) {
    let groups = match &token.rights.groups {
        Some(groups) => groups.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
        None => "all".to_owned(),
    };
    let role = match token.rights.role {
        Role::Read => "read",
        Role::Send => "send",
    };
    info!(
        target: COMPLETE,
        audit = "token_created",
        subject,
        peer = peer.map(display),
        token_id = token.id(),
        holder = with_ellipsis(&token.subject, NAME_BYTES_MAX),
        role,
        groups = with_ellipsis(&groups, GROUPS_CHARS_MAX),
        expires = %token.expires,
        "a token was created"
    );
}

/// Logs a valid token that the node has not seen recently.
pub(crate) fn used_token(bearer: &Bearer, peer: SocketAddr) {
    info!(
        target: LIMITED,
        audit = "token_used",
        subject = subject_of(bearer),
        token_id = bearer.id.as_deref(),
        user_name = bearer.user_name.as_deref(),
        %peer,
        expires = %bearer.expires,
        "a token was accepted"
    );
}

/// Returns the name of a token's holder in the audit log. `althing token revoke` accepts it after `subject/`.
pub(crate) fn subject_of(bearer: &Bearer) -> String {
    format!("{} of {}", bearer.subject, bearer.issuer)
}

/// Logs a refused token. `subject` is known only if the token's signature is valid.
pub(crate) fn refused_token(subject: Option<&str>, peer: Option<SocketAddr>, reason: &str) {
    let peer = peer.map(display);
    info!(target: LIMITED, audit = "token_refused", subject, peer, reason, "a token was refused");
}

/// Logs a client certificate that was refused in a TLS handshake. `why` names the certificate, if it could be read.
pub fn refused_certificate(reason: &str, why: &str) {
    info!(target: LIMITED, audit = "certificate_refused", reason, why, "a client certificate was refused");
}
