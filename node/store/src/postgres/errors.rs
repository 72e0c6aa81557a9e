//! Classifies PostgreSQL's errors as temporary (`Unavailable`) or as needing an administrator (`Refused`).

use std::error::Error as _;
use std::io;

use althing_ledger::storage::StoreError;
use tokio_postgres::Error;
use tokio_postgres::error::SqlState;

use crate::rules;

/// Returns the message of the error's source, if it has one, because the driver's own message names only the kind of
/// error.
pub(super) fn cause(error: &Error) -> String {
    error.source().map_or_else(|| error.to_string(), ToString::to_string)
}

pub(super) fn explain(address: &str, error: &Error) -> StoreError {
    if let Some(answer) = error.as_db_error() {
        return of_server(address, answer.code(), answer.message());
    }
    let kind = error.to_string();
    let cause = cause(error);
    // rustls reports a bad certificate as invalid data. Other I/O errors come from the network, even during a
    // handshake.
    let io = error.source().and_then(|it| it.downcast_ref::<io::Error>());
    if error.is_closed() || io.is_some_and(|it| it.kind() != io::ErrorKind::InvalidData) {
        rules::unreachable(address, cause)
    } else if kind.contains("TLS") {
        rules::tls_failed(address, cause)
    } else if kind.contains("authentication") || kind.contains("configuration") {
        StoreError::Refused(format!(
            "the node cannot log in to the database at {address}: {cause}; correct the connection's uri"
        ))
    } else {
        rules::unreachable(address, cause)
    }
}

/// Converts a server error according to its SQLSTATE code (see the appendix "Error Codes" of the PostgreSQL manual).
fn of_server(address: &str, code: &SqlState, message: &str) -> StoreError {
    let refused = |remedy| StoreError::Refused(format!("the database at {address} says: {message}; {remedy}"));
    match code.code() {
        "53100" => rules::full(address),
        "28P01" => rules::wrong_password(address),
        "28000" => refused("check the user in the connection's uri, and the server's pg_hba.conf"),
        "3D000" => refused("create the database, or correct the connection's uri"),
        "42501" => refused("make the node's user the owner of the database"),
        "42P01" | "42703" | "3F000" | "XX001" | "XX002" => refused("it is damaged, so restore it from a backup"),
        code if code.starts_with("42") || code.starts_with("0A") => refused("use PostgreSQL 15 or later"),
        _ => rules::unreachable(address, message),
    }
}
