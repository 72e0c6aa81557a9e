//! Tracks the randomids of recent blocks, to prevent replays (ADR 0025). A *randomid* is the random number that
//! replaces the account nonce in a FISCO transaction.
//!
//! The set is loaded when the group is opened and updated after every block, whether decided or imported. Block
//! building, verification, sync and the pool share it.

use crate::halt_reason::HaltReason;
use std::sync::Arc;

use althing_execution::{InvalidReason, RandomId, RandomIds, block_limits, check_block_limit};
use althing_ledger::{Ledger, LedgerError};
use althing_types::{Address, Block, FiscoTransaction, HashFn, RecoveredTransaction};
use parking_lot::{RwLock, RwLockReadGuard};

/// The randomids (FISCO's replacement for nonces) that recent blocks have used. Clones share the same set.
#[derive(Clone, Debug)]
pub struct UsedIds {
    hash: HashFn,
    ids: Arc<RwLock<RandomIds>>,
}

impl UsedIds {
    /// Loads the randomids (FISCO's random nonces) of the ledger's newest blocks.
    pub(crate) fn of(ledger: &Ledger) -> Result<Self, LedgerError> {
        let heights = RandomIds::remembered(ledger.genesis().first_sealed(), ledger.head().height);
        let hash = ledger.suite().hash_fn();
        let mut ids = RandomIds::after(heights.start() - 1);
        for height in heights {
            let block = ledger.random_ids(height)?;
            ids.follow(block.iter().map(|(sender, number)| RandomId::new(sender, number, hash)));
        }
        Ok(Self {
            hash,
            ids: Arc::new(RwLock::new(ids)),
        })
    }

    /// Locks and returns the randomids (FISCO's random nonces) against which the block after height `parent` is checked
    /// for replays. Fails if the set is not at height `parent`.
    ///
    /// In the node that is a bug, because the calling thread also keeps the set up to date. Any other caller must expect
    /// the error: the set follows a block before it is written, so it can be one block ahead of the ledger.
    pub(crate) fn after(&self, parent: u64) -> Result<RwLockReadGuard<'_, RandomIds>, HaltReason> {
        let ids = self.ids.read();
        match ids.head() {
            head if head == parent => Ok(ids),
            head => Err(HaltReason::internal(format!(
                "the randomids are those after block {head}, block {} is asked for",
                parent.saturating_add(1)
            ))),
        }
    }

    /// Returns the randomids (random nonces) of the FISCO transactions in `block`. Pass them to [`Self::follow`] once
    /// the block is decided.
    pub(crate) fn of_block(&self, block: &Block, senders: &[Address]) -> Vec<RandomId> {
        let rows = block.transactions.iter().zip(senders);
        rows.filter_map(|(transaction, sender)| {
            let number = &transaction.fisco()?.request.random_id;
            Some(RandomId::new(sender, number, self.hash))
        })
        .collect()
    }

    /// Adds the randomids (FISCO's random nonces) of a newly decided block.
    pub(crate) fn follow(&self, block: Vec<RandomId>) {
        self.ids.write().follow(block);
    }

    /// Forgets all used randomids (FISCO's random nonces), so that tests can simulate a faulty leader that replays
    /// transactions.
    #[cfg(test)]
    pub(crate) fn forget(&self) {
        let mut ids = self.ids.write();
        *ids = RandomIds::after(ids.head());
    }

    /// Checks the block limit (the last block that may include it) of a FISCO transaction that must wait for at least
    /// `before` blocks.
    ///
    /// # Errors
    ///
    /// Fails if the limit is too far ahead, or if the transaction would expire before it can be included.
    pub fn check_limit(&self, transaction: &FiscoTransaction, before: u64) -> Result<(), InvalidReason> {
        let next = self.ids.read().head().saturating_add(1);
        check_block_limit(transaction, next)?;
        let found = transaction.request.block_limit;
        let first = next.saturating_add(before);
        if found < first {
            Err(InvalidReason::BlockLimit {
                found,
                first,
                last: *block_limits(next).end(),
            })
        } else {
            Ok(())
        }
    }

    /// Checks that a FISCO transaction is not a replay. Ethereum transactions always pass.
    ///
    /// # Errors
    ///
    /// Fails if the sender has used the transaction's randomid (FISCO's random nonce) in a recent block.
    pub fn check_id(&self, recovered: &RecoveredTransaction) -> Result<(), InvalidReason> {
        let Some(fisco) = recovered.transaction.fisco() else {
            return Ok(());
        };
        let number = fisco.request.random_id;
        let id = RandomId::new(&recovered.sender, &number, self.hash);
        if self.ids.read().contains(&id) {
            Err(InvalidReason::RandomIdUsed(number))
        } else {
            Ok(())
        }
    }
}
