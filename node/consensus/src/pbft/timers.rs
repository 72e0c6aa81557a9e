//! Decides when PBFT's timers run and how long they last. The round timer ends a view that makes no progress, and the
//! resend timer repeats messages that may have been lost.

use std::collections::BTreeSet;

use althing_types::NodeId;

use super::{Message, Pbft, Phase};
use crate::{Now, Output, PersistId, Settings, Timer, To};

/// A timer's deadline, kept in order to detect early (rounded) and stale wake-ups.
#[derive(Debug, Default)]
pub(super) struct Deadline {
    due_ms: Option<u64>,
}

impl Deadline {
    pub(super) fn set(&mut self, now: Now, after_ms: u64, timer: Timer, out: &mut Vec<Output>) {
        self.due_ms = Some(now.monotonic_ms.saturating_add(after_ms));
        out.push(Output::Timer { timer, after_ms });
    }

    pub(super) fn set_if_idle(&mut self, now: Now, after_ms: u64, timer: Timer, out: &mut Vec<Output>) {
        if self.due_ms.is_none() {
            self.set(now, after_ms, timer, out);
        }
    }

    pub(super) fn cancel(&mut self, timer: Timer, out: &mut Vec<Output>) {
        if self.due_ms.take().is_some() {
            out.push(Output::Cancel { timer });
        }
    }

    /// Returns whether the deadline has passed, and clears it if so. After an early wake-up, sets the timer again for
    /// the remaining time.
    pub(super) fn is_due(&mut self, now: Now, timer: Timer, out: &mut Vec<Output>) -> bool {
        match self.due_ms {
            None => false,
            Some(due) if now.monotonic_ms >= due => {
                self.due_ms = None;
                true
            }
            Some(due) => {
                out.push(Output::Timer {
                    timer,
                    after_ms: due - now.monotonic_ms,
                });
                false
            }
        }
    }

    /// Handles the wake-up of a timer that has no action of its own: clears the deadline if it has passed, and
    /// otherwise sets the timer again.
    pub(super) fn wake(&mut self, now: Now, timer: Timer, out: &mut Vec<Output>) {
        self.is_due(now, timer, out);
    }
}

/// The timeout of a view. It pauses while no block is needed, and then resumes with the remaining time. If it restarted
/// instead, a client could postpone it for ever by replacing its pending transactions.
#[derive(Debug, Default)]
struct RoundTimer {
    deadline: Deadline,
    /// The monotonic time at which the timer was last started or resumed.
    resumed_ms: u64,
    /// How long the timer had already run in this view when it was last paused.
    spent_ms: u64,
}

impl RoundTimer {
    /// Starts the timer for the part of `length_ms` that is not yet spent. Does nothing if it is already running.
    fn resume(&mut self, now: Now, length_ms: u64, out: &mut Vec<Output>) {
        if self.deadline.due_ms.is_none() {
            self.resumed_ms = now.monotonic_ms;
            self.deadline
                .set(now, length_ms.saturating_sub(self.spent_ms), Timer::Round, out);
        }
    }

    fn pause(&mut self, now: Now, out: &mut Vec<Output>) {
        if self.deadline.due_ms.is_some() {
            self.spent_ms += now.monotonic_ms.saturating_sub(self.resumed_ms);
        }
        self.deadline.cancel(Timer::Round, out);
    }

    fn restart(&mut self, now: Now, length_ms: u64, out: &mut Vec<Output>) {
        *self = Self::default();
        self.resume(now, length_ms, out);
    }

    fn reset(&mut self, out: &mut Vec<Output>) {
        self.spent_ms = 0;
        self.deadline.cancel(Timer::Round, out);
    }
}

/// The deadlines of PBFT's four timers.
#[derive(Debug, Default)]
pub(super) struct Timers {
    round: RoundTimer,
    pub(super) seal: Deadline,
    pub(super) resend: Deadline,
    pub(super) behind: Deadline,
}

impl Timers {
    pub(super) fn running(&self) -> Vec<Timer> {
        let all = [
            (&self.round.deadline, Timer::Round),
            (&self.seal, Timer::Seal),
            (&self.resend, Timer::Resend),
            (&self.behind, Timer::Behind),
        ];
        all.into_iter()
            .filter(|(deadline, _)| deadline.due_ms.is_some())
            .map(|(_, timer)| timer)
            .collect()
    }

    pub(super) fn end_round(&mut self, out: &mut Vec<Output>) {
        self.round.reset(out);
        self.seal.cancel(Timer::Seal, out);
        self.resend.cancel(Timer::Resend, out);
    }

    pub(super) fn end_height(&mut self, out: &mut Vec<Output>) {
        self.end_round(out);
        self.behind.cancel(Timer::Behind, out);
    }
}

impl Pbft {
    /// Starts and stops the timers as the current state requires. It is called at the end of each step.
    pub(super) fn update_timers(&mut self) {
        if self.round_timer_runs() {
            let after_ms = self.round_ms();
            self.timers.round.resume(self.now, after_ms, &mut self.out);
        } else {
            self.timers.round.pause(self.now, &mut self.out);
        }
        if self.resend_timer_runs() {
            let after_ms = self.settings.resend_ms;
            self.timers
                .resend
                .set_if_idle(self.now, after_ms, Timer::Resend, &mut self.out);
        } else {
            self.timers.resend.cancel(Timer::Resend, &mut self.out);
        }
        self.update_step_timer();
        self.update_behind_timer();
    }

