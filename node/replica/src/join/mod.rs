//! Builds a ledger from a source that is not trusted: peers, a backup or a database (spec/ledger.md 10, ADR 0099).
//!
//! ```text
//! changes of sealers ─▶ a certified snapshot ─▶ its chunks, code and last blocks ─▶ later blocks are executed
//! ```
//!
//! No row of a source is copied. The node derives its own rows from parts that it has checked against its checkpoint. Peers deliver the
//! parts in any order while the group runs (module `snapshot`). The other sources implement [`Source`], and are read before the group
//! starts. Both use the checks in `blocks` and `builder`.

pub(crate) mod blocks;
pub(crate) mod builder;
mod joiner;
mod replay;
pub(crate) mod source;

use althing_ledger::LedgerError;
use althing_replication::trust::Unproven;

pub use self::joiner::{Joiner, Progress, Scope};
pub use self::source::{Source, StoredLedger};
use crate::halt_reason::HaltReason;

/// Why no ledger was built. The texts call the source "it", and the caller names it.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The source has false or incomplete data, or another chain.
    #[error(transparent)]
    Refused(#[from] Unproven),
    /// The source cannot be read.
    #[error(transparent)]
    Unreadable(anyhow::Error),
    /// This node's disk or program has failed.
    #[error(transparent)]
    Local(#[from] HaltReason),
    #[error("the group was stopped")]
    Stopped,
}

impl JoinError {
    /// Creates the error for a source whose data are false.
    pub fn refused(why: impl ToString) -> Self {
        Self::Refused(Unproven::False(why.to_string()))
    }
}

impl From<LedgerError> for JoinError {
    fn from(error: LedgerError) -> Self {
        Self::Local(error.into())
    }
}
