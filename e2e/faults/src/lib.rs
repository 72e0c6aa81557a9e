//! Bugs that tests plant in the execution of blocks, to show that a node contains them (ADR 0120).
//!
//! A transaction triggers a [`Bug`] by being sent to its address. The replica's tests, the simulator and the program
//! `althing-node-next` install [`PlantedBugs`] as their hooks. No released program links this package.

use althing_execution::Hooks;
use althing_types::{Account, Address, ChangeSet, RecoveredTransaction, U256};

/// The message of the planted panic. Its line break and escape sequence must reach no log.
pub const PANIC_MESSAGE: &str = "a planted panic\n\u{1b}[2J";
/// The message of the planted error.
pub const ERROR_MESSAGE: &str = "a planted error";
/// An address without an account, which the bugs write to.
const VICTIM: Address = Address::repeat_byte(0xbf);

/// A bug in execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// Executing the transaction panics.
    Panic,
    /// Executing the transaction ends with an internal error.
    Error,
    /// The transaction succeeds, but writes storage without an account, so that the block cannot be sealed.
    SealingError,
    /// The leader includes the transaction, and computes another state than the voters.
    Residue,
    /// The leader leaves the transaction out, but a change remains.
    ResidueOfUndo,
    /// Like [`Self::ResidueOfUndo`], but the change appears only if the leader tries another transaction afterwards.
    LatentResidue,
    /// The transaction creates one wei, for the leader and the voters alike.
    Mint,
}

impl Bug {
    pub const ALL: [Self; 7] = [
        Self::Panic,
        Self::Error,
        Self::SealingError,
        Self::Residue,
        Self::ResidueOfUndo,
        Self::LatentResidue,
        Self::Mint,
    ];

    /// Returns the recipient of the transactions that trigger this bug.
    pub const fn address(self) -> Address {
        Address::repeat_byte(0xb0 + self as u8)
    }

    fn is_triggered_by(self, recovered: &RecoveredTransaction) -> bool {
        recovered.transaction.to() == Some(self.address())
    }

    fn is_among(self, transactions: &[RecoveredTransaction]) -> bool {
        transactions.iter().any(|recovered| self.is_triggered_by(recovered))
    }
}

/// The hooks that plant every [`Bug`].
#[derive(Debug)]
pub struct PlantedBugs {
    /// Whether a panic bypasses the process's panic hook, which would print it.
    pub is_quiet: bool,
}

impl Hooks for PlantedBugs {
    fn before_transaction(&self, transaction: &RecoveredTransaction) -> Result<(), String> {
        if Bug::Panic.is_triggered_by(transaction) {
            if self.is_quiet {
                std::panic::resume_unwind(Box::new(PANIC_MESSAGE));
            }
            panic!("{PANIC_MESSAGE}");
        }
        if Bug::Error.is_triggered_by(transaction) {
            return Err(ERROR_MESSAGE.to_owned());
        }
        Ok(())
    }

    fn skips(&self, transaction: &RecoveredTransaction) -> bool {
        Bug::ResidueOfUndo.is_triggered_by(transaction) || Bug::LatentResidue.is_triggered_by(transaction)
    }

    fn after_building(&self, offered: &[RecoveredTransaction], changes: &mut ChangeSet) {
        self.after_verifying(offered, changes);
        let followed = &offered[..offered.len().saturating_sub(1)];
        if Bug::Residue.is_among(offered)
            || Bug::ResidueOfUndo.is_among(offered)
            || Bug::LatentResidue.is_among(followed)
        {
            let residue = Account {
                nonce: 1,
                balance: U256::ZERO,
                code_hash: althing_types::state::EMPTY_CODE_HASH,
            };
            changes.accounts.insert(Bug::Residue.address(), Some(residue));
        }
    }

    fn after_verifying(&self, transactions: &[RecoveredTransaction], changes: &mut ChangeSet) {
        if Bug::Mint.is_among(transactions) {
            let minted = Account {
                nonce: 0,
                balance: U256::from(1),
                code_hash: althing_types::state::EMPTY_CODE_HASH,
            };
            changes.accounts.insert(Bug::Mint.address(), Some(minted));
        }
        if Bug::SealingError.is_among(transactions) {
            changes.storage.insert((VICTIM, U256::ZERO), U256::from(1));
        }
    }
}
