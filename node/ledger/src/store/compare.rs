//! Verifies every row of an external database against a ledger that is rebuilt from it. The node may continue to write
//! meanwhile.
//!
//! Rebuilding (a *join*) verifies the blocks and one state, but not the indexes, senders and other states, which
//! clients also read. So the rows that the join writes are added to a `Tally`, the database's rows are subtracted, and
//! any remainder is reported.

use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::sync::Arc;

use parking_lot::Mutex;

use super::changes::{Changes, state_column};
use super::proven::{has_its_hash, hashed_part};
use super::reader::{head, height_of};
use super::tally::{Side, Tally};
use super::votes::{FoundVotes, is_intact_vote};
use crate::ledger::sealer_history;
use crate::state::chunk_entries;
use crate::storage::{Batch, Column, Entries, Entry, Storage, StorageError};
use crate::{Ledger, keys};

/// The maximum number of incorrect rows that a `Verdict` lists.
const FINDINGS_MAX: usize = 100;
/// The number of reads in which the consensus vote log must be incomplete before this is reported. A running node
/// changes the log while it is read.
const READS_OF_VOTES: usize = 50;

const MISSING: &str = "it is missing";
const ADDED: &str = "no block has written it";
const CHANGED: &str = "it differs from what the chain has written";

/// A row of the external database that is modified, missing or unexpected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub column: Column,
    pub key: Vec<u8>,
    pub why: &'static str,
}

/// The result of verifying an external database's rows against a ledger rebuilt from its blocks ([`Comparison`]).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// The height of the ledger when the verification of the external database began.
    pub height: u64,
    /// The number of stored rows that were read.
    pub rows: u64,
    pub findings: Vec<Finding>,
    /// Whether there may be more incorrect rows than `findings` lists.
    pub is_partial: bool,
}

impl Verdict {
    /// Returns whether the findings include an incorrect history row (a past value) for this account or slot above the
    /// verified height. Reads prefer such a row to the latest value, whose own row may therefore be correct.
    fn hides(&self, state_key: &[u8]) -> bool {
        let history = self.findings.iter().filter(|it| it.column == Column::History);
        history
            .filter_map(|it| keys::parse_history(&it.key))
            .any(|(key, height)| key == state_key && height > self.height)
    }

    fn note(&mut self, column: Column, key: &[u8], why: &'static str) {
        // A row whose value names a block that does not exist is first found as added, and then as missing.
        let is_added = |it: &&mut Finding| it.column == column && it.key == key && it.why == ADDED;
        if why == MISSING
            && let Some(added) = self.findings.iter_mut().find(is_added)
        {
            added.why = CHANGED;
        } else if self.findings.len() < FINDINGS_MAX {
            self.findings.push(Finding {
                column,
                key: key.to_vec(),
                why,
            });
        } else {
            self.is_partial = true;
        }
    }
}

/// A storage in which a ledger is rebuilt from an external database. It records the rows written, so that they can be
/// compared with the database's.
#[derive(Debug)]
pub struct Comparison {
    stored: Ledger,
    target: Arc<dyn Storage>,
    /// The height of the first block that is executed, rather than copied, when a ledger is rebuilt to verify an
    /// external database.
    first_executed: u64,
    /// The height of the first block that has a `Changes` record in the external database.
    first_changes: u64,
    /// The range of blocks that the external database's account index covers.
    indexed: Option<RangeInclusive<u64>>,
    tally: Mutex<Tally>,
}

impl Comparison {
    /// Wraps the empty storage `target`, in which the ledger `stored` will be rebuilt from the snapshot at height
    /// `base`, or from the genesis if `base` is 0.
    pub fn new(stored: Ledger, target: Arc<dyn Storage>, base: u64) -> Result<Self, StorageError> {
        let first_changes = stored
            .storage()
            .seek(Column::Changes, &[], &[])?
            .and_then(|(key, _)| keys::leading_height(&key));
        Ok(Self {
            first_executed: base + u64::from(base > 0),
            first_changes: first_changes.unwrap_or(u64::MAX),
            indexed: stored.indexed_blocks()?,
            tally: Mutex::new(Tally::new()),
            stored,
            target,
        })
    }

