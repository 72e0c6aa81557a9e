//! The audit log: one structured line for each administrative call, and for each credential that is refused
//! (docs/guides/tokens.md). A line names the client's subject, and never contains a token.

use std::net::SocketAddr;

use althing_types::GroupId;
use tracing::field::display;
use tracing::info;

/// The `tracing` target of the lines about administrative calls. Only administrators can cause them, so none may be dropped.
pub const CALLS: &str = "audit::calls";
/// The `tracing` target of the lines about refusals. Anybody can cause them, so they must be rate-limited.
pub const REFUSALS: &str = "audit::refusals";

/// The administrative method that only reads the node's health. The operator calls it every five seconds.
const STATUS_METHOD: &str = "althing_status";

/// Logs an administrative call that is about to run. `group` is its first parameter, if that is a group's id.
pub(crate) fn administrative_call(subject: &str, peer: Option<SocketAddr>, method: &str, group: Option<GroupId>) {
    if method != STATUS_METHOD {
        let peer = peer.map(display);
        let group = group.map(display);
        info!(target: CALLS, audit = "admin_call", subject, peer, method, group, "an administrator called a method");
    }
}

/// Logs an administrative call from a client that is no administrator.
pub(crate) fn refused_administration(subject: &str, peer: Option<SocketAddr>, method: &str) {
    let peer = peer.map(display);
    info!(target: REFUSALS, audit = "admin_refused", subject, peer, method, "an administrative call was refused");
}

/// Logs a call that a valid token or certificate does not permit.
pub(crate) fn refused_access(subject: &str, peer: Option<SocketAddr>, why: &str) {
    let peer = peer.map(display);
    info!(target: REFUSALS, audit = "access_refused", subject, peer, why, "a call was refused");
}

/// Logs a refused token. `subject` is known only if the token's signature is valid.
pub(crate) fn refused_token(subject: Option<&str>, peer: Option<SocketAddr>, reason: &str) {
    let peer = peer.map(display);
    info!(target: REFUSALS, audit = "token_refused", subject, peer, reason, "a token was refused");
}

/// Logs a client certificate that was refused in a TLS handshake. `why` names the certificate, if it could be read.
pub fn refused_certificate(reason: &str, why: &str) {
    info!(target: REFUSALS, audit = "certificate_refused", reason, why, "a client certificate was refused");
}
