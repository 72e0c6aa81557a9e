//! Limits the long-term rate of blocks, and lets a group that has been quiet make some at once (ADR 0040).

use crate::Settings;

/// A token bucket for blocks. It gains a token every [`Settings::seal_pause_ms`], and can save [`Settings::block_burst`] of them.
/// All times are monotonic milliseconds.
#[derive(Debug, Default)]
pub(crate) struct Pace {
    /// The time at which the next block would be due if no tokens could be saved.
    due_ms: u64,
}

impl Pace {
    /// Takes a token for a block that was begun at `began_ms`.
    pub(crate) fn count(&mut self, began_ms: u64, settings: &Settings) {
        // Blocks that were full or imported have not waited. They leave no debt, or the next leader could outwait its round.
        let paid_ms = self.due_ms.clamp(began_ms, began_ms.saturating_add(saved_ms(settings)));
        self.due_ms = paid_ms.saturating_add(settings.seal_pause_ms);
    }

    /// Returns the token of the last counted block, which was not built after all.
    pub(crate) const fn refund(&mut self, settings: &Settings) {
        self.due_ms = self.due_ms.saturating_sub(settings.seal_pause_ms);
    }

    /// Returns how long the next block must wait, which is at most [`Settings::seal_pause_ms`].
    pub(crate) const fn wait_ms(&self, now_ms: u64, settings: &Settings) -> u64 {
        self.due_ms.saturating_sub(saved_ms(settings)).saturating_sub(now_ms)
    }
}

const fn saved_ms(settings: &Settings) -> u64 {
    settings.block_burst.saturating_mul(settings.seal_pause_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings() -> Settings {
        Settings {
            block_burst: 3,
            ..Settings::default()
        }
    }

    /// Makes `count` blocks from `now_ms` on, each as early as possible, and returns their times.
    fn blocks(pace: &mut Pace, mut now_ms: u64, count: usize) -> Vec<u64> {
        let block = || {
            now_ms += pace.wait_ms(now_ms, &settings());
            pace.count(now_ms, &settings());
            now_ms
        };
        std::iter::repeat_with(block).take(count).collect()
    }

    #[test]
    fn burst_is_followed_by_the_interval_and_earned_again_by_quiet() {
        let mut pace = Pace::default();
        assert_eq!(blocks(&mut pace, 0, 6), [0, 0, 0, 0, 100, 200]);
        assert_eq!(blocks(&mut pace, 400, 3), [400, 400, 500]);
        assert_eq!(blocks(&mut pace, 9_000, 5), [9_000, 9_000, 9_000, 9_000, 9_100]);
    }

    #[test]
    fn blocks_that_have_not_waited_leave_no_debt() {
        let mut pace = Pace::default();
        (0..1_000).for_each(|_| pace.count(50, &settings()));
        assert_eq!(pace.wait_ms(50, &settings()), 100);
        pace.refund(&settings());
        assert_eq!(pace.wait_ms(50, &settings()), 0);
    }
}
