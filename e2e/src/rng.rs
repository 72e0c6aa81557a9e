//! Numbers that are the same in every run (Marsaglia's xorshift).

use std::time::Duration;

/// The random numbers of one case.
#[derive(Clone, Debug)]
pub struct SeededRng(u64);

impl Default for SeededRng {
    fn default() -> Self {
        Self(0x9e37_79b9_7f4a_7c15)
    }
}

impl SeededRng {
    /// The same seed gives the same sequence.
    pub fn of(seed: u64) -> Self {
        // Never zero, which would stay zero.
        let mut rng = Self(Self::default().0 ^ (seed << 1));
        rng.below(1);
        rng
    }

    /// One of the first `end` numbers.
    pub fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % end
    }

    /// The same, as an index.
    pub fn index(&mut self, end: usize) -> usize {
        usize::try_from(self.below(end as u64)).unwrap_or(0)
    }

    /// Less than so many milliseconds.
    pub fn milliseconds(&mut self, end: u64) -> Duration {
        Duration::from_millis(self.below(end))
    }
}
