//! Searching logs by block range, address and topics, with the semantics of `eth_getLogs`.

use althing_types::{Address, B256, Log, Part};

use super::log_index::{IndexSearch, Step};
use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::records::StoredReceipt;
use crate::storage::Column;
use crate::{LedgerError, keys};

/// Which logs are wanted. The default wants all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogFilter {
    /// Any of these emitters; none given is any emitter.
    pub addresses: Vec<Address>,
    /// For each position any of these topics; none given is any topic. A log with fewer topics than positions never
    /// matches.
    pub topics: Vec<Vec<B256>>,
}

/// A search over blocks `from` to `to`, both included; blocks above the head are none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogQuery {
    /// The first height.
    pub from: u64,
    /// The last height.
    pub to: u64,
    /// Which logs.
    pub filter: LogFilter,
    /// How many entries are answered at most, each counted by its [`LogEntry::weight`].
    pub limit: usize,
    /// The work after which no further block is begun. A read counts as one, and as one more for each KiB.
    pub work: u64,
}

/// The wanted logs of whole blocks, in the order of the chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogPage {
    pub entries: Vec<LogEntry>,
    pub end: PageEnd,
}

/// Why a page ends. A height is that of the first block which the page lacks; the same query for the blocks below it is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageEnd {
    Complete,
    /// This block's logs exceed [`LogQuery::limit`]. It may be the query's first.
    Full(u64),
    /// [`LogQuery::work`] is used up, or the search was cancelled.
    Work(u64),
}

/// A log with its place.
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
    /// As how many entries it counts: one, and one more for each full KiB of data, so that a limit bounds bytes as well.
    pub fn weight(&self) -> usize {
        1 + self.log.data.data.len() / 1024
    }
}

impl LogFilter {
    /// Whether a log is wanted.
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
    /// Reads only the receipts that the index names, so the length of the range costs nothing.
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
            // Only between steps, each of which gains height: a client that goes on from a page's end always gets further.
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
    /// The wanted logs of some transactions of a block; none if they weigh more than `room`.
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
