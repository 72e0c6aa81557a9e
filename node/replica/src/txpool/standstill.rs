//! Detects a standstill: executable transactions wait, and the height is unchanged.
//!
//! While a quorum is live, that alone proves little: a client can send a transaction that no block includes, which would then raise an
//! alarm and never expire. So the node first *probes* the group with an empty transaction of its own (`liveness`). A group that works
//! answers with a block.

/// The wait that counts as a standstill whatever the sealers report: ten rounds of the usual length.
pub const STANDSTILL_MS: u64 = 30_000;
/// The wait after which the group is probed.
const PROBE_MS: u64 = 10_000;

/// Compares consecutive samples. Times are monotonic, in milliseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Standstill {
    /// The height at which the last sample found work, and the first sample that found it there.
    waiting: Option<(u64, u64)>,
    sampled_ms: u64,
    has_quorum: bool,
    stood_ms: u64,
}

impl Standstill {
    pub(super) fn update(&mut self, now_ms: u64, height: u64, has_work: bool, has_quorum: bool) {
        let before = self.waiting.filter(|(at, _)| *at == height);
        self.waiting = has_work.then(|| before.unwrap_or((height, now_ms)));
        (self.sampled_ms, self.has_quorum) = (now_ms, has_quorum);
        if self.duration_ms(height) > 0 {
            self.stood_ms = now_ms;
        }
    }

    /// The time of the last sample that showed a standstill.
    pub(super) const fn last_seen_ms(&self) -> u64 {
        self.stood_ms
    }

    /// The duration of the standstill at the last sample; 0 as soon as the ledger has another `height`.
    pub fn duration_ms(&self, height: u64) -> u64 {
        match self.waited_ms(height) {
            ..STANDSTILL_MS if self.has_quorum => 0,
            waited_ms => waited_ms,
        }
    }

    /// Without a quorum there is nothing to find out.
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
    fn group_with_a_quorum_stands_still_after_a_vain_probe() {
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
