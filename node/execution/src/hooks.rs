//! The points at which a test program can plant faults in the execution of blocks.
//!
//! Hooks are part of a [`Revision`](crate::Revision), which only a program's `main` can choose. The released revisions
//! have none, so no setting, transaction or peer can switch a fault on.

use std::fmt::Debug;

use althing_types::{ChangeSet, RecoveredTransaction};

/// Callbacks that imitate bugs in execution, for the tests of how a node contains them. By default they do nothing.
pub trait Hooks: Debug + Sync {
    /// Runs before a leader or a voter executes a transaction. It may panic.
    ///
    /// # Errors
    ///
    /// The text of an error becomes an internal error of the execution.
    fn before_transaction(&self, _transaction: &RecoveredTransaction) -> Result<(), String> {
        Ok(())
    }

    /// Returns whether a leader leaves this transaction out, as if its nonce were too high.
    fn skips(&self, _transaction: &RecoveredTransaction) -> bool {
        false
    }

    /// Edits the changes of a block that a leader has built. `_offered` includes the transactions that it has left out.
    fn after_building(&self, _offered: &[RecoveredTransaction], _changes: &mut ChangeSet) {}

    /// Edits the changes of a block that a voter has executed.
    fn after_verifying(&self, _transactions: &[RecoveredTransaction], _changes: &mut ChangeSet) {}
}
