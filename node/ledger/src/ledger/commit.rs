//! Commits a block to the ledger.
//!
//! The block is checked against the head and then written, with its receipts, state changes and indexes, in one atomic,
//! synced batch. Readers see it only afterwards.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use althing_types::{Address, B256, Block, CommitCertificate, Receipt, SealerSet};

use super::recent::RecentBlock;
use super::topic_salt::TopicSalt;
use super::{Head, Inner, Ledger, PreparedState, StoredBlock, log_index};
use crate::error::StorageResultExt;
use crate::records::{BodyRecord, HeadRecord, StoredHeader, StoredReceipt, encode_sealers};
use crate::storage::{Batch, Column};
use crate::{LedgerError, keys};

/// A block that the consensus has decided, with its execution results and its certificate.
#[derive(Clone, Debug)]
pub struct BlockCommit {
    /// The block to commit, whose parent must be the current head.
    pub block: Arc<Block>,
    pub hash: B256,
    /// The receipts, in the order of the transactions.
    pub receipts: Vec<Receipt>,
    /// The senders, in the order of the transactions.
    pub senders: Vec<Address>,
    /// The block's state changes and state root, as returned by [`super::Tip::prepare`].
    pub prepared: PreparedState,
    /// The proof that a quorum decided on the block. The consensus verifies its signatures; the ledger does not.
    pub certificate: CommitCertificate,
    /// The sealers of the next block. This block's consensus metadata (`Section`) carries their hash.
    pub next_sealers: SealerSet,
    /// The sealers of this block if it carries a signed document that replaces them after a lost quorum. `None` if the
    /// sealers named by its parent apply.
    pub recovered_sealers: Option<SealerSet>,
}

impl Ledger {
    /// Writes a block durably, and returns it as the new head.
    ///
    /// # Errors
    ///
    /// Returns `Mismatch` if the block does not extend the head or is inconsistent. After a failed write, the contents
    /// of the disk are unknown, so every later call returns `Halted` until the ledger is reopened.
    pub fn commit(&self, committed: BlockCommit) -> Result<Arc<Head>, LedgerError> {
        let mut failed = self.inner.write_failure.lock();
        if let Some(why) = failed.as_ref() {
            return Err(LedgerError::Halted(why.clone()));
        }
        let parent = self.head();
        let head = self.inner.head_after(&parent, &committed)?;
        let sealers_changed = head.next_sealers != parent.next_sealers;
        let mut batch = Batch::with_capacity(16 + committed.receipts.len() * 2 + committed.prepared.layer().size());
        committed.prepared.layer().write(self.storage(), &mut batch)?;
        batch.put(
            Column::Certificates,
            keys::height(head.height),
            committed.certificate.encode(),
        );
        let senders = &committed.senders;
        let receipts = &committed.receipts;
        self.inner
            .index_accounts(&mut batch, &committed.block, senders, receipts)?;
        let layer = committed.prepared.layer().clone();
        let recent = write_block(
            &mut batch,
            &self.inner.salt,
            committed.block,
            &head,
            committed.receipts,
            committed.senders,
        );
        write_head(&mut batch, &head, sealers_changed);
        if let Some(sealers) = &committed.recovered_sealers {
            batch.put(Column::Meta, keys::sealers(head.height), encode_sealers(sealers));
        }
        self.inner.hasher.store(&mut batch);
        self.inner.writing_height.store(head.height, Ordering::SeqCst);
        if let Err(error) = self.inner.storage.write(batch) {
            *failed = Some(error.to_string());
            return Err(error).during("commit a block");
        }
        self.inner.cache.advance(&layer);
        let head = Arc::new(head);
        *self.inner.head.write() = head.clone();
        // Cache the block only after updating the head, because readers of the cache do not check the head.
        self.inner.recent.write().push(recent);
        self.inner.hash_pending_snapshot();
        Ok(head)
    }
}

impl Inner {
    /// Checks a block against its parent, and returns the head that committing it makes.
    pub(super) fn head_after(&self, parent: &Head, committed: &BlockCommit) -> Result<Head, LedgerError> {
        check(self, parent, committed)?;
        let totals = parent.totals_with(&committed.receipts);
        Ok(Head {
            height: committed.block.height(),
            hash: committed.hash,
            header: committed.block.header.clone(),
            section: committed.block.section.clone(),
            transactions_total: totals.transactions,
            failed_total: totals.failed,
            next_sealers: committed.next_sealers.clone(),
        })
    }
}

