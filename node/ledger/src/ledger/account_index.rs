//! Lists transactions, newest first, and keeps the index that finds those of one account (ADR 0083).
//!
//! Blocks that the index does not cover are read one by one, so a page never omits a transaction of its range.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use althing_types::query::{ListedTransaction, Position, TransactionPage, TransactionQuery};
use althing_types::{Address, Block, Part, Receipt, RecoveredTransaction};

use super::log_index::Term;
use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column};
use crate::{LedgerError, keys};

/// The maximum number of blocks that are scanned without the index for one page of results.
const SCANNED_BLOCKS_MAX: u32 = 1_000;
/// The cost of decoding and hashing one transaction, as an equivalent number of database reads.
const DECODING_WORK: u64 = 4;

/// Returns whether `account` is one of FISCO's table factories or its name service, which are indexed even if the
/// account index is disabled. No function lists their tables and names, so their transactions are the only record.
fn is_always_indexed(account: &Address) -> bool {
    let [zeros @ .., 0x10, 0x01 | 0x04 | 0x10] = account.0.0 else {
        return false;
    };
    zeros == [0; 18]
}

/// Returns the index key for an account's transactions in one block. The height is inverted, because results are listed
/// newest first and a storage only seeks forwards.
fn key(account: Address, height: u64) -> Vec<u8> {
    [Term::Account(account).prefix(), keys::height(!height).to_vec()].concat()
}

fn malformed() -> LedgerError {
    LedgerError::corrupt("index of accounts", "an entry is malformed")
}

/// Returns a block's rows of the account index as `(key, value)`: one for each account, listing the indexes of its
/// transactions. If `is_on` is false, only the system contracts in `is_always_indexed` get rows.
pub(super) fn entries(
    block: &Block,
    senders: &[Address],
    receipts: &[Receipt],
    is_on: bool,
) -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut pairs = Vec::new();
    for (index, ((transaction, sender), receipt)) in (0u32..).zip(block.transactions.iter().zip(senders).zip(receipts))
    {
        let accounts = [Some(*sender), transaction.to().or_else(|| receipt.contract_address())];
        let wanted = accounts
            .into_iter()
            .flatten()
            .filter(|it| is_on || is_always_indexed(it));
        pairs.extend(wanted.map(|account| (account, index)));
    }
    pairs.sort_unstable();
    pairs.dedup();
    let mut entries = Vec::new();
    for same in pairs.chunk_by(|one, next| one.0 == next.0) {
        let Some((account, _)) = same.first() else { continue };
        let indexes: Vec<u8> = same.iter().flat_map(|(_, index)| index.to_be_bytes()).collect();
        entries.push((key(*account, block.height()), indexes));
    }
    entries
}

impl Inner {
    /// Adds a block's rows of the account index to `batch`, and updates the range of indexed blocks.
    pub(super) fn index_accounts(
        &self,
        batch: &mut Batch,
        block: &Block,
        senders: &[Address],
        receipts: &[Receipt],
    ) -> Result<(), LedgerError> {
        let height = block.height();
        let is_on = self.indexes_accounts.load(Ordering::Relaxed);
        for (key, indexes) in entries(block, senders, receipts, is_on) {
            batch.put(Column::Meta, key, indexes);
        }
        if is_on {
            // If the parent was committed with the index disabled, a new range starts here.
            let run = self.indexed_blocks()?.filter(|run| *run.end() + 1 == height);
            let first = run.map_or(height, |run| *run.start());
            let value = [keys::height(first), keys::height(height)].concat();
            batch.put(Column::Meta, Term::IndexedBlocks.prefix(), value);
        }
        Ok(())
    }

    /// Returns the most recent range of consecutive blocks that were committed with the account index enabled.
    pub(super) fn indexed_blocks(&self) -> Result<Option<RangeInclusive<u64>>, LedgerError> {
        let stored = self.storage.get(Column::Meta, &Term::IndexedBlocks.prefix());
        let read = |value: Vec<u8>| match value.as_chunks() {
            ([first, last], []) => Ok(u64::from_be_bytes(*first)..=u64::from_be_bytes(*last)),
            _ => Err(malformed()),
        };
        stored.during("read the index of accounts")?.map(read).transpose()
    }

    /// Finds the newest indexed block at or below `height` that involves `account`. Returns its height and the indexes
    /// of the account's transactions in it.
    fn account_entry(&self, account: Address, height: u64) -> Result<Option<(u64, Vec<u32>)>, LedgerError> {
        let prefix = Term::Account(account).prefix();
        let found = self.storage.seek(Column::Meta, &key(account, height), &prefix);
        let Some((key, value)) = found.during("read the index of accounts")? else {
            return Ok(None);
        };
        let (Some(inverted), (indexes, [])) = (key.last_chunk(), value.as_chunks()) else {
            return Err(malformed());
        };
        let indexes = indexes.iter().copied().map(u32::from_be_bytes).collect();
        Ok(Some((!u64::from_be_bytes(*inverted), indexes)))
    }
}

