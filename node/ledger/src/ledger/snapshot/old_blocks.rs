//! Blocks that a ledger stores without having executed them.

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

/// Returns whether these are the receipts that a block's header and section commit to.
pub fn has_receipts(suite: &dyn Suite, block: &Block, receipts: &[Receipt]) -> bool {
    let transactions = || block.transactions.iter().map(|it| &**it);
    // The roots take an unknown type for 0, and an address that is malformed or zero for none.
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
