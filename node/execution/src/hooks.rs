//! The points at which a test program can plant faults in the execution of blocks.
//!
//! Hooks are part of a [`Revision`](crate::Revision), which only a program's `main` can choose. The released revisions
//! have none, so no setting, transaction or peer can switch a fault on.

use std::fmt::Debug;

use althing_types::{ChangeSet, RecoveredTransaction};

/// Callbacks that imitate bugs in execution, for the tests of how a node contains them.
pub trait Hooks: Debug + Sync {
    /// Runs before a leader or a voter executes a transaction. It may panic.
    ///
    /// # Errors
    ///
    /// The text of an error becomes an internal error of the execution.
    fn before_transaction(&self, transaction: &RecoveredTransaction) -> Result<(), String>;

    /// Returns whether a leader undoes this transaction and leaves it out, as if its nonce were too high.
    fn undoes(&self, transaction: &RecoveredTransaction) -> bool;

    /// Edits the changes of a block that a leader has built. `offered` includes the transactions that it has left out.
    fn after_building(&self, offered: &[RecoveredTransaction], changes: &mut ChangeSet);

    /// Edits the changes of a block that a voter has executed.
    fn after_verifying(&self, transactions: &[RecoveredTransaction], changes: &mut ChangeSet);
}
