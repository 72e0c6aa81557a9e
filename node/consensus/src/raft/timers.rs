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

    /// Returns a waiting time in milliseconds: a third of the group's timeout, multiplied by 1.5 for each failure, up
    /// to a limit.
    pub(super) fn backoff_ms(&self, failures: u64) -> u64 {
        self.settings.round_ms(failures).div_ceil(3)
    }

    pub(super) fn heartbeat_ms(&self) -> u64 {
        self.backoff_ms(0).div_ceil(4)
    }

    /// Returns how many milliseconds a leader may be silent before followers suspect it. The time grows while terms
    /// fail to decide a block, so that a slow network gets enough. It does not grow in an idle group, where restarts
    /// alone raise the term.
    pub(super) fn patience_ms(&self) -> u64 {
        let is_busy = self.has_work() || self.height.candidates.len() > 0;
        self.backoff_ms(if is_busy { self.elections().saturating_sub(1) } else { 0 })
    }

    /// Returns this node's election timeout in milliseconds: the time for which a leader may be silent, plus up to 50%
    /// that differs between sealers.
    pub(super) fn election_ms(&self) -> u64 {
        self.patience_ms() + self.share_of(self.patience_ms() / 2)
    }

    /// Returns how many milliseconds a node that knows of no leader waits before it starts an election.
    pub(super) fn turn_ms(&self) -> u64 {
        self.share_of(self.patience_ms() / 3)
    }

    /// Returns a fraction of `ms` that differs for each sealer and rotates with the term. It is the deterministic
    /// replacement for Raft's random timeouts.
    fn share_of(&self, ms: u64) -> u64 {
        let count = self.sealers.len().max(1) as u64;
        let index = self.sealers.index_of(&self.me).unwrap_or(0) as u64;
        ms * (1 + (index + self.term.current % count) % count) / count
    }
}