    /// Adds a row of the block at `height` to the rows being compared (`Tally`), provided that both the external
    /// database and the rebuilt ledger should have it.
    fn count(&self, side: Side, height: u64, column: Column, key: &[u8], value: &[u8]) {
        let is_executed = height >= self.first_executed;
        let is_compared = match column {
            Column::History => is_executed && (height > self.stored.oldest().state || self.stored.oldest().state == 0),
            Column::Changes => is_executed && height >= self.first_changes,
            Column::Meta if key.starts_with(keys::ACCOUNT_INDEX) => {
                is_executed && self.indexed.as_ref().is_some_and(|it| it.contains(&height))
            }
            _ => height == self.stored.genesis().height() || height >= self.stored.oldest().receipt,
        };
        // The other fields of a block's changes depend on the node's settings and timing, and are not read from a store.
        let state = (column == Column::Changes)
            .then(|| Changes::read(height, value).ok())
            .flatten();
        let value = state.map_or(Cow::Borrowed(value), |changes| alloy_rlp::encode(changes.state).into());
        if is_compared {
            self.tally.lock().add(side, column as u8, key, &value);
        }
    }

    /// Reads all rows of the external database, and compares them with `built`, the ledger rebuilt from its blocks.
    /// `progress` gets the number of rows so far.
    pub fn finish(&self, built: &Ledger, progress: &dyn Fn(u64)) -> Result<Verdict, StorageError> {
        let height = built.head().height;
        let mut verdict = Verdict {
            height,
            ..Verdict::default()
        };
        for column in Column::stored().filter(|it| !matches!(it, Column::Accounts | Column::Slots)) {
            self.read_column(column, &mut verdict, progress)?;
        }
        for (side, ledger) in [(Side::Expected, built), (Side::Stored, &self.stored)] {
            ledger.visit_chunks(height, None, &mut |chunk| {
                for (key, value) in chunk_entries(chunk) {
                    self.tally.lock().add(side, state_column(key) as u8, key, value);
                    verdict.rows += u64::from(side == Side::Stored);
                }
                progress(verdict.rows);
                true
            })?;
        }
        self.check_records(built, &mut verdict)?;
        let (unmatched, is_complete) = std::mem::replace(&mut *self.tally.lock(), Tally::new()).finish();
        verdict.is_partial |= !is_complete;
        for same in unmatched.chunk_by(|one, next| (one.kind, &one.key) == (next.kind, &next.key)) {
            let [row, others @ ..] = same else { continue };
            let why = match (row.side, others) {
                (Side::Expected, []) => MISSING,
                (Side::Stored, []) => ADDED,
                _ => CHANGED,
            };
            match Column::ALL.into_iter().find(|it| *it as u8 == row.kind) {
                Some(Column::Accounts | Column::Slots) if verdict.hides(&row.key) => verdict.is_partial = true,
                Some(column) => verdict.note(column, &row.key, why),
                None => {}
            }
        }
        Ok(verdict)
    }

