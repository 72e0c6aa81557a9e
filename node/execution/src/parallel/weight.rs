//! Decides whether a block's transactions are heavy enough for speculation, from the processor time that they take.
//!
//! Their metered work would be a poor guide. It prices the worst case, and also covers what happens outside execution,
//! such as verifying the signature and writing to the disk.

use std::time::Duration;

/// The mean processor time of a transaction from which speculation pays. Recording and validating a transaction's reads
/// costs about 7 µs, half as much as a token transfer takes (bench/README.md).
pub(super) const HEAVY: Duration = Duration::from_micros(100);
/// The least time of a sample, in multiples of the threshold. A block's first transaction is slow because it loads its
/// contract, and must not decide alone.
const SAMPLE_THRESHOLDS: u32 = 10;

/// Estimates from recent transactions of a block whether the next ones are heavy.
pub(super) struct Weight {
    /// The mean time from which transactions are heavy. With zero, all are.
    threshold: Duration,
    /// The processor time and the number of the block's transactions when the current sample began.
    sample: Option<(Duration, usize)>,
    /// The number of transactions at which to read the clock again, which takes a system call.
    next_reading: usize,
    is_heavy: bool,
}

impl Weight {
    pub(super) const fn new(threshold: Duration) -> Self {
        Self {
            threshold,
            sample: None,
            next_reading: 0,
            is_heavy: threshold.is_zero(),
        }
    }

    /// Returns whether speculation is likely to pay, now that the block has `transactions`. `time` returns the processor
    /// time of all threads that execute the block.
    pub(super) fn is_heavy(&mut self, transactions: usize, time: impl FnOnce() -> Duration) -> bool {
        if transactions < self.next_reading || self.threshold.is_zero() {
            return self.is_heavy;
        }
        let now = time();
        let (began, first) = *self.sample.get_or_insert((now, transactions));
        let count = transactions - first;
        let took = now.saturating_sub(began);
        if count > 0 && took >= self.threshold * SAMPLE_THRESHOLDS {
            self.is_heavy = took / count as u32 >= self.threshold;
            self.sample = Some((now, transactions));
        }
        self.next_reading = transactions + count.clamp(1, 16);
        self.is_heavy
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the positions before which the estimate changes, for transactions that take so many microseconds.
    fn changes(micros: impl Iterator<Item = u64>) -> Vec<usize> {
        let mut weight = Weight::new(HEAVY);
        let mut time = Duration::from_secs(7);
        let mut changes = Vec::new();
        for (position, micros) in micros.enumerate() {
            if weight.is_heavy(position, || time) != (changes.len() % 2 == 1) {
                changes.push(position);
            }
            time += Duration::from_micros(micros);
        }
        changes
    }

    #[test]
    fn estimate_follows_the_block_and_ignores_a_slow_first_transaction() {
        let times = |micros, count| std::iter::repeat_n(micros, count);
        assert_eq!(changes(times(600, 1).chain(times(30, 999))), [0; 0]);
        assert_eq!(changes(times(2_000, 100)), [1]);
        let mixed = changes(times(30, 200).chain(times(300, 200)).chain(times(30, 200)));
        assert!(matches!(mixed[..], [201..=240, 401..=480]), "{mixed:?}");
    }
}