    /// Returns whether the round timer should be running.
    ///
    /// It runs only if a block is expected: a valid proposal was seen at this height, a heartbeat or a forwarded
    /// transaction is pending, or f + 1 round changes arrived. A view entered by a round change must also have been
    /// reached by a quorum (PBFT 4.5.2), so that an isolated node does not keep advancing its view. In Aura a block is
    /// always expected, and the timer starts with the leader's time slot.
    fn round_timer_runs(&self) -> bool {
        let view = self.round.slot.view;
        let changed = self.round.round_changes.count_from(view.max(1)) >= self.weak_quorum();
        let reason = self.round.proposal_seen || self.reasons.wait_for_leader() || changed || self.block_is_scheduled();
        let has_begun = self.round.accepted.is_some() || self.until_step_ms() == 0;
        let quorum_in_view =
            view == 0 || self.round.accepted.is_some() || self.present_from(view).len() >= self.quorum();
        self.may_vote() && reason && has_begun && quorum_in_view
    }

    /// Returns the sealers, including this one, that have reached this view. Votes count as well as round changes, because a sealer that
    /// follows a justified proposal sends no round change.
    pub(super) fn present_from(&self, view: u64) -> BTreeSet<NodeId> {
        let round = &self.round;
        let changed = round.round_changes.senders_from(view);
        let voted = round
            .prepares
            .senders_from(view)
            .chain(round.commits.senders_from(view));
        changed.chain(voted).chain([self.me]).collect()
    }

    /// Returns the timeout of the current round, in milliseconds.
    ///
    /// If the leader is disconnected or timed out when it last led, the timeout is short until a proposal arrives, so
    /// that a dead sealer does not cost a full timeout at every n-th height. Local information suffices, because
    /// timeouts do not affect safety. This applies only to the first rotation of leaders, so that a slow network
    /// eventually gets enough time.
    fn round_ms(&self) -> u64 {
        let view = self.round.slot.view;
        let full = self.settings.round_ms(view);
        let first_rotation = usize::try_from(view).is_ok_and(|view| view < self.sealers.len());
        let short = self.settings.timeout_ms_absent;
        let connected = match self
            .leader()
            .filter(|leader| *leader != self.me && first_rotation && self.round.accepted.is_none())
        {
            Some(leader) if !self.connected.contains(&leader) => return full.min(short),
            // A leader that has returned still waits for the minimum block interval. With a shorter timeout it would
            // miss every later turn too.
            Some(leader) if self.missed.contains(&leader) => full.min(short.max(2 * self.settings.seal_pause_ms)),
            _ => full,
        };
        connected.max(self.turn_ms())
    }

    /// Restarts the round timer with its full duration, after a proposal.
    pub(super) fn extend_round_timer(&mut self) {
        if self.may_vote() {
            let after_ms = self.settings.round_ms(self.round.slot.view);
            self.timers.round.restart(self.now, after_ms, &mut self.out);
        }
    }

    /// Applies a new timeout. `update_timers` then restarts the cancelled round timer.
    pub(super) fn on_timeout(&mut self, timeout_ms: u64) {
        let agreed = Settings::with_timeout_ms(timeout_ms).timeout_ms;
        if self.settings.timeout_ms != agreed {
            self.settings.timeout_ms = agreed;
            self.timers.round.reset(&mut self.out);
        }
    }

    pub(super) fn on_round_timer(&mut self) {
        if !self.timers.round.deadline.is_due(self.now, Timer::Round, &mut self.out) || !self.round_timer_runs() {
            return;
        }
        self.round.timed_out = true;
        if let Some(leader) = self.leader().filter(|leader| *leader != self.me) {
            self.missed.insert(leader);
        }
        self.abandon_view();
    }

    /// Returns whether this node has messages to resend periodically. That is only so above view 0, where the network
    /// or a leader has already failed: the round change is resent until the leader proposes, and votes until the view
    /// ends.
    fn resend_timer_runs(&self) -> bool {
        self.may_vote() && (self.repeats_change() || !self.votes_to_repeat().is_empty())
    }

    fn votes_to_repeat(&self) -> Vec<(Message, Option<PersistId>)> {
        let view = self.round.slot.view;
        [Phase::Prepare, Phase::Commit]
            .iter()
            .filter_map(|phase| self.round.own.get(phase))
            .filter(|own| view > 0 && own.view == view)
            .map(|own| (own.message.clone(), own.after))
            .collect()
    }

    fn repeats_change(&self) -> bool {
        let view = self.round.slot.view;
        let current = self
            .round
            .own_change
            .as_ref()
            .is_some_and(|own| own.change.slot.view == view);
        current && self.round.accepted.is_none() && !self.round.has_signed(Phase::Propose, view)
    }

    pub(super) fn on_resend_timer(&mut self) {
        if !self.timers.resend.is_due(self.now, Timer::Resend, &mut self.out) || !self.may_vote() {
            return;
        }
        if self.repeats_change() {
            self.send_round_change();
        }
        for (vote, after) in self.votes_to_repeat() {
            self.send(To::All, &vote, after);
        }
    }
}
