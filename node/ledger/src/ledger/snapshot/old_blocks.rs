//! Blocks that a ledger stores without having executed them.

use std::ops::RangeInclusive;
use std::sync::Arc;

use althing_types::{Address, B256, Block, CommitCertificate, Receipt, SealerSet};

use crate::ledger::account_index;
use crate::ledger::commit::write_block;
use crate::ledger::topic_salt::TopicSalt;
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

/// The rows of these blocks, without their history. `indexed` are the heights of which the index claims to list all accounts.
pub(super) fn rows(blocks: Vec<OldBlock>, salt: &TopicSalt, indexed: Option<&RangeInclusive<u64>>) -> Batch {
    let mut batch = Batch::default();
    for old in blocks {
        let height = old.block.height();
        batch.put(Column::Certificates, keys::height(height), old.certificate.encode());
        let is_indexed = indexed.is_some_and(|run| run.contains(&height));
        for (key, indexes) in account_index::entries(&old.block, &old.senders, &old.receipts, is_indexed) {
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
        write_block(&mut batch, salt, old.block, &head, old.receipts, old.senders);
    }
    batch
}

impl Ledger {
    /// The height and hash of the newest block that the ledger lacks, because it began with a snapshot or has pruned.
    pub fn missing_block(&self) -> Result<Option<(u64, B256)>, LedgerError> {
        let oldest = self.oldest().receipt;
        if oldest <= 1 {
            return Ok(None);
        }
        let child = self.header(oldest)?;
        Ok(child.map(|child| (oldest - 1, child.header.parent_hash)))
    }

    /// Stores blocks that descend without a gap from [`Ledger::missing_block`]. Others may be committed meanwhile.
    pub fn prepend(&self, blocks: Vec<OldBlock>) -> Result<(), LedgerError> {
        let Some(first) = blocks.last().map(|old| old.block.height()) else {
            return Ok(());
        };
        let batch = rows(blocks, &self.inner.salt, self.inner.indexed_blocks()?.as_ref());
        let written = self.inner.write_oldest(batch, |oldest, _| {
            (oldest.header, oldest.body, oldest.receipt) = (oldest.header.min(first), first, first);
        });
        written.map(drop)
    }
}
