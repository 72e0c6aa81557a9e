//! Searching logs by block range, address and topics, with the semantics of `eth_getLogs`.

use althing_types::{Address, B256, Log, Part};

use super::log_index::{IndexSearch, Step};
use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::records::StoredReceipt;
use crate::storage::Column;
use crate::{LedgerError, keys};

/// Selects logs by emitting contract and topics. The default matches every log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogFilter {
    /// The contracts whose logs match. An empty list matches any contract.
    pub addresses: Vec<Address>,
    /// The accepted values for each topic position, where an empty list accepts any value. A log with fewer topics than
    /// there are positions never matches.
    pub topics: Vec<Vec<B256>>,
}

/// A search for logs in the blocks `from..=to`. Heights above the head are ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogQuery {
    /// The height of the first block to search.
    pub from: u64,
    /// The height of the last block to search.
    pub to: u64,
    /// The addresses and topics that a log must match.
    pub filter: LogFilter,
    /// The maximum total [`LogEntry::weight`] of the returned logs.
    pub limit: usize,
    /// The read budget, after which the search starts no further block. Each database read costs one unit, plus one per
    /// KiB.
    pub work: u64,
}

/// The result of a `LogQuery`: matching logs in chain order. A block's logs are never split across pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogPage {
    pub entries: Vec<LogEntry>,
    pub end: PageEnd,
}

/// The reason why a page of logs ends. A variant's height is the first block that the page does not cover; the results
/// for all earlier blocks are complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageEnd {
    Complete,
    /// Adding the logs of the block at this height would exceed [`LogQuery::limit`]. This can be the query's first
    /// block.
    Full(u64),
    /// The search stopped before this height, because the budget [`LogQuery::work`] was used up or it was cancelled.
    Work(u64),
}

/// A log, with the block and transaction that emitted it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    pub log: Log,
    /// The block's height.
    pub height: u64,
    /// The block's hash.
    pub block_hash: B256,
    /// The block's time, seconds since 1970.
    pub timestamp: u64,
    pub transaction_hash: B256,
    /// The transaction's index in the block.
    pub transaction_index: u32,
    /// The log's index in the block.
    pub log_index: u64,
}

impl LogEntry {
    /// Returns how much this log counts towards a query's limit: one, plus one per full KiB of data. The limit thus
    /// bounds the response size too.
    pub fn weight(&self) -> usize {
        1 + self.log.data.data.len() / 1024
    }
}

impl LogFilter {
    /// Returns whether `log` matches this filter's addresses and topics.
    pub fn matches(&self, log: &Log) -> bool {
        let topics = log.topics();
        (self.addresses.is_empty() || self.addresses.contains(&log.address))
            && self.topics.len() <= topics.len()
            && self
                .topics
                .iter()
                .zip(topics)
                .all(|(wanted, topic)| wanted.is_empty() || wanted.contains(topic))
    }
}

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
        let mut height = query.from;
        let last = query.to.min(self.head().height);
        let mut entries = Vec::new();
        let mut room = query.limit;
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
                        .block_logs(height, &indexes, &query.filter, room, &mut work)?
                    else {
                        break PageEnd::Full(height);
                    };
                    room -= found.iter().map(LogEntry::weight).sum::<usize>();
                    entries.extend(found);
                    height += 1;
                }
            }
        };
        // The index has no entries of pruned blocks, so the search has found nothing there. Block 0 has no logs.
        self.inner.require(Part::Receipt, query.from.max(1))?;
        Ok(LogPage { entries, end })
    }
}

impl Inner {
    /// Returns the logs that match `filter` from the given transactions of a block, or `None` if their total weight
    /// exceeds `room`.
    fn block_logs(
        &self,
        height: u64,
        indexes: &[u32],
        filter: &LogFilter,
        mut room: usize,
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
            let stored = StoredReceipt::read(height, index, &bytes)?;
            let numbered = (stored.first_log_index..).zip(stored.receipt.logs);
            for (log_index, log) in numbered.filter(|(_, log)| filter.matches(log)) {
                let entry = LogEntry {
                    log,
                    height,
                    block_hash: header.hash,
                    timestamp: header.header.timestamp,
                    transaction_hash: stored.transaction_hash,
                    transaction_index: index,
                    log_index,
                };
                let Some(left) = room.checked_sub(entry.weight()) else {
                    return Ok(None);
                };
                room = left;
                found.push(entry);
            }
        }
        Ok(Some(found))
    }
}