/// Adds a block's header, body, receipts and index rows to `batch`. Returns the block's entry for the cache of recent
/// blocks.
pub(super) fn write_block(
    batch: &mut Batch,
    salt: &TopicSalt,
    block: Arc<Block>,
    head: &Head,
    receipts: Vec<Receipt>,
    senders: Vec<Address>,
) -> RecentBlock {
    let header = StoredHeader {
        hash: head.hash,
        transactions: block.transactions.len() as u32,
        section: block.section.clone(),
        header: block.header.clone(),
    };
    let body = alloy_rlp::encode(BodyRecord::of(&block, &senders));
    let mut bytes = body.len();
    batch.put(Column::Headers, keys::height(head.height), alloy_rlp::encode(header));
    batch.put(Column::Bodies, keys::height(head.height), body);
    batch.put(Column::BlockHashes, head.hash.as_slice(), keys::height(head.height));
    log_index::write(batch, salt, head.height, &receipts);
    let mut first_log_index = 0;
    let mut stored = Vec::with_capacity(receipts.len());
    let mut positions = Vec::with_capacity(receipts.len());
    for (index, (receipt, transaction)) in receipts.into_iter().zip(&block.transactions).enumerate() {
        let position = keys::position(head.height, index as u32);
        let logs = receipt.logs.len() as u64;
        let receipt = StoredReceipt {
            transaction_hash: transaction.hash(),
            first_log_index,
            receipt,
        };
        let encoded = receipt.encode();
        bytes += encoded.len();
        batch.put(Column::Receipts, position, encoded);
        positions.push((transaction.hash(), position));
        stored.push(receipt);
        first_log_index += logs;
    }
    // RocksDB inserts ascending keys faster.
    positions.sort_unstable();
    for (hash, position) in positions {
        batch.put(Column::Transactions, hash.as_slice(), position);
    }
    let block = Arc::new(StoredBlock {
        hash: head.hash,
        block,
        senders,
    });
    RecentBlock {
        block,
        receipts: Arc::new(stored),
        bytes,
    }
}

/// Adds the new head's height, hash and transaction totals to `batch`, and the next block's sealers if they have
/// changed.
pub(super) fn write_head(batch: &mut Batch, head: &Head, sealers_changed: bool) {
    let record = HeadRecord {
        height: head.height,
        hash: head.hash,
        transactions_total: head.transactions_total,
        failed_total: head.failed_total,
    };
    batch.put(Column::Meta, keys::HEAD, alloy_rlp::encode(record));
    if sealers_changed {
        batch.put(
            Column::Meta,
            keys::sealers(head.height + 1),
            encode_sealers(&head.next_sealers),
        );
    }
}

/// Verifies, before anything is written, that a block extends `parent` and agrees with its receipts, prepared state,
/// sealers and certificate.
fn check(inner: &Inner, parent: &Head, committed: &BlockCommit) -> Result<(), LedgerError> {
    let block = &committed.block;
    let layer = committed.prepared.layer();
    let height = block.height();
    let mismatch = |what, found: String, expected: String| {
        Err(LedgerError::Mismatch {
            height,
            what,
            found,
            expected,
        })
    };
    if height != parent.height + 1 {
        return mismatch("its height", height.to_string(), (parent.height + 1).to_string());
    }
    if layer.height != height {
        return mismatch(
            "the height of its prepared state",
            layer.height.to_string(),
            height.to_string(),
        );
    }
    let transactions = block.transactions.len();
    for (what, found) in [
        ("the number of its receipts", committed.receipts.len()),
        ("the number of its senders", committed.senders.len()),
    ] {
        if found != transactions {
            return mismatch(what, found.to_string(), transactions.to_string());
        }
    }
    let section = block.section.hash(inner.hash);
    if block.header.extra_data[..] != section[..] {
        return mismatch(
            "its extraData",
            block.header.extra_data.to_string(),
            section.to_string(),
        );
    }
    let next_sealers = committed.next_sealers.hash(inner.hash);
    let hashes = [
        ("its parent hash", block.header.parent_hash, parent.hash),
        ("its hash", committed.hash, block.hash(inner.hash)),
        (
            "the parent of its prepared state",
            layer.parent_root,
            parent.state_root(),
        ),
        ("its state root", block.header.state_root, layer.state_root),
        ("the hash of its next sealers", block.section.next_sealers, next_sealers),
        (
            "the block of its certificate",
            committed.certificate.block,
            committed.hash,
        ),
    ];
    match hashes.into_iter().find(|(_, found, expected)| found != expected) {
        Some((what, found, expected)) => mismatch(what, found.to_string(), expected.to_string()),
        None => Ok(()),
    }
}
