//! Turns bytes into the decisions that make up a case.

use std::ops::RangeInclusive;

use arbitrary::Unstructured;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The number of bytes that a seed expands to. Hardly any case uses them all.
const SEED_BYTES: usize = 8 << 10;

/// Expands a seed into the bytes from which a case is drawn.
pub fn bytes_of_seed(seed: u64) -> Vec<u8> {
    let mut bytes = vec![0; SEED_BYTES];
    ChaCha8Rng::seed_from_u64(seed).fill_bytes(&mut bytes);
    bytes
}

/// A sequence of decisions that is read from bytes.
///
/// A zero byte selects the first alternative, and so does the end of the bytes. Callers list the simplest alternative
/// first, so that every input gives a finite case, and so that clearing bytes simplifies a case.
#[derive(Debug)]
pub struct Choices<'a>(Unstructured<'a>);

impl<'a> Choices<'a> {
    pub fn new(bytes: &'a [u8]) -> Self {
        Self(Unstructured::new(bytes))
    }

    pub(crate) fn number(&mut self, range: RangeInclusive<u64>) -> u64 {
        let first = *range.start();
        self.0.int_in_range(range).unwrap_or(first)
    }

    /// Returns an index into a list of `length` elements, which must not be empty.
    pub(crate) fn index(&mut self, length: usize) -> usize {
        self.number(0..=length as u64 - 1) as usize
    }

    /// Returns true in about one of `cases` cases.
    pub(crate) fn one_in(&mut self, cases: u64) -> bool {
        self.number(1..=cases) == cases
    }

    pub(crate) fn pick<T: Clone>(&mut self, alternatives: &[T]) -> T {
        alternatives[self.index(alternatives.len())].clone()
    }

    /// Picks one of the `usual` alternatives, and in one of twelve cases one of the `extreme` ones.
    pub(crate) fn mostly<T: Clone>(&mut self, usual: &[T], extreme: &[T]) -> T {
        let alternatives = if self.one_in(12) { extreme } else { usual };
        self.pick(alternatives)
    }

    /// Returns a list whose length is in `lengths`, with elements from `draw`.
    pub(crate) fn list<T>(&mut self, lengths: RangeInclusive<u64>, mut draw: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.number(lengths)).map(|_| draw(self)).collect()
    }

    /// Returns up to `length_max` bytes of the input itself, which lets a fuzzer discover formats.
    pub(crate) fn bytes(&mut self, length_max: u64) -> Vec<u8> {
        self.list(0..=length_max, |choices| choices.number(0..=255) as u8)
    }
}
