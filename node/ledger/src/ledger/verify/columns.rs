//! Reads the stored rows, column by column.

use super::state::OLD_VALUE;
use super::tally::Side;
use super::{ADDED, Check, OVERWRITTEN, Progress, Stop};
use crate::copy::{FoundVotes, height_of, is_intact_vote};
use crate::keys;
use crate::storage::Column;

/// The vote log changes while it is read, so only a fault that stays is one.
const READS_OF_VOTES: usize = 50;

impl Check<'_> {
    pub(super) fn columns(&mut self) -> Result<(), Stop> {
        for column in Column::ALL {
            match column {
                Column::Accounts | Column::Slots => {}
                Column::Votes => self.votes()?,
                _ => self.column(column)?,
            }
        }
        Ok(())
    }

    pub(super) fn count(&mut self, column: Column) {
        self.verdict.rows += 1;
        if self.verdict.rows.is_multiple_of(256) {
            let done = self.verdict.rows;
            (self.of.progress)(Progress::Rows { column, done });
        }
    }

    fn column(&mut self, column: Column) -> Result<(), Stop> {
        let (of, mut head) = (self.of, self.verdict.height);
        for row in of.store.iterate(column, &[]) {
            let (key, value) = row?;
            self.count(column);
            match block_of(column, &key, &value) {
                // Written since the check began, unless there is still no such block.
                Some(height) if height > self.verdict.height => {
                    if height > head {
                        head = of.head()?;
                    }
                    if height > head {
                        self.note(column, &key, ADDED);
                    }
                }
                _ => self.row(column, &key, &value),
            }
        }
        Ok(())
    }

    fn row(&mut self, column: Column, key: &[u8], value: &[u8]) {
        match column {
            Column::Meta if OVERWRITTEN.contains(&key) || key == keys::MIGRATION || key.starts_with(keys::OWN) => {}
            // Several blocks may write the same row, so these cannot be counted. A genesis of the SM edition chooses the hash of code.
            Column::Code | Column::Trie => {
                let is_keccak = || column == Column::Code && alloy_primitives::keccak256(value)[..] == *key;
                if (self.of.hash)(value)[..] != *key && !is_keccak() {
                    self.note(column, key, "its key is not the hash of its value");
                }
            }
            Column::History => {
                self.tally.add(Side::Stored, column as u8, key, &[]);
                self.tally.add(Side::Stored, OLD_VALUE, key, value);
            }
            _ => self.tally.add(Side::Stored, column as u8, key, value),
        }
    }

    fn votes(&mut self) -> Result<(), Stop> {
        let (store, before) = (self.of.store, self.findings.len());
        for row in store.iterate(Column::Votes, &[]) {
            let (key, value) = row?;
            self.count(Column::Votes);
            if !is_intact_vote(&key, &value) {
                self.note(Column::Votes, &key, "it does not match its checksum");
            }
        }
        for _ in 0..READS_OF_VOTES {
            if self.findings.len() > before || FoundVotes::read(store)?.is_complete() {
                return Ok(());
            }
        }
        self.note(Column::Votes, &[], "one of its rows is missing, or was put back");
        Ok(())
    }
}

/// The block that has written a row, according to the row.
fn block_of(column: Column, key: &[u8], value: &[u8]) -> Option<u64> {
    match key.strip_prefix(keys::SEALERS).filter(|_| column == Column::Meta) {
        Some(inverted) => Some((!keys::leading_height(inverted)?).saturating_sub(1)),
        None => height_of(column, key, value),
    }
}