    fn read_column(&self, column: Column, verdict: &mut Verdict, progress: &dyn Fn(u64)) -> Result<(), StorageError> {
        let store = self.stored.storage();
        // Several blocks may write the same row under its hash, and the store may have those of older states too.
        let is_by_hash = matches!(column, Column::Code | Column::Trie);
        let mut newest = verdict.height;
        for entry in store.iterate(column, &[]) {
            let (key, value) = entry?;
            verdict.rows += 1;
            progress(verdict.rows);
            let of_later_sealers =
                || naming_height(&key).filter(|height| column == Column::Meta && *height > verdict.height);
            match height_of(column, &key, &value).or_else(of_later_sealers) {
                Some(height) if height <= verdict.height => self.count(Side::Stored, height, column, &key, &value),
                // The row belongs to a block committed since the check began, or is unexpected if there is still no
                // such block.
                Some(height) => {
                    if height > newest {
                        newest = head(store)?.map_or(0, |head| head.height);
                    }
                    if height > newest {
                        verdict.note(column, &key, ADDED);
                    }
                }
                None if is_by_hash && self.target.get(column, &key)?.is_some() => {
                    self.tally
                        .lock()
                        .add(Side::Stored, column as u8, &key, hashed_part(column, &value))
                }
                None if is_by_hash && has_its_hash(&**self.stored.suite(), column, &key, &value) => {}
                None if column == Column::Votes && !is_intact_vote(&key, &value) => {
                    verdict.note(column, &key, "it does not match its checksum")
                }
                None if column == Column::Votes || (column == Column::Meta && is_record(&key)) => {}
                None => verdict.note(column, &key, ADDED),
            }
        }
        for entry in self.target.iterate(column, &[]).take_while(|_| is_by_hash) {
            let (key, value) = entry?;
            self.tally
                .lock()
                .add(Side::Expected, column as u8, &key, hashed_part(column, &value));
        }
        Ok(())
    }

    fn check_records(&self, built: &Ledger, verdict: &mut Verdict) -> Result<(), StorageError> {
        let store = self.stored.storage();
        if built.head() != self.stored.head() {
            verdict.note(Column::Meta, keys::HEAD, CHANGED);
        }
        let sealers = |storage| sealer_history(storage, built.head().height, built.suite().hash_fn());
        if sealers(store)? != sealers(&*self.target)? {
            verdict.note(
                Column::Meta,
                keys::SEALERS,
                "the rows that begin with this key are not the chain's sealers",
            );
        }
        for _ in 0..READS_OF_VOTES {
            if verdict.findings.iter().any(|it| it.column == Column::Votes) || FoundVotes::read(store)?.is_complete() {
                return Ok(());
            }
        }
        verdict.note(
            Column::Votes,
            &[],
            "one of its rows is missing, or was replaced by an older version",
        );
        Ok(())
    }
}

/// Given the [`Column::Meta`] key of a sealer set, returns the height of the block that announces the set: the one
/// before it takes effect. Returns `None` for other keys.
fn naming_height(key: &[u8]) -> Option<u64> {
    let inverted = keys::leading_height(key.strip_prefix(keys::SEALERS)?)?;
    (!inverted).checked_sub(1)
}

/// Returns whether a ledger may have this key in [`Column::Meta`], outside its indexes.
fn is_record(key: &[u8]) -> bool {
    let names = [
        keys::IDENTITY,
        keys::FORMAT,
        keys::MIGRATION,
        keys::GENESIS,
        keys::TOPIC_SALT,
        keys::HEAD,
        keys::STATE_HASH,
        keys::OLDEST,
        keys::INDEXED_BLOCKS,
    ];
    let prefixes = [keys::SEALERS, keys::SEALER_PROOFS, keys::OWN];
    names.contains(&key) || prefixes.iter().any(|prefix| key.starts_with(prefix))
}

impl Storage for Comparison {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.target.get(column, key)
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        self.target.iterate(column, from)
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        self.target.seek(column, from, prefix)
    }

    /// Records each block's rows for comparison with the external database, and stores only those that rebuilding the
    /// ledger will read again.
    fn write(&self, mut batch: Batch) -> Result<(), StorageError> {
        Changes::add_to(&mut batch);
        // The code and trie nodes of old states are compared at the end, so pruning must not find them.
        batch.retain(|row| row.column != Column::Obsolete);
        let genesis = self.stored.genesis();
        let unread = genesis.first_sealed()..genesis.first_needed_with(self.first_executed.saturating_sub(1));
        batch.retain(|row| {
            let Some(value) = &row.value else { return true };
            let Some(height) = height_of(row.column, &row.key, value) else {
                return true;
            };
            self.count(Side::Expected, height, row.column, &row.key, value);
            matches!(row.column, Column::Headers | Column::Bodies | Column::History) && !unread.contains(&height)
        });
        self.target.write(batch)
    }
}
