//! Classifies MongoDB's errors as temporary (`Unavailable`) or as needing an administrator (`Refused`).

use althing_ledger::storage::StoreError;
use mongodb::bson::RawDocument;
use mongodb::error::{Error, ErrorKind, TRANSIENT_TRANSACTION_ERROR};

use crate::rules;

pub(super) const UNAUTHORIZED: i32 = 13;
const AUTHENTICATION_FAILED: i32 = 18;
pub(super) const NAMESPACE_EXISTS: i32 = 48;
pub(super) const WRITE_CONFLICT: i32 = 112;
const TOO_LARGE_FOR_CACHE: i32 = 388;
pub(super) const DUPLICATE_KEY: i32 = 11_000;
const OUT_OF_DISK_SPACE: i32 = 14_031;

/// A MongoDB failure before its conversion to `StoreError`, so that callers can still inspect the error code.
pub(super) enum Failure {
    Driver(Error),
    /// The code and message of a write error inside an otherwise successful response.
    Write(i32, String),
    /// A document lacks a field, or has one of another type.
    Malformed,
    Explained(StoreError),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Driver(error)
    }
}

impl From<mongodb::bson::error::Error> for Failure {
    fn from(_: mongodb::bson::error::Error) -> Self {
        Self::Malformed
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        Self::Explained(error)
    }
}

impl Failure {
    pub(super) fn code(&self) -> Option<i32> {
        match self {
            Self::Driver(error) => match &*error.kind {
                ErrorKind::Command(answer) => Some(answer.code),
                _ => None,
            },
            Self::Write(code, _) => Some(*code),
            Self::Malformed | Self::Explained(_) => None,
        }
    }

    /// Returns whether the server aborted the transaction and asks for a retry, as it does while it moves data between
    /// shards.
    pub(super) fn is_transient(&self) -> bool {
        self.code().is_some()
            && matches!(self, Self::Driver(error) if error.contains_label(TRANSIENT_TRANSACTION_ERROR))
    }

    pub(super) fn explain(self, address: &str) -> StoreError {
        match self {
            Self::Driver(error) => of_driver(address, &error),
            Self::Write(code, message) => of_server(address, code, &message),
            Self::Malformed => StoreError::Refused(format!(
                "the database at {address} has a malformed document; restore it from a backup"
            )),
            Self::Explained(error) => error,
        }
    }
}

fn of_driver(address: &str, error: &Error) -> StoreError {
    match &*error.kind {
        ErrorKind::Command(answer) => of_server(address, answer.code, &answer.message),
        // A connection that breaks during the login has this kind too.
        ErrorKind::Authentication { message, .. } if !message.contains("I/O") => rules::wrong_password(address),
        // The message describes every member, with its last error.
        ErrorKind::ServerSelection { message, .. } => {
            let last = message
                .rsplit_once("Kind: ")
                .and_then(|(_, it)| it.split(", labels").next());
            match last {
                Some(why) if why.contains("certificate") || why.contains("Certificate") => {
                    rules::tls_failed(address, why)
                }
                Some(why) => rules::unreachable(address, format!("no primary answers ({why})")),
                None => rules::unreachable(address, "no primary answers"),
            }
        }
        ErrorKind::IncompatibleServer { message, .. } => StoreError::Refused(format!(
            "the database at {address} is too old: {message}; use MongoDB 8"
        )),
        other => rules::unreachable(address, other),
    }
}

fn of_server(address: &str, code: i32, message: &str) -> StoreError {
    let refused = |fault, remedy| StoreError::Refused(format!("the database at {address} {fault}; {remedy}"));
    match code {
        AUTHENTICATION_FAILED => rules::wrong_password(address),
        // The server's message is omitted, because it repeats the whole command.
        UNAUTHORIZED => refused(
            "denies the node's user an operation",
            "give it the role readWrite on the database and, in a sharded cluster, clusterManager",
        ),
        TOO_LARGE_FOR_CACHE => refused("has too little cache for a block", "raise wiredTigerCacheSizeGB"),
        OUT_OF_DISK_SPACE => rules::full(address),
        _ => rules::unreachable(address, message),
    }
}

/// Fails if a response contains a write error or a write concern error. The driver does not check this for raw
/// commands.
pub(super) fn without_write_errors(answer: &RawDocument) -> Result<(), Failure> {
    let error = match (answer.get("writeErrors")?, answer.get("writeConcernError")?) {
        (Some(errors), _) => errors.as_array().ok_or(Failure::Malformed)?.get_document(0)?,
        (None, Some(error)) => error.as_document().ok_or(Failure::Malformed)?,
        (None, None) => return Ok(()),
    };
    Err(Failure::Write(
        error.get_i32("code")?,
        error.get_str("errmsg")?.to_owned(),
    ))
}

/// Tolerates one expected error: converts a failure with this MongoDB error code into `Ok(None)`.
pub(super) fn allow<T>(result: Result<T, Failure>, code: i32) -> Result<Option<T>, Failure> {
    match result {
        Err(failure) if failure.code() == Some(code) => Ok(None),
        other => other.map(Some),
    }
}