impl Ledger {
    /// Enables or disables the index of transactions by account, for blocks that are committed from now on.
    pub fn set_account_index(&self, is_on: bool) {
        self.inner.indexes_accounts.store(is_on, Ordering::Relaxed);
    }

    /// Returns one page of the transactions that match `query`, newest first.
    ///
    /// The page may be empty and still have a `next` position. That position is always below the query's, so paging
    /// makes progress.
    pub fn transactions(
        &self,
        query: &TransactionQuery,
        is_cancelled: impl Fn() -> bool,
    ) -> Result<TransactionPage, LedgerError> {
        // Read the head first, so that the range of indexed blocks is at least as recent.
        let head = self.head().height;
        let is_always = query.account.as_ref().is_some_and(is_always_indexed);
        let run = if is_always {
            Some(self.genesis().first_sealed()..=head)
        } else {
            self.inner.indexed_blocks()?
        };
        let current = run.as_ref().filter(|run| *run.end() >= head);
        let is_on = is_always || self.inner.indexes_accounts.load(Ordering::Relaxed);
        let mut page = TransactionPage {
            indexed_from: is_on.then(|| current.map_or(head + 1, |run| self.oldest().receipt.max(*run.start()))),
            ..TransactionPage::default()
        };
        let mut height = match query.before {
            (height, 0) => height.saturating_sub(1).min(head),
            (height, _) => height.min(head),
        };
        let mut work = 0;
        let mut scanned = 0;
        // The list ends with the oldest block whose receipts the ledger has.
        while height >= self.oldest_sealed(Part::Receipt) && page.next.is_none() {
            if work > query.work || scanned == SCANNED_BLOCKS_MAX || is_cancelled() {
                page.next = Some((height + 1, 0));
                break;
            }
            work += 1;
            let candidates = match query.account.zip(run.as_ref().filter(|run| run.contains(&height))) {
                Some((account, run)) => match self.inner.account_entry(account, height)? {
                    Some((found, indexes)) if run.contains(&found) && found >= self.oldest().receipt => {
                        height = found;
                        Some(indexes)
                    }
                    _ => {
                        height = run.start().saturating_sub(1);
                        continue;
                    }
                },
                None => {
                    scanned += 1;
                    None
                }
            };
            page.next = self.list_block(query, height, candidates, &mut page.entries, &mut work)?;
            height -= 1;
        }
        Ok(page)
    }

    /// Appends a block's matching transactions to `entries`, examining the indexes in `candidates`, or all if it is
    /// `None`. Returns the position to resume from if the page ends within this block.
    fn list_block(
        &self,
        query: &TransactionQuery,
        height: u64,
        candidates: Option<Vec<u32>>,
        entries: &mut Vec<ListedTransaction>,
        work: &mut u64,
    ) -> Result<Option<Position>, LedgerError> {
        let missing = |what: &str| self.inner.missing(Part::Receipt, height, what);
        let body = self.inner.read_body(height)?;
        *work += body.transactions.iter().map(|raw| raw.len() as u64).sum::<u64>() / 1024;
        let candidates = candidates.unwrap_or_else(|| (0..body.senders.len() as u32).collect());
        let earlier = candidates
            .into_iter()
            .rev()
            .filter(|index| (height, *index) < query.before);
        for (done, index) in earlier.enumerate() {
            // Always examine one transaction. Otherwise paging could never pass a block whose size alone uses up the
            // budget.
            if done > 0 && *work > query.work {
                return Ok(Some((height, index + 1)));
            }
            *work += DECODING_WORK;
            let transaction = body.transaction(height, index, self.inner.hash)?;
            let (transaction, &sender): (Arc<_>, _) = transaction
                .zip(body.senders.get(index as usize))
                .ok_or_else(|| missing("a transaction"))?;
            let concerns = |other: Option<Address>| query.account.is_none_or(|it| it == sender || Some(it) == other);
            // Only the receipt of a creation names its contract.
            if transaction.to().is_some() && !concerns(transaction.to()) {
                continue;
            }
            let receipt = self
                .unchecked_receipt(height, index)?
                .ok_or_else(|| missing("a receipt"))?
                .receipt;
            let logged: usize = receipt.logs.iter().map(|log| 128 + log.data.data.len()).sum();
            *work += 1 + (receipt.output.len() + logged) as u64 / 1024;
            let created = receipt.contract_address();
            if !concerns(transaction.to().or(created)) {
                continue;
            }
            if entries.len() >= query.limit {
                return Ok(Some((height, index + 1)));
            }
            let header = self.inner.header_record(height)?.ok_or_else(|| missing("the header"))?;
            entries.push(ListedTransaction {
                position: (height, index),
                unix_ms: header.section.unix_ms,
                recovered: RecoveredTransaction { transaction, sender },
                status: receipt.status,
                gas_used: receipt.gas_used,
                created,
            });
        }
        Ok(None)
    }
}
