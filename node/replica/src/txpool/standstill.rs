//! Detects that a group is stalled: executable transactions are pending, but the height does not change.
//!
//! While a quorum is live, that alone proves little. A client can send a transaction that no block includes, which
//! would then raise an alarm and never expire. The node therefore first *probes* the group with an empty transaction of
//! its own (see `liveness`). A healthy group responds with a block.

/// How long transactions may wait without a new block before the group counts as stalled even though a quorum appears
/// live, in milliseconds. This is ten consensus rounds of the usual length.
pub const STANDSTILL_MS: u64 = 30_000;
/// How long transactions may wait without a new block before the node tests the group with an empty transaction, in
/// milliseconds.
const PROBE_MS: u64 = 10_000;

/// Detects a stalled group from periodic samples of the pool and the ledger's height. Times are milliseconds on the
/// monotonic clock.
#[derive(Clone, Copy, Debug, Default)]
pub struct Standstill {
    /// The ledger height at which executable transactions are waiting, and the time at which they were first seen at
    /// that height. It is `None` if the last sample found none.
    waiting: Option<(u64, u64)>,
    sampled_ms: u64,
    has_quorum: bool,
    stood_ms: u64,
}

impl Standstill {
    pub(super) fn update(&mut self, now_ms: u64, height: u64, has_work: bool, has_quorum: bool) {
        let before = self.waiting.filter(|(at, _)| *at == height);
        self.waiting = has_work.then(|| before.unwrap_or((height, now_ms)));
        self.sampled_ms = now_ms;
        self.has_quorum = has_quorum;
        if self.duration_ms(height) > 0 {
            self.stood_ms = now_ms;
        }
    }

    /// Returns the time of the last sample at which the group was stalled, or 0 if there was none.
    pub(super) const fn last_seen_ms(&self) -> u64 {
        self.stood_ms
    }

    /// Returns how long the group had been stalled at the last sample, in milliseconds. Returns 0 if it was not stalled
    /// or the ledger's `height` has changed since.
    pub fn duration_ms(&self, height: u64) -> u64 {
        match self.waited_ms(height) {
            ..STANDSTILL_MS if self.has_quorum => 0,
            waited_ms => waited_ms,
        }
    }

    /// Returns whether the node should submit an empty transaction to test whether the group is stalled. Without a live
    /// quorum no test is needed, because the group cannot produce blocks.
    pub fn needs_probe(&self, height: u64) -> bool {
        self.has_quorum && self.waited_ms(height) >= PROBE_MS
    }

    fn waited_ms(&self, height: u64) -> u64 {
        let waiting = self.waiting.filter(|(at, _)| *at == height);
        waiting.map_or(0, |(_, since_ms)| self.sampled_ms.saturating_sub(since_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes a sample of height and work every ten seconds; gives the standstill's seconds, and whether a probe is due.
    fn sampled<const N: usize>(has_quorum: bool, samples: [(u64, bool); N]) -> [(u64, bool); N] {
        let mut standstill = Standstill::default();
        let mut now_ms = 0;
        samples.map(|(height, has_work)| {
            now_ms += 10_000;
            standstill.update(now_ms, height, has_work, has_quorum);
            assert_eq!(standstill.duration_ms(height + 1), 0, "a block ends it at once");
            (standstill.duration_ms(height) / 1_000, standstill.needs_probe(height))
        })
    }

    #[test]
    fn standstill_grows_only_while_work_waits_at_one_height() {
        let samples = [(1, false), (1, true), (1, true), (1, true), (2, true), (2, false)];
        assert_eq!(sampled(false, samples), [0, 0, 10, 20, 0, 0].map(|it| (it, false)));
    }

    #[test]
    fn group_with_a_quorum_is_stalled_after_a_vain_probe() {
        assert_eq!(
            sampled(true, [(1, true); 5]),
            [(0, false), (0, true), (0, true), (30, true), (40, true)]
        );
    }

    #[test]
    fn unwanted_transaction_is_no_standstill_when_probes_succeed() {
        let samples = [1, 1, 2, 2, 3, 3].map(|height| (height, true));
        assert_eq!(sampled(true, samples).map(|(seconds, _)| seconds), [0; 6]);
    }
}
