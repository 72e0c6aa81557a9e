//! The index of logs: for each emitter and topic, the blocks and transactions that have it (ADR 0057).
//!
//! It may name a transaction without a wanted log, and never omits one that has any.

use althing_types::{Address, B256, Receipt};

use super::topic_salt::TopicSalt;
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::{LedgerError, keys};

/// Topics of one block that get entries. Work pays for several times as many, and writing those would take longer than executing them.
const TOPICS_MAX: usize = 32_768;

/// A property by which transactions are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Term {
    AnyLog,
    Emitter(Address),
    /// A position and a fingerprint.
    Topic(u8, [u8; 8]),
    /// The transaction's topics did not fit into [`TOPICS_MAX`], so it may have any.
    UnlistedTopics,
    /// Its sender, its recipient, or the contract that it created. `account_index` writes these.
    Account(Address),
    /// No property, but the key of the blocks whose accounts have entries.
    IndexedBlocks,
}

impl Term {
    /// The first byte after the prefix fixes the length, so that no term's keys begin with those of another.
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

/// Adds a block's entries to `batch`: one for each term, with the indexes of its transactions. A block without logs has none.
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
    /// These transactions of the block, ascending, may have wanted logs.
    Candidates(Vec<u32>),
    /// No block below this greater height has any.
    SkipTo(u64),
    End,
}

/// Intersects the conditions of a filter. Each skips the blocks that it lacks, so the rarest one determines the work.
pub(super) struct IndexSearch<'a> {
    storage: &'a dyn Storage,
    /// A transaction needs one term of each.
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

    /// Looks at one height, which is above that of the last call, and adds its reads to `work`.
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

/// The next entry of one term.
struct Cursor {
    prefix: Vec<u8>,
    entry: NextEntry,
}

enum NextEntry {
    Unread,
    /// A height and its transactions.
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
