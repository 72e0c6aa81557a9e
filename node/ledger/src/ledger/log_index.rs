//! The log index, which maps each emitting contract and each topic to the transactions whose logs contain it (ADR
//! 0057).
//!
//! A search may return false positives, which the caller filters out, but never misses a transaction with a matching
//! log.

use althing_types::{Address, B256, Receipt};

use super::topic_salt::TopicSalt;
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::{LedgerError, keys};

/// The maximum number of log topics that are indexed per block. A block can emit several times as many, and indexing
/// them all would take longer than executing it.
const TOPICS_MAX: usize = 32_768;

/// A search term under which the log and account indexes list transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Term {
    AnyLog,
    Emitter(Address),
    /// A log topic, given as its position among the log's topics and its salted 8-byte hash.
    Topic(u8, [u8; 8]),
    /// Lists transactions whose topics were not indexed because their block exceeded [`TOPICS_MAX`]. They are
    /// candidates in every search by topic.
    UnlistedTopics,
    /// A transaction's sender, recipient or created contract. The module `account_index` writes these entries.
    Account(Address),
    /// The key of the record of which blocks the account index covers. It is not a search term.
    IndexedBlocks,
}

impl Term {
    /// Returns the key prefix of this term's index rows. A tag byte determines the length, so no term's prefix is a
    /// prefix of another's.
    pub(super) fn prefix(self) -> Vec<u8> {
        match self {
            Self::AnyLog => [keys::LOGS, &[0]].concat(),
            Self::Emitter(address) => [keys::LOGS, &[1], address.as_slice()].concat(),
            Self::Topic(position, print) => [keys::LOGS, &[2, position], &print].concat(),
            Self::UnlistedTopics => [keys::LOGS, &[3]].concat(),
            Self::Account(address) => [keys::ACCOUNT_INDEX, address.as_slice()].concat(),
            Self::IndexedBlocks => keys::INDEXED_BLOCKS.to_vec(),
        }
    }
}

/// Adds a block's rows of the log index to `batch`: one for each search term, listing the transactions that have it. A
/// block without logs adds nothing.
pub(super) fn write(batch: &mut Batch, salt: &TopicSalt, height: u64, receipts: &[Receipt]) {
    let mut terms = Vec::new();
    let mut topics_left = TOPICS_MAX;
    for (index, Receipt { logs, .. }) in (0u32..).zip(receipts).filter(|(_, it)| !it.logs.is_empty()) {
        terms.push((Term::AnyLog, index));
        let runs = logs.chunk_by(|one, next| one.address == next.address);
        terms.extend(
            runs.filter_map(<[_]>::first)
                .map(|log| (Term::Emitter(log.address), index)),
        );
        match topics_left.checked_sub(logs.iter().map(|log| log.topics().len()).sum()) {
            Some(left) => {
                topics_left = left;
                let topics = logs.iter().flat_map(|log| (0..).zip(log.topics()));
                terms.extend(topics.map(|(position, topic)| (Term::Topic(position, salt.fingerprint(topic)), index)));
            }
            None => terms.push((Term::UnlistedTopics, index)),
        }
    }
    terms.sort_unstable();
    terms.dedup();
    for same in terms.chunk_by(|one, next| one.0 == next.0) {
        let Some((term, _)) = same.first() else { continue };
        let mut key = term.prefix();
        key.extend(keys::height(height));
        let indexes: Vec<u8> = same.iter().flat_map(|(_, index)| index.to_be_bytes()).collect();
        batch.put(Column::Meta, key, indexes);
    }
}

/// The result of [`IndexSearch::step`].
pub(super) enum Step {
    /// The indexes, in ascending order, of the block's transactions that may have matching logs.
    Candidates(Vec<u32>),
    /// The search can skip to this height, because no block before it has a matching log.
    SkipTo(u64),
    End,
}

/// A search of the log index for transactions that meet all conditions of a filter. It skips blocks that fail any
/// condition, so the most selective condition determines the cost.
pub(super) struct IndexSearch<'a> {
    storage: &'a dyn Storage,
    /// One list of index cursors per filter condition. A transaction must match at least one cursor in every list.
    conditions: Vec<Vec<Cursor>>,
}

