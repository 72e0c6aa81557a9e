//! The error that halts a group or prevents it from starting, and the classification of storage errors by cause.

use std::fmt::Display;

use althing_execution::Unsupported;
use althing_ledger::LedgerError;
use althing_ledger::OpenError;
use althing_ledger::storage::StorageError;
use althing_ledger::vote_log::VoteLogError;
use althing_types::HaltCause;

/// Maps the C library's error messages to halt causes. Messages are matched because RocksDB passes them on without the
/// error numbers.
const SYSTEM_ERRORS: [(&str, HaltCause); 6] = [
    ("No space left", HaltCause::DiskFull),
    ("Disk quota exceeded", HaltCause::DiskFull),
    ("Too many open files", HaltCause::TooManyOpenFiles),
    ("Read-only file system", HaltCause::DiskReadOnly),
    ("Permission denied", HaltCause::DiskReadOnly),
    ("Operation not permitted", HaltCause::DiskReadOnly),
];

/// The reason why a group halted or failed to start: a machine-readable cause and a one-line message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct HaltReason {
    pub cause: HaltCause,
    pub message: String,
}

impl HaltReason {
    pub(crate) fn new(cause: HaltCause, message: impl Display) -> Self {
        let message = message.to_string();
        Self { cause, message }
    }

    /// Creates a halt reason from `error`. If its text contains a known local system error, such as a full disk, that
    /// determines the cause. Otherwise the cause is `fallback`.
    pub fn system_or(fallback: HaltCause, error: impl Display) -> Self {
        let message = error.to_string();
        let system = SYSTEM_ERRORS.iter().find(|(text, _)| message.contains(text));
        // A system error from an external database or from the source of the data key is not about the ledger's disk.
        let is_remote = matches!(
            fallback,
            HaltCause::StoreUnavailable | HaltCause::StoreRefused | HaltCause::KeyUnavailable
        );
        let cause = match system {
            Some((_, cause)) if !is_remote => *cause,
            _ => fallback,
        };
        Self { cause, message }
    }

    /// Creates a halt reason whose cause is derived from the storage error `source`, and whose message is `error`.
    pub fn of_storage(source: &StorageError, error: impl Display) -> Self {
        Self::system_or(cause_of(source), error)
    }

    pub(crate) fn storage(error: impl Display) -> Self {
        Self::system_or(HaltCause::Storage, error)
    }

    pub(crate) fn internal(error: impl Display) -> Self {
        Self::new(HaltCause::Internal, error)
    }

    /// Prefixes the message with the action that failed.
    pub(crate) fn context(self, action: &str) -> Self {
        Self::new(self.cause, format!("{action}: {self}"))
    }
}

pub(crate) const fn cause_of(error: &StorageError) -> HaltCause {
    match error {
        StorageError::Full(_) => HaltCause::DiskFull,
        StorageError::ReadOnly(_) => HaltCause::DiskReadOnly,
        StorageError::Locked(_) => HaltCause::Locked,
        StorageError::Unavailable(_) => HaltCause::StoreUnavailable,
        StorageError::Refused(_) => HaltCause::StoreRefused,
        StorageError::Fenced(_) => HaltCause::Fenced,
        StorageError::Key(_) => HaltCause::Configuration,
        StorageError::Corrupt(_) | StorageError::Engine(_) => HaltCause::Storage,
    }
}

impl From<OpenError> for HaltReason {
    fn from(error: OpenError) -> Self {
        match &error {
            OpenError::Storage { source, .. }
            | OpenError::Damaged {
                source: LedgerError::Storage { source, .. },
                ..
            } => Self::of_storage(source, &error),
            OpenError::Format { .. } => Self::new(HaltCause::Format, error),
            _ => Self::storage(error),
        }
    }
}

impl From<VoteLogError> for HaltReason {
    fn from(error: VoteLogError) -> Self {
        match &error {
            VoteLogError::Store(source) => Self::of_storage(source, &error),
            _ => Self::storage(error),
        }
    }
}

impl From<Unsupported> for HaltReason {
    fn from(error: Unsupported) -> Self {
        match error {
            Unsupported::ProtocolVersion(_) => Self::new(HaltCause::ProtocolVersion, error),
            Unsupported::Extension(_) => Self::new(HaltCause::Extension, error),
        }
    }
}

impl From<LedgerError> for HaltReason {
    fn from(error: LedgerError) -> Self {
        match &error {
            LedgerError::Storage { source, .. } => Self::of_storage(source, &error),
            _ => Self::storage(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn cause_follows_the_engine_when_its_wording_is_unknown() {
        let source = StorageError::Full("table is full".to_owned());
        assert_eq!(
            HaltReason::from(LedgerError::Storage {
                action: "write",
                source
            })
            .cause,
            HaltCause::DiskFull
        );
    }

    #[test]
    fn cause_follows_the_error_number_when_a_write_fails() {
        for (number, cause) in [
            (Errno::NOSPC, HaltCause::DiskFull),
            (Errno::DQUOT, HaltCause::DiskFull),
            (Errno::MFILE, HaltCause::TooManyOpenFiles),
            (Errno::NFILE, HaltCause::TooManyOpenFiles),
            (Errno::ROFS, HaltCause::DiskReadOnly),
            (Errno::ACCESS, HaltCause::DiskReadOnly),
            (Errno::PERM, HaltCause::DiskReadOnly),
            (Errno::IO, HaltCause::Storage),
        ] {
            let reason = HaltReason::storage(std::io::Error::from(number)).context("write block 7");
            assert_eq!(reason.cause, cause, "{reason}");
        }
    }
}
