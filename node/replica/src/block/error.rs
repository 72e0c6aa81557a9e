//! The errors of building and verifying a block, and the rule for which of them halt the group (ADR 0120).
//!
//! Only a cause that no transaction can influence is *fatal*. Anything else that goes wrong in execution, even a panic,
//! is a *fault* of the block, and halts the group only if that block is certified.

use std::any::Any;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};

use althing_execution::{ExecutionError, GovernanceStateError};
use althing_ledger::LedgerError;
use althing_types::text::{printable, with_ellipsis};
use althing_types::{HaltCause, StateError};

use crate::halt_reason::HaltReason;

/// The greatest length of a fault's message, in characters.
const MESSAGE_CHARS_MAX: usize = 300;

/// A block could not be built or verified.
#[derive(Debug, thiserror::Error)]
pub enum AssembleError {
    /// The block breaks a rule, or differs from the result of executing its transactions on its parent.
    #[error("{0}")]
    Invalid(String),
    #[error("the execution was cancelled")]
    Cancelled,
    /// The block has no result, which a bug or damaged data causes.
    #[error("{0}")]
    Fault(Fault),
    /// The group must halt on this node, for example because its disk fails.
    #[error("{0}")]
    Fatal(HaltReason),
}

/// Something that went wrong in the execution of a block, and that a transaction may have caused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {message}", kind.description())]
pub struct Fault {
    pub kind: FaultKind,
    /// One line of bounded length. A transaction may have chosen parts of it.
    pub message: String,
}

/// The way in which the execution of a block went wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// The code panicked.
    Panic,
    /// Execution or sealing ended with an error that no block should be able to cause.
    Error,
    /// The ledger has no code or table row under a hash that execution asked for.
    Data,
    /// The leader's result differs from the result that a voter computes.
    Mismatch,
}

impl FaultKind {
    /// Returns the stable identifier of this kind, as it appears in logs and metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Panic => "panic",
            Self::Error => "error",
            Self::Data => "data",
            Self::Mismatch => "mismatch",
        }
    }

    const fn description(self) -> &'static str {
        match self {
            Self::Panic => "execution panicked",
            Self::Error => "execution failed",
            Self::Data => "execution needed data that the ledger lacks",
            Self::Mismatch => "voters would compute another block than the leader",
        }
    }
}

impl Fault {
    pub(crate) fn new(kind: FaultKind, message: impl Display) -> Self {
        let message = printable(&with_ellipsis(&message.to_string(), MESSAGE_CHARS_MAX));
        Self { kind, message }
    }
}

impl AssembleError {
    pub(crate) fn fault(kind: FaultKind, message: impl Display) -> Self {
        Self::Fault(Fault::new(kind, message))
    }

    /// Returns the cause with which the group halts if the block cannot be refused.
    pub(crate) const fn halt_cause(&self) -> HaltCause {
        match self {
            Self::Fatal(reason) => reason.cause,
            Self::Invalid(_) | Self::Cancelled => HaltCause::Divergence,
            Self::Fault(fault) => match fault.kind {
                FaultKind::Panic | FaultKind::Error | FaultKind::Mismatch => HaltCause::Internal,
                FaultKind::Data => HaltCause::Storage,
            },
        }
    }

    /// Converts the failure of a block that this node cannot refuse into a reason to halt. That is a certified block,
    /// which a quorum has accepted, or an empty one, which no transaction has influenced (spec/ledger.md 3).
    pub(crate) fn into_halt_reason(self) -> HaltReason {
        HaltReason::new(self.halt_cause(), self)
    }

    /// Classifies an error of the ledger. `message` describes it with its context.
    fn of_ledger(error: &LedgerError, message: impl Display) -> Self {
        match error {
            LedgerError::Storage { source, .. } => Self::Fatal(HaltReason::of_storage(source, message)),
            LedgerError::Halted(_) | LedgerError::Corrupt { .. } => Self::Fatal(HaltReason::storage(message)),
            LedgerError::MissingCode(_) => Self::fault(FaultKind::Data, message),
            _ => Self::fault(FaultKind::Error, message),
        }
    }
}

