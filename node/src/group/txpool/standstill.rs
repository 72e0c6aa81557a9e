//! Detects a standstill: executable transactions wait, no quorum votes, and the height is unchanged. Waiting transactions alone are not
//! enough, because a client can send one that no block includes.

/// Compares consecutive samples. Times are monotonic, in milliseconds.
#[derive(Debug, Default)]
pub(super) struct Standstill {
    height: Option<u64>,
    moved_ms: u64,
    stood_ms: u64,
}

impl Standstill {
    pub(super) fn update(&mut self, now_ms: u64, height: u64, has_work: bool) {
        if self.height.replace(height) == Some(height) && has_work {
            self.stood_ms = now_ms;
        } else {
            self.moved_ms = now_ms;
        }
    }

    /// The time of the last sample that showed a standstill.
    pub(super) const fn last_seen_ms(&self) -> u64 {
        self.stood_ms
    }

    /// The duration of the standstill at the last sample.
    pub(super) const fn duration_ms(&self) -> u64 {
        self.stood_ms.saturating_sub(self.moved_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standstill_grows_only_while_work_waits_at_one_height() {
        let mut standstill = Standstill::default();
        let samples = [
            (10, 1, false),
            (20, 1, false),
            (30, 1, true),
            (40, 1, true),
            (50, 2, true),
        ];
        let durations = samples.map(|(now_ms, height, has_work)| {
            standstill.update(now_ms, height, has_work);
            standstill.duration_ms()
        });
        assert_eq!(durations, [0, 0, 10, 20, 0]);
    }
}
