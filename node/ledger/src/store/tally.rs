//! Finds the few rows by which two streams differ, in constant memory and whatever their order: an invertible Bloom lookup table.
//!
//! Each row is added to three cells, and each row of the other stream is subtracted. A cell that is left with one row shows it, and taking that
//! out of its other cells uncovers more.

use std::hash::{BuildHasher, RandomState};

/// The number of cells in each of the invertible Bloom lookup table's three parts. The table takes 3 MiB and can
/// identify about twice this many differing rows.
const CELLS: usize = 8_192;
/// The size of a row's identifier in 64-bit words. It holds the row's column, the key's length, and as much of the key
/// as fits.
const NAME_WORDS: usize = 12;
const KEY_BYTES_MAX: usize = 8 * NAME_WORDS - 2;

/// A cell of the invertible Bloom lookup table: the sums of the identifiers, content hashes and checksums of its rows,
/// and their count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Cell {
    name: [u64; NAME_WORDS],
    contents: u64,
    checksum: u64,
    count: u64,
}

impl Cell {
    /// Adds `other`, multiplied by `factor`, to this cell. The arithmetic wraps, so a factor of `u64::MAX` subtracts.
    fn add(&mut self, other: &Self, factor: u64) {
        let add = |sum: &mut u64, word: u64| *sum = sum.wrapping_add(word.wrapping_mul(factor));
        self.name
            .iter_mut()
            .zip(other.name)
            .for_each(|(sum, word)| add(sum, word));
        add(&mut self.contents, other.contents);
        add(&mut self.checksum, other.checksum);
        add(&mut self.count, other.count);
    }
}

/// The origin of a compared row: the rebuilt ledger (`Expected`) or the external database (`Stored`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    Expected,
    Stored,
}

/// A row that occurs in only one of the two compared sets.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Unmatched {
    pub(super) kind: u8,
    pub(super) key: Vec<u8>,
    pub(super) side: Side,
}

/// An invertible Bloom lookup table, which finds the differences between two sets of rows in constant memory.
#[derive(Debug)]
pub(super) struct Tally {
    cells: Vec<Cell>,
    /// The hasher for rows. It is randomly keyed for each comparison, so that an attacker cannot construct colliding
    /// rows.
    hasher: RandomState,
}

impl Tally {
    pub(super) fn new() -> Self {
        Self {
            cells: vec![Cell::default(); 3 * CELLS],
            hasher: RandomState::new(),
        }
    }

    pub(super) fn add(&mut self, side: Side, kind: u8, key: &[u8], value: &[u8]) {
        let mut bytes = [0; 8 * NAME_WORDS];
        let named = [kind, key.len().min(KEY_BYTES_MAX) as u8]
            .into_iter()
            .chain(key.iter().copied());
        bytes.iter_mut().zip(named).for_each(|(to, byte)| *to = byte);
        let mut name = [0; NAME_WORDS];
        let words = name.iter_mut().zip(bytes.as_chunks().0);
        words.for_each(|(to, word)| *to = u64::from_be_bytes(*word));
        let contents = self.hasher.hash_one((key, value));
        let row = Cell {
            name,
            contents,
            checksum: self.hasher.hash_one((name, contents)),
            count: 1,
        };
        self.apply(&row, if side == Side::Expected { 1 } else { u64::MAX });
    }

    fn apply(&mut self, row: &Cell, factor: u64) {
        for part in 0..3 {
            let index = part * CELLS + (row.checksum >> (20 * part)) as usize % CELLS;
            if let Some(cell) = self.cells.get_mut(index) {
                cell.add(row, factor);
            }
        }
    }

    /// If cell `index` holds exactly one row, returns that row and its sign: 1 if it was added, or `u64::MAX` if it was
    /// subtracted.
    fn single(&self, index: usize) -> Option<(Cell, u64)> {
        let cell = self.cells.get(index).filter(|it| matches!(it.count, 1 | u64::MAX))?;
        let mut row = Cell::default();
        row.add(cell, cell.count);
        (row.checksum == self.hasher.hash_one((row.name, row.contents))).then_some((row, cell.count))
    }

    /// Returns the rows that occur in only one of the two sets, sorted, and whether that list is complete.
    pub(super) fn finish(mut self) -> (Vec<Unmatched>, bool) {
        let mut found = Vec::new();
        loop {
            let before = found.len();
            for index in 0..self.cells.len() {
                let Some((row, factor)) = self.single(index) else {
                    continue;
                };
                self.apply(&row, factor.wrapping_neg());
                let mut bytes = row.name.into_iter().flat_map(u64::to_be_bytes);
                let [kind, length] = [(); 2].map(|()| bytes.next().unwrap_or_default());
                found.push(Unmatched {
                    kind,
                    key: bytes.take(length.into()).collect(),
                    side: if factor == 1 { Side::Expected } else { Side::Stored },
                });
            }
            if found.len() == before {
                found.sort_unstable();
                return (found, self.cells.iter().all(|cell| *cell == Cell::default()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stored side lacks the first rows of 100,000.
    fn without(missing: u32) -> (Vec<Unmatched>, bool) {
        let mut tally = Tally::new();
        for (side, from) in [(Side::Expected, 0), (Side::Stored, missing)] {
            (from..100_000).for_each(|row| tally.add(side, 7, &row.to_be_bytes(), b"value"));
        }
        tally.finish()
    }

    #[test]
    fn few_differences_are_named_and_many_are_noticed() {
        let (found, is_complete) = without(20);
        let keys: Vec<_> = found.into_iter().map(|it| (it.kind, it.key, it.side)).collect();
        let missing = (0..20_u32).map(|row| (7, row.to_be_bytes().to_vec(), Side::Expected));
        assert_eq!((keys, is_complete), (missing.collect(), true));
        assert!(!without(90_000).1);
    }
}
