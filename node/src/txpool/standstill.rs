//! Whether a group stands still: executable transactions wait, no quorum votes, and no block comes. Waiting transactions alone prove nothing, since a
//! client can send one that no block takes.

/// Follows a group from one look to the next. Times are monotonic, in milliseconds.
#[derive(Debug, Default)]
pub(super) struct Standstill {
    height: Option<u64>,
    moved_ms: u64,
    stood_ms: u64,
}

impl Standstill {
    /// Notes one look.
    pub(super) fn update(&mut self, now_ms: u64, height: u64, has_work: bool) {
        match self.height.replace(height) == Some(height) && has_work {
            true => self.stood_ms = now_ms,
            false => self.moved_ms = now_ms,
        }
    }

    /// When the group was last seen to stand still.
    pub(super) const fn last_seen_ms(&self) -> u64 {
        self.stood_ms
    }

    /// For how long it had stood still at the last look.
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
        let looks = [
            (10, 1, false),
            (20, 1, false),
            (30, 1, true),
            (40, 1, true),
            (50, 2, true),
        ];
        let durations = looks.map(|(now_ms, height, has_work)| {
            standstill.update(now_ms, height, has_work);
            standstill.duration_ms()
        });
        assert_eq!(durations, [0, 0, 10, 20, 0]);
    }
}
