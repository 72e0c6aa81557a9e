//! The randomids of recent blocks (ADR 0025). They are loaded when the group is opened and updated after every block, decided or imported.
//! Block building, verification, sync and the pool share one set.

use crate::halt_reason::HaltReason;
use std::sync::Arc;

use althing_execution::{InvalidReason, RandomId, RandomIds, block_limits, check_block_limit};
use althing_ledger::{Ledger, LedgerError};
use althing_types::{Address, Block, FiscoTransaction, HashFn, RecoveredTransaction};
use parking_lot::{RwLock, RwLockReadGuard};

/// The randomids in use. Clones share them.
#[derive(Clone, Debug)]
pub struct UsedIds {
    hash: HashFn,
    ids: Arc<RwLock<RandomIds>>,
}

impl UsedIds {
    /// Loads the randomids of the ledger's newest blocks.
    pub(crate) fn of(ledger: &Ledger) -> Result<Self, LedgerError> {
        let heights = RandomIds::remembered(ledger.head().height);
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

    /// The set for the block after `parent`. The calling thread also updates the set, so a different height is an internal error.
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

    /// The randomids that a block uses. Pass them to [`Self::follow`] once the block is written.
    pub(crate) fn of_block(&self, block: &Block, senders: &[Address]) -> Vec<RandomId> {
        let rows = block.transactions.iter().zip(senders);
        rows.filter_map(|(transaction, sender)| {
            let number = &transaction.fisco()?.request.random_id;
            Some(RandomId::new(sender, number, self.hash))
        })
        .collect()
    }

    /// Adds the randomids of a newly written block.
    pub(crate) fn follow(&self, block: Vec<RandomId>) {
        self.ids.write().follow(block);
    }

    /// Empties the set, to simulate a faulty leader.
    #[cfg(test)]
    pub(crate) fn forget(&self) {
        let mut ids = self.ids.write();
        *ids = RandomIds::after(ids.head());
    }

    /// Checks the block limit of a transaction that has to wait for at least `before` blocks.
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

    /// Fails if the sender has already used the randomid.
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
