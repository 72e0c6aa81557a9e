//! The block schedule: who leads a view, when it may propose, and which block times are acceptable.
//!
//! Without [`Settings::steps`], the leader follows from the height and blocks are made on demand. With it, the schedule
//! is Aura's: time is divided into fixed *steps*, which the sealers own in rotation (ADR 0075).
//!
//! In both cases a view counts failed rounds, not steps. It does not depend on a clock, so the rules for changing it
//! are the same. View `v` belongs to the step `parent's step + 1 + v`. If that step is long past, its leader has since
//! owned a later step too, and puts its block there.
//!
//! [`Settings::steps`]: crate::Settings::steps

use althing_types::{NodeId, Steps};

use super::{Pbft, Proposal};
use crate::{Refusal, Timer};

/// How many Aura steps (time slots) each view waits while the last block's time is far ahead of the wall clock. Every
/// block advances the chain's time by a step, so the clocks catch up only if this is more than 1.
const STEPS_PER_VIEW_WHEN_AHEAD: u64 = 2;

impl Pbft {
    /// Returns the leader of `view` at the current height, or `None` if there are no sealers.
    pub(super) fn leader_of(&self, view: u64) -> Option<NodeId> {
        let steps = self.settings.steps;
        let first = steps.map_or(self.round.slot.height, |steps| steps.after(self.head.unix_ms));
        self.sealers.leader(first, view).copied()
    }

    fn step_of(&self, steps: Steps, view: u64) -> u64 {
        steps.after(self.head.unix_ms).saturating_add(view)
    }

    /// Returns the milliseconds until the Aura step (time slot) of the current view begins, or 0 in plain PBFT. Until
    /// then the leader builds nothing, and the others do not time it out.
    ///
    /// If the head is far ahead of this node's clock, as after a fault of the time service, the step may be days away.
    /// The monotonic clock then paces the views instead.
    pub(super) fn until_step_ms(&self) -> u64 {
        self.settings.steps.map_or(0, |steps| {
            let step = self.step_of(steps, self.round.slot.view);
            let by_wall_clock = steps.start_ms(step).saturating_sub(self.now.unix_ms);
            if self.head.unix_ms <= self.now.unix_ms.saturating_add(self.settings.ahead_ms_max) {
                return by_wall_clock;
            }
            let due_ms = self.round.entered_ms + STEPS_PER_VIEW_WHEN_AHEAD * steps.duration_ms();
            due_ms.saturating_sub(self.now.monotonic_ms).min(by_wall_clock)
        })
    }

    /// Returns the latest timestamp, in milliseconds since 1970, that this node accepts for a new block in `view`.
    pub(super) fn latest_block_ms(&self, view: u64) -> u64 {
        // The earliest time that the leader can choose must be acceptable, or a head that is ahead of the clocks would stop the group
        // until they reach it.
        let earliest_ms = match self.settings.steps {
            Some(steps) if self.head.unix_ms > self.now.unix_ms => steps.start_ms(self.step_of(steps, view)),
            _ => self.head.unix_ms.saturating_add(1),
        };
        self.now
            .unix_ms
            .saturating_add(self.settings.ahead_ms_max)
            .max(earliest_ms)
    }

    /// Returns whether Aura's schedule requires a block at this height, even without transactions.
    pub(super) const fn block_is_scheduled(&self) -> bool {
        self.settings.steps.is_some() && self.reasons.is_released()
    }

    /// Sets a timer so that the state machine runs again when the Aura step (time slot) of the current view begins.
    pub(super) fn update_step_timer(&mut self) {
        let left_ms = self.until_step_ms();
        if let Some(steps) = self.settings.steps
            && left_ms > 0
            && self.may_vote()
        {
            // Timers are monotonic, and the wall clock may be set meanwhile.
            let after_ms = left_ms.min(steps.duration_ms());
            self.timers
                .seal
                .set_if_idle(self.now, after_ms, Timer::Seal, &mut self.out);
        }
    }

    /// Returns the minimum round timeout for a connected Aura leader, in milliseconds: a whole step (time slot) plus a
    /// grace period, which suffices even if its clock is a step behind. Returns 0 in plain PBFT.
    pub(super) fn turn_ms(&self) -> u64 {
        let grace_ms = self.settings.timeout_ms_absent;
        self.settings.steps.map_or(0, |steps| steps.duration_ms() + grace_ms)
    }

    /// Returns the reason to refuse a new Aura block whose time is in another sealer's step (time slot), or in a step
    /// too far ahead. Only a voter can check these two rules; [`Steps::check`] has the others.
    pub(super) fn off_schedule(&self, proposal: &Proposal) -> Option<Refusal> {
        let steps = self.settings.steps?;
        let step = steps.at(proposal.candidate.unix_ms);
        // A block is not signed by its author, so a leader could make one in another's name.
        if Steps::primary(step, &self.sealers) != Some(&proposal.by.sealer) {
            return Some(Refusal::NotTheLeader);
        }
        // A block in a later rotation takes the steps of all other sealers, so those must really be over.
        let latest = self.step_of(steps, proposal.view).max(steps.after(self.now.unix_ms));
        (step > latest).then_some(Refusal::TooFarInTheFuture)
    }
}
