//! Searching logs by block range, address and topics, with the semantics of `eth_getLogs`.

use althing_types::query::{LogEntry, LogFilter, LogPage, LogQuery, PageEnd, TransactionLocation};
use althing_types::{Part, json_size};

use super::log_index::{IndexSearch, Step};
use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::records::ReceiptRecord;
use crate::storage::Column;
use crate::{LedgerError, keys};

impl Ledger {
    /// Returns one page of the logs that match `query`. Only receipts that the index points to are read, so the cost
    /// does not depend on the length of the range.
    ///
    /// # Errors
    ///
    /// Fails if the range starts in pruned blocks, or if a read fails.
    pub fn logs(&self, query: &LogQuery, is_cancelled: impl Fn() -> bool) -> Result<LogPage, LedgerError> {
        let LogFilter { addresses, topics } = &query.filter;
        let mut index = IndexSearch::new(self.inner.storage.as_ref(), &self.inner.salt, addresses, topics);
        let mut height = query.from.max(self.genesis().height());
        let last = query.to.min(self.head().height);
        let mut entries = Vec::new();
        let mut room = query.bytes_max;
        let mut work = 0;
        let end = loop {
            if height > last {
                break PageEnd::Complete;
            }
            // Check the budget only between steps. Each step advances the height, so a client that resumes always makes
            // progress.
            if work > query.work || is_cancelled() {
                break PageEnd::Work(height);
            }
            match index.step(height, &mut work)? {
                Step::End => break PageEnd::Complete,
                Step::SkipTo(next) => height = next,
                Step::Candidates(indexes) => {
                    let Some(found) = self
                        .inner
                        .block_logs(height, &indexes, &query.filter, &mut room, &mut work)?
                    else {
                        break PageEnd::Full(height);
                    };
                    entries.extend(found);
                    height += 1;
                }
            }
        };
        // The index has no entries of pruned blocks, so the search has found nothing there. The genesis block has no logs.
        self.inner
            .require(Part::Receipt, query.from.max(self.genesis().first_sealed()))?;
        Ok(LogPage { entries, end })
    }
}

impl Inner {
    /// Returns the logs that match `filter` from the given transactions of a block, and deducts their size in JSON from
    /// `room`. Returns `None` if they do not fit.
    fn block_logs(
        &self,
        height: u64,
        indexes: &[u32],
        filter: &LogFilter,
        room: &mut usize,
        work: &mut u64,
    ) -> Result<Option<Vec<LogEntry>>, LedgerError> {
        let mut found = Vec::new();
        if indexes.is_empty() {
            return Ok(Some(found));
        }
        let missing = |what: String| self.missing(Part::Receipt, height, &what);
        let header = self.header_record(height)?.ok_or_else(|| missing("header".into()))?;
        *work += 1;
        for &index in indexes {
            let bytes = self.storage.get(Column::Receipts, &keys::position(height, index));
            let bytes = bytes.during("read a receipt")?;
            let bytes = bytes.ok_or_else(|| missing(format!("receipt {index}")))?;
            *work += 1 + bytes.len() as u64 / 1024;
            let stored = ReceiptRecord::read(height, index, &bytes)?;
            let numbered = (stored.first_log_index..).zip(stored.logs);
            for (log_index, log) in numbered.filter(|(_, log)| filter.matches(log)) {
                let entry = LogEntry {
                    log,
                    transaction: stored.transaction_hash,
                    location: TransactionLocation {
                        height,
                        block_hash: header.hash,
                        timestamp: header.header.timestamp,
                        index: index.into(),
                    },
                    log_index,
                };
                let Some(left) = room.checked_sub(json_size::event(&entry.log)) else {
                    return Ok(None);
                };
                *room = left;
                found.push(entry);
            }
        }
        Ok(Some(found))
    }
}
