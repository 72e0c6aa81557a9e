//! Builds a ledger from an untrusted source: peers, a backup or an external database (spec/ledger.md 10, ADR 0099).
//!
//! The node first verifies the history of sealer changes, which tells it who may certify a snapshot. It then loads a
//! certified snapshot and executes the blocks after it.
//!
//! ```text
//! changes of sealers ─▶ a certified snapshot ─▶ its chunks, code and last blocks ─▶ later blocks are executed
//! ```
//!
//! No database row of a source is copied. The node derives its own rows from parts that it has checked against its
//! trusted checkpoint. Peers deliver the parts in any order while the group runs (module `snapshot`). The other sources
//! implement [`Source`], and are read before the group starts. Both paths use the checks in `blocks` and `builder`.

pub(crate) mod blocks;
pub(crate) mod builder;
mod joiner;
mod replay;
pub(crate) mod source;
#[cfg(test)]
mod tests;

use althing_ledger::LedgerError;
use althing_replication::trust::Unproven;

pub use self::joiner::{Joiner, Progress, Scope};
pub use self::source::{Source, StoredLedger};
use crate::halt_reason::HaltReason;

/// The reason why a ledger could not be built from a source. The messages refer to the source as "it", so the caller
/// should name the source first.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The source's data are invalid or incomplete, or belong to another chain.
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
    /// Creates the error for a source whose data fail verification.
    pub fn refused(why: impl ToString) -> Self {
        Self::Refused(Unproven::False(why.to_string()))
    }
}

impl From<LedgerError> for JoinError {
    fn from(error: LedgerError) -> Self {
        Self::Local(error.into())
    }
}
