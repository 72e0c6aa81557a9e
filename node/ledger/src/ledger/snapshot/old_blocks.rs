//! Blocks that a ledger stores without having executed them.

use std::sync::Arc;

use althing_types::{Address, B256, Block, CommitCertificate, Receipt, SealerSet};

use crate::ledger::account_index;
use crate::ledger::commit::write_block;
use crate::storage::{Batch, Column};
use crate::{Head, Ledger, LedgerError, keys};

/// A block with its results.
#[derive(Clone, Debug)]
pub struct OldBlock {
    pub hash: B256,
    pub block: Arc<Block>,
    pub certificate: CommitCertificate,
    /// One for each transaction.
    pub receipts: Vec<Receipt>,
    /// One for each transaction.
    pub senders: Vec<Address>,
}

/// The rows of these blocks, without their history.
pub(super) fn rows(blocks: Vec<OldBlock>) -> Batch {
    let mut batch = Batch::default();
    for old in blocks {
        let height = old.block.height();
        batch.put(Column::Certificates, keys::height(height), old.certificate.encode());
        for (key, indexes) in account_index::entries(&old.block, &old.senders, &old.receipts, false) {
            batch.put(Column::Meta, key, indexes);
        }
        // Only its height and hash are read.
        let head = Head {
            height,
            hash: old.hash,
            header: old.block.header.clone(),
            section: old.block.section.clone(),
            transactions_total: 0,
            failed_total: 0,
            next_sealers: SealerSet::new(Vec::new()),
        };
        write_block(&mut batch, old.block, &head, old.receipts, old.senders);
    }
    batch
}

impl Ledger {
    /// The height and hash of the newest block that a ledger from a snapshot still lacks. None once it has pruned: it would drop that again.
    pub fn missing_block(&self) -> Result<Option<(u64, B256)>, LedgerError> {
        let oldest = self.oldest();
        if oldest.header <= 1 || oldest.receipt > oldest.header {
            return Ok(None);
        }
        let child = self.header(oldest.header)?;
        Ok(child.map(|child| (oldest.header - 1, child.header.parent_hash)))
    }

    /// Stores blocks that descend without a gap from [`Ledger::missing_block`]. Others may be committed meanwhile.
    pub fn prepend(&self, blocks: Vec<OldBlock>) -> Result<(), LedgerError> {
        let Some(first) = blocks.last().map(|old| old.block.height()) else {
            return Ok(());
        };
        let written = self.inner.write_oldest(rows(blocks), |oldest, _| {
            (oldest.header, oldest.body, oldest.receipt) = (first, first, first);
        });
        written.map(drop)
    }
}