impl<'a> IndexSearch<'a> {
    pub(super) fn new(storage: &'a dyn Storage, salt: &TopicSalt, addresses: &[Address], topics: &[Vec<B256>]) -> Self {
        let mut conditions: Vec<Vec<Term>> = Vec::new();
        if !addresses.is_empty() {
            conditions.push(addresses.iter().copied().map(Term::Emitter).collect());
        }
        for (position, wanted) in (0..=u8::MAX).zip(topics).filter(|(_, wanted)| !wanted.is_empty()) {
            let terms = wanted
                .iter()
                .map(|topic| Term::Topic(position, salt.fingerprint(topic)));
            conditions.push(terms.chain([Term::UnlistedTopics]).collect());
        }
        if conditions.is_empty() {
            conditions.push(vec![Term::AnyLog]);
        }
        let cursors = |terms: Vec<Term>| terms.into_iter().map(Cursor::new).collect();
        let conditions = conditions.into_iter().map(cursors).collect();
        Self { storage, conditions }
    }

    /// Searches the index at `height`, which must be greater than in the previous call, and adds the cost of its reads
    /// to `work`.
    pub(super) fn step(&mut self, height: u64, work: &mut u64) -> Result<Step, LedgerError> {
        for cursors in &mut self.conditions {
            for cursor in cursors.iter_mut() {
                cursor.advance(self.storage, height, work)?;
            }
            match cursors.iter().filter_map(|cursor| cursor.entry.height()).min() {
                None => return Ok(Step::End),
                Some(next) if next > height => return Ok(Step::SkipTo(next)),
                Some(_) => {}
            }
        }
        let of_conditions = self.conditions.iter().map(|cursors| {
            let mut any: Vec<u32> = cursors.iter().flat_map(|it| it.entry.at(height)).copied().collect();
            *work += size_of_val(any.as_slice()) as u64 / 1024;
            any.sort_unstable();
            any.dedup();
            any
        });
        let in_all = of_conditions.reduce(|mut kept, other| {
            kept.retain(|index| other.binary_search(index).is_ok());
            kept
        });
        Ok(Step::Candidates(in_all.unwrap_or_default()))
    }
}

/// A forward cursor over the index rows of one search term.
struct Cursor {
    prefix: Vec<u8>,
    entry: NextEntry,
}

enum NextEntry {
    Unread,
    /// A block's height and the indexes of its transactions that have the search term.
    Block(u64, Vec<u32>),
    End,
}

impl NextEntry {
    const fn height(&self) -> Option<u64> {
        match self {
            Self::Block(height, _) => Some(*height),
            Self::Unread | Self::End => None,
        }
    }

    fn at(&self, wanted: u64) -> &[u32] {
        match self {
            Self::Block(height, indexes) if *height == wanted => indexes,
            _ => &[],
        }
    }

    fn read(height: &[u8], value: &[u8]) -> Option<Self> {
        let (indexes, []) = value.as_chunks() else { return None };
        let indexes = indexes.iter().copied().map(u32::from_be_bytes).collect();
        Some(Self::Block(u64::from_be_bytes(height.try_into().ok()?), indexes))
    }
}

impl Cursor {
    fn new(term: Term) -> Self {
        let prefix = term.prefix();
        let entry = NextEntry::Unread;
        Self { prefix, entry }
    }

    /// Moves to the first entry at or above `height`.
    fn advance(&mut self, storage: &dyn Storage, height: u64, work: &mut u64) -> Result<(), LedgerError> {
        if matches!(self.entry, NextEntry::End) || self.entry.height() >= Some(height) {
            return Ok(());
        }
        *work += 1;
        let from = [self.prefix.as_slice(), &keys::height(height)].concat();
        let found = storage.seek(Column::Meta, &from, &self.prefix);
        self.entry = match found.during("read the index of logs")? {
            None => NextEntry::End,
            Some((key, value)) => key
                .get(self.prefix.len()..)
                .and_then(|height| NextEntry::read(height, &value))
                .ok_or_else(|| LedgerError::corrupt("index of logs", "an entry is malformed"))?,
        };
        Ok(())
    }
}
