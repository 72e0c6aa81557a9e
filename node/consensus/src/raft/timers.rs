//! Raft's timers. All lengths follow from the group's `timeout`, and none affects safety.

use super::core::Raft;
use crate::{Output, Timer};

impl Raft {
    pub(super) fn set_timer(&mut self, timer: Timer, after_ms: u64) {
        self.deadlines
            .insert(timer, self.now.monotonic_ms.saturating_add(after_ms));
        self.out.push(Output::Timer { timer, after_ms });
    }

    pub(super) fn cancel_timers(&mut self) {
        let running = std::mem::take(&mut self.deadlines).into_keys();
        self.out.extend(running.map(|timer| Output::Cancel { timer }));
    }

    pub(super) fn on_wake(&mut self, timer: Timer) {
        let Some(due_ms) = self.deadlines.remove(&timer) else {
            return;
        };
        match timer {
            _ if self.now.monotonic_ms < due_ms => self.set_timer(timer, due_ms - self.now.monotonic_ms),
            Timer::Round => self.on_round_timer(),
            Timer::Resend => self.beat(),
            _ => {}
        }
    }

    /// A third of the timeout, and half as much again after each failure.
    pub(super) fn backoff_ms(&self, failures: u64) -> u64 {
        self.settings.round_ms(failures).div_ceil(3)
    }

    pub(super) fn heartbeat_ms(&self) -> u64 {
        self.backoff_ms(0).div_ceil(4)
    }

    /// How long a leader may be silent. It grows while terms fail to decide a block, so that a slow network gets enough time; but not in an
    /// idle group, where restarts alone raise the term.
    pub(super) fn patience_ms(&self) -> u64 {
        let is_busy = self.has_work() || self.height.candidates.len() > 0;
        self.backoff_ms(if is_busy { self.elections().saturating_sub(1) } else { 0 })
    }

    /// The election timeout: up to half as much again as the patience.
    pub(super) fn election_ms(&self) -> u64 {
        self.patience_ms() + self.share_of(self.patience_ms() / 2)
    }

    /// The wait of a node that knows of no leader.
    pub(super) fn turn_ms(&self) -> u64 {
        self.share_of(self.patience_ms() / 3)
    }

    /// Takes the place of Raft's random timeouts: each sealer waits another share of `ms`, and the order turns with each term.
    fn share_of(&self, ms: u64) -> u64 {
        let count = self.sealers.len().max(1) as u64;
        let index = self.sealers.index_of(&self.me).unwrap_or(0) as u64;
        ms * (1 + (index + self.term.current % count) % count) / count
    }
}
