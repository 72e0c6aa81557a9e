//! Stores historical blocks without executing them: those that accompany a snapshot, and older ones that are backfilled
//! later.

use std::ops::RangeInclusive;
use std::sync::Arc;

use alloy_consensus::Typed2718;
use althing_crypto::Suite;
use althing_types::{Address, B256, Block, CommitCertificate, Receipt, SealerSet};
use althing_types::{ProofTree, Transaction};

use crate::ledger::account_index;
use crate::ledger::commit::write_block;
use crate::ledger::topic_salt::TopicSalt;
use crate::storage::{Batch, Column};
use crate::{Head, Ledger, LedgerError, keys};

/// A historical block with its certificate and receipts, which is stored without being executed.
#[derive(Clone, Debug)]
pub struct OldBlock {
    pub hash: B256,
    pub block: Arc<Block>,
    pub certificate: CommitCertificate,
    /// The receipts, in transaction order.
    pub receipts: Vec<Receipt>,
    /// The senders, in transaction order.
    pub senders: Vec<Address>,
}

/// Returns whether these are the receipts that a block's header and consensus metadata (`Section`) commit to.
pub fn has_receipts(suite: &dyn Suite, block: &Block, receipts: &[Receipt]) -> bool {
    let transactions = || block.transactions.iter().map(|it| &**it);
    // The roots treat an unknown type as 0, and a malformed or zero address as absent, so these fields need their own
    // check.
    let is_canonical = |(transaction, receipt): (&Transaction, &Receipt)| {
        receipt.transaction_type == transaction.ethereum().map_or(0, Typed2718::ty)
            && receipt
                .contract_address()
                .map_or(receipt.contract.is_empty(), |it| !it.is_zero())
    };
    if receipts.len() != block.transactions.len() || !transactions().zip(receipts).all(is_canonical) {
        return false;
    }
    // Only FISCO's root covers the status number, the output and the created contract.
    let proofs = || ProofTree::of_receipts(transactions(), receipts, block.header.state_root, suite.hash_fn()).root();
    let encoded: Vec<_> = receipts.iter().map(Receipt::consensus_bytes).collect();
    suite.ordered_root(&encoded) == block.header.receipts_root
        && block
            .section
            .proof_roots
            .as_ref()
            .is_none_or(|roots| roots.receipts == proofs())
}

/// Returns a batch that stores `blocks` with their receipts and indexes, but no state history. `indexed` is the range
/// of heights that the account index must cover completely.
pub(super) fn rows(blocks: Vec<OldBlock>, salt: &TopicSalt, indexed: Option<&RangeInclusive<u64>>) -> Batch {
    let mut batch = Batch::default();
    for old in blocks {
        let height = old.block.height();
        batch.put(Column::Certificates, keys::height(height), old.certificate.encode());
        let is_indexed = indexed.is_some_and(|run| run.contains(&height));
        for (key, indexes) in account_index::entries(&old.block, &old.senders, &old.receipts, is_indexed) {
            batch.put(Column::Meta, key, indexes);
        }
        // `write_block` reads only the height and the hash.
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
    /// Returns the height and hash of the newest block that is missing because of pruning or a join from a snapshot.
    /// Returns `None` if the ledger has all blocks.
    pub fn missing_block(&self) -> Result<Option<(u64, B256)>, LedgerError> {
        let oldest = self.oldest().receipt;
        if oldest <= 1 {
            return Ok(None);
        }
        let child = self.header(oldest)?;
        Ok(child.map(|child| (oldest - 1, child.header.parent_hash)))
    }

    /// Backfills older blocks, which must be consecutive and in descending order, starting at
    /// [`Ledger::missing_block`]. New blocks may be committed concurrently.
    pub fn prepend(&self, blocks: Vec<OldBlock>) -> Result<(), LedgerError> {
        let Some(first) = blocks.last().map(|old| old.block.height()) else {
            return Ok(());
        };
        let first = self.inner.recorded_oldest(first);
        let batch = rows(blocks, &self.inner.salt, self.inner.indexed_blocks()?.as_ref());
        let written = self.inner.write_oldest(batch, |oldest| {
            oldest.header = oldest.header.min(first);
            oldest.body = first;
            oldest.receipt = first;
        });
        written.map(drop)
    }
}