impl From<LedgerError> for AssembleError {
    fn from(error: LedgerError) -> Self {
        Self::of_ledger(&error, &error)
    }
}

impl From<StateError> for AssembleError {
    fn from(error: StateError) -> Self {
        match error.failure::<LedgerError>() {
            Some(failure) => Self::of_ledger(failure, &error),
            None => Self::fault(FaultKind::Error, error),
        }
    }
}

impl From<GovernanceStateError> for AssembleError {
    fn from(error: GovernanceStateError) -> Self {
        match error {
            GovernanceStateError::Read(error) => error.into(),
            // The parent's state was decoded before, so execution has written this value.
            GovernanceStateError::Malformed(error) => Self::fault(FaultKind::Error, error),
        }
    }
}

impl From<ExecutionError> for AssembleError {
    fn from(error: ExecutionError) -> Self {
        match error {
            ExecutionError::Cancelled => Self::Cancelled,
            ExecutionError::State(error) => error.into(),
            ExecutionError::Internal(why) => Self::fault(FaultKind::Error, why),
            ExecutionError::InvalidTransaction { .. }
            | ExecutionError::OverLimit { .. }
            | ExecutionError::CoinsCreated { .. } => Self::Invalid(error.to_string()),
        }
    }
}

/// Runs `work`, and converts a panic into a fault. Rayon passes the panics of its threads on to the caller.
///
/// The work must change nothing that outlives it. Execution qualifies: it only reads the parent's state, its locks are
/// released by unwinding, and the pool is updated only afterwards.
pub(crate) fn catch_panic<T>(work: impl FnOnce() -> Result<T, AssembleError>) -> Result<T, AssembleError> {
    let outcome = catch_unwind(AssertUnwindSafe(work));
    outcome.unwrap_or_else(|panic| Err(AssembleError::fault(FaultKind::Panic, panic_message(&*panic))))
}

fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    let literal = panic.downcast_ref::<&str>().copied();
    formatted.or(literal).unwrap_or("it has no message")
}

#[cfg(test)]
mod tests {
    use althing_ledger::storage::StorageError;
    use althing_types::Address;

    use super::*;

    #[test]
    fn only_a_failing_or_damaged_ledger_is_fatal() {
        let read = |error: LedgerError| AssembleError::from(ExecutionError::State(error.into()));
        let engine = read(LedgerError::Storage {
            action: "read",
            source: StorageError::Engine("IO error: Too many open files".to_owned()),
        });
        assert!(matches!(engine, AssembleError::Fatal(_)));
        assert_eq!(engine.halt_cause(), HaltCause::TooManyOpenFiles);

        let damaged = read(LedgerError::Corrupt {
            what: "slot".to_owned(),
            why: "it is too long".to_owned(),
        });
        assert!(matches!(damaged, AssembleError::Fatal(_)));

        let missing = read(LedgerError::MissingCode(althing_types::B256::ZERO));
        let unsealed = AssembleError::from(LedgerError::StorageWithoutAccount(Address::ZERO));
        // A transaction may choose the text, so it must not select the cause.
        let internal = AssembleError::from(ExecutionError::Internal("No space left".to_owned()));
        for (error, cause) in [
            (missing, HaltCause::Storage),
            (unsealed, HaltCause::Internal),
            (internal, HaltCause::Internal),
        ] {
            assert!(matches!(error, AssembleError::Fault(_)), "{error}");
            assert_eq!(error.into_halt_reason().cause, cause);
        }
    }

    #[test]
    fn panic_of_another_thread_becomes_one_short_line() {
        let failing = || -> Result<(), AssembleError> {
            rayon::join(|| (), || panic!("first\n\u{1b}{}", "x".repeat(100_000)));
            Ok(())
        };
        let text = catch_panic(failing).unwrap_err().to_string();
        assert!(text.starts_with("execution panicked: first  xxx"), "{text}");
        assert!(text.len() < 2 * MESSAGE_CHARS_MAX);
    }
}
