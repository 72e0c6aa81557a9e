//! The only randomness of a run: everything follows from its seed.

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// A seeded stream of choices.
#[derive(Clone, Debug)]
pub struct Random(ChaCha8Rng);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(ChaCha8Rng::seed_from_u64(seed))
    }

    /// A stream of its own, so that a change in one part of the simulator leaves the others' choices alone.
    pub fn fork(&mut self) -> Self {
        Self::new(self.any())
    }

    pub fn any(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// A number below `bound`; 0 when that is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.any().checked_rem(bound).unwrap_or_default()
    }

    /// A position in a list of this length.
    pub fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.below(length as u64)).unwrap_or_default()
    }

    /// A number from `low` to `high`, both included.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low) + 1)
    }

    /// True with a probability of `cases` / 1000.
    pub fn per_mille(&mut self, cases: u64) -> bool {
        self.below(1_000) < cases
    }

    /// A random element; `None` if there is none.
    pub fn choose<T>(&mut self, elements: impl IntoIterator<Item = T>) -> Option<T> {
        let mut elements = Vec::from_iter(elements);
        (!elements.is_empty()).then(|| elements.swap_remove(self.index(elements.len())))
    }

    /// Inverts one random bit, unless there are no bytes.
    pub fn flip_bit(&mut self, bytes: &mut [u8]) {
        if let Some(byte) = bytes.get_mut(self.index(bytes.len())) {
            *byte ^= 1 << self.below(8);
        }
    }

    /// A different number: usually a neighbour, and sometimes a distant or an extreme one.
    pub fn near(&mut self, number: u64) -> u64 {
        let distance = [1, 1, 1, 1, 2, 3, self.below(1_000), self.below(100_000)][self.index(8)];
        let other = match self.below(12) {
            0 => 0,
            1 => u64::MAX - self.below(2),
            2..7 => number.saturating_sub(distance),
            _ => number.saturating_add(distance),
        };
        if other == number { number ^ 1 } else { other }
    }

    /// The elements in a random order.
    pub fn shuffled<T>(&mut self, elements: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut elements = Vec::from_iter(elements);
        for last in 1..elements.len() {
            elements.swap(last, self.index(last + 1));
        }
        elements
    }

    /// A random subset.
    pub fn subset(&mut self, length: usize) -> Vec<bool> {
        (0..length).map(|_| self.per_mille(500)).collect()
    }
}
