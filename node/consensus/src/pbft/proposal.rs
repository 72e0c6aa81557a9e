//! Making proposals as the leader, and validating them as a voter.

use alloy_primitives::B256;

use super::candidates::State;
use super::round::Build;
use super::{Message, Pbft, Phase, Proposal, SignedRecord};
use crate::{BuiltBlock, Evidence, Outcome, Output, Refusal, SignedTag, Slot, Timer, WorkReason};

impl Pbft {
    pub(super) fn on_work(&mut self, reason: WorkReason, on: bool) {
        self.reasons.set(reason, on);
        // A block that could not be built before may be possible now.
        if on && self.round.slot.view == 0 && self.round.built.is_none() {
            self.round.build = match self.round.build {
                Build::Running | Build::Outdated => Build::Outdated,
                Build::Open | Build::Ended => Build::Open,
            };
        }
    }

    pub(super) fn on_built(&mut self, slot: Slot, built: Option<BuiltBlock>) {
        let was_asked = slot == self.round.slot && self.round.build != Build::Open;
        if was_asked {
            self.round.build = match self.round.build {
                Build::Outdated => Build::Open,
                _ => Build::Ended,
            };
        }
        let Some(BuiltBlock {
            candidate,
            next_sealers,
        }) = built
        else {
            return;
        };
        let extends = candidate.height == slot.height && candidate.parent == self.head.hash;
        let wanted = was_asked && self.round.built.is_none();
        if !extends || !wanted {
            // The same block may be held as a candidate, whose execution result is still needed.
            if self.round.candidates.get(&candidate.hash).is_none() {
                self.out.push(Output::Discard(candidate.hash));
            }
            return;
        }
        // Building executed the block, so it needs no `Output::Execute`.
        self.hold(&candidate, slot.view);
        self.round
            .candidates
            .set_state(&candidate.hash, State::Valid(next_sealers));
        self.round.built = Some(candidate.hash);
    }

    /// Requests or proposes a block if this node leads the current view. Returns whether it did either.
    ///
    /// In view 0 the leader proposes pending transactions once the minimum block interval has passed. In a later view
    /// it needs a quorum of round changes, and proposes the highest prepared block or else a new, possibly empty one.
    pub(super) fn rule_propose(&mut self) -> bool {
        let slot = self.round.slot;
        let my_turn = self.leader() == Some(self.me) && self.may_vote();
        if !my_turn || self.round.accepted.is_some() || self.round.has_signed(Phase::Propose, slot.view) {
            return false;
        }
        if slot.view == 0 {
            return match self.round.built {
                Some(block) => self.propose(block, Vec::new(), None),
                None if self.block_is_scheduled() => self.request_block(),
                None => self.reasons.can_build() && self.pause_is_over() && self.request_block(),
            };
        }
        let Some(justification) = self
            .round
            .round_changes
            .justify(slot.view, self.quorum(), &self.round.candidates)
        else {
            return false;
        };
        // QBFT: the highest prepared block must be proposed again, because it may already be decided.
        match (justification.highest, self.round.built) {
            (Some((claim, proof)), _) => self.propose(claim.block, justification.changes, Some(proof)),
            (None, Some(block)) => self.propose(block, justification.changes, None),
            (None, None) => self.request_block(),
        }
    }

    /// Returns whether the leader may build now, because the minimum block interval has passed or the block would be
    /// full. Otherwise sets a timer for the end of the interval.
    fn pause_is_over(&mut self) -> bool {
        let left = self.pace.wait_ms(self.now.monotonic_ms, &self.settings);
        if left == 0 || self.reasons.full() {
            return true;
        }
        self.timers.seal.set_if_idle(self.now, left, Timer::Seal, &mut self.out);
        false
    }

    fn request_block(&mut self) -> bool {
        let slot = self.round.slot;
        if self.round.build != Build::Open || self.until_step_ms() > 0 {
            return false;
        }
        self.round.build = Build::Running;
        self.round.began_ms = Some(self.now.monotonic_ms);
        self.out.push(Output::Build {
            slot,
            parent: self.head,
            may_be_empty: slot.view > 0 || self.settings.steps.is_some(),
        });
        true
    }

    fn propose(
        &mut self,
        block: B256,
        round_changes: Vec<super::RoundChange>,
        certificate: Option<std::sync::Arc<super::VoteCertificate>>,
    ) -> bool {
        let slot @ Slot { view, .. } = self.round.slot;
        let Some(candidate) = self.round.candidates.get(&block).cloned() else {
            return false;
        };
        let Some(by) = self.sign(slot, Phase::Propose, block) else {
            return false;
        };
        let proposal = Proposal {
            view,
            candidate,
            by,
            round_changes,
            certificate,
        };
        // Without this record a restarted leader would build another block for the same view, which is equivocation.
        let id = self.persist(SignedRecord::Proposed(Box::new(proposal.clone())), None);
        self.round.logged.push(block);
        self.round.unsent_proposal = Some(id);
        self.send_own(Phase::Propose, view, Message::Proposal(Box::new(proposal)), id);
        self.round.proposed = Some((view, block, by));
        self.accept(view, block);
        true
    }

    /// Accepts a proposal that comes from the view's leader, is justified, extends the head and has an acceptable timestamp.
    pub(super) fn on_proposal(&mut self, proposal: Proposal) {
        let view = proposal.view;
        let sender = proposal.by.sealer;
        if !self.sealers.contains(&sender) {
            return self.refuse(sender, Refusal::NotASealer);
        }
        if self.leader_of(view) != Some(sender) {
            return self.refuse(sender, Refusal::NotTheLeader);
        }
        if view < self.round.slot.view {
            return;
        }
        if self.is_known(&proposal) {
            return;
        }
        if !self.is_justified(&proposal) {
            return self.refuse(sender, Refusal::Unjustified);
        }
        // Only after the justification check: otherwise the leader of any later view could move this node there alone.
        if view > self.round.slot.view {
            self.follow_to(view);
        }
        for change in &proposal.round_changes {
            self.round.round_changes.add(*change, None);
        }
        let block = proposal.candidate.hash;
        // Recorded before the remaining checks, so that a second proposal after a refused one is still evidence.
        self.round.proposed = Some((view, block, proposal.by));
        if let Some(reason) = self.refusal_of(&proposal) {
            self.refuse(sender, reason);
            return self.abandon_view();
        }
        // After a restart the vote log may already bind this node to a block of this view.
        if self.round.accepted.is_some() {
            return;
        }
        self.hold(&proposal.candidate, view);
        self.missed.remove(&sender);
        self.round.began_ms = Some(self.now.monotonic_ms);
        self.accept(view, block);
    }

    /// Returns whether a proposal for this view was already received. If that one had a different block, also reports
    /// evidence of equivocation.
    fn is_known(&mut self, proposal: &Proposal) -> bool {
        let block = proposal.candidate.hash;
        match self.round.proposed {
            Some((view, first, by)) if view == proposal.view => {
                if first != block {
                    self.out.push(Output::Evidence(Box::new(Evidence {
                        offender: by.sealer,
                        slot: proposal.slot(),
                        phase: Phase::Propose.name(),
                        first: SignedTag {
                            subject: first,
                            signature: by.signature,
                        },
                        second: SignedTag {
                            subject: block,
                            signature: proposal.by.signature,
                        },
                    })));
                }
                true
            }
            _ => false,
        }
    }

    /// Returns whether a proposal carries the proof that its view requires (QBFT, predicate `JustifyPrePrepare`).
    ///
    /// View 0 takes no proof. A later view needs a quorum of round changes. If any of them claims a prepared block, the
    /// proposal must repeat the one of the highest view and include its prepared certificate.
    fn is_justified(&self, proposal: &Proposal) -> bool {
        let Proposal {
            view,
            ref candidate,
            ref round_changes,
            ref certificate,
            ..
        } = *proposal;
        if view == 0 {
            return round_changes.is_empty() && certificate.is_none();
        }
        let from_sealers = round_changes
            .iter()
            .all(|change| self.sealers.contains(&change.by.sealer));
        // `verify_message` has checked that the senders ascend, so the length counts distinct sealers.
        if !from_sealers || round_changes.len() < self.quorum() {
            return false;
        }
        let highest = round_changes
            .iter()
            .filter_map(|change| change.claim)
            .map(|claim| claim.view)
            .max();
        match (highest, certificate) {
            (None, None) => true,
            (Some(claimed), Some(proof)) => {
                claimed < view
                    && proof.slot.view == claimed
                    && proof.block == candidate.hash
                    && self.is_quorum_certificate(proof, Phase::Prepare)
            }
            _ => false,
        }
    }

    /// Returns whether a certificate holds `phase` votes for the current height from a quorum of its sealers. The
    /// signatures must have been verified already.
    pub(super) fn is_quorum_certificate(&self, certificate: &super::VoteCertificate, phase: Phase) -> bool {
        certificate.phase == phase
            && certificate.slot.height == self.round.slot.height
            && certificate.is_ordered()
            && certificate.signers_in(&self.sealers) >= self.quorum()
    }

    /// Checks the parent and the timestamp of a proposal, and returns the reason not to vote for it, if any.
    fn refusal_of(&self, proposal: &Proposal) -> Option<Refusal> {
        if proposal.candidate.parent != self.head.hash {
            Some(Refusal::WrongParent)
        } else if proposal.certificate.is_some() {
            // A quorum has accepted this block's time, and every later leader must propose the block again. Refusing it after the
            // clocks were set back would stall the group.
            None
        } else if proposal.candidate.unix_ms > self.latest_block_ms(proposal.view) {
            Some(Refusal::TooFarInTheFuture)
        } else if proposal.candidate.unix_ms < self.now.unix_ms.saturating_sub(self.settings.behind_ms_max) {
            // In an idle group, one leader could otherwise execute a transaction as of days ago, before a link or a deal expired.
            Some(Refusal::TooFarInThePast)
        } else {
            self.off_schedule(proposal)
        }
    }

    /// Accepts `block` as the proposal of `view`, requests its execution and restarts the round timer. The vote follows
    /// once execution succeeds.
    fn accept(&mut self, view: u64, block: B256) {
        self.round.accepted = Some((view, block));
        self.round.proposal_seen = true;
        self.execute(block);
        // A block that failed in an earlier view is not executed again, so `on_executed` will not run for it.
        if matches!(self.round.candidates.state(&block), Some(State::Invalid(_))) {
            return self.abandon_view();
        }
        self.extend_round_timer();
    }

    pub(super) fn on_executed(&mut self, block: B256, outcome: Outcome) {
        let (state, invalid) = match outcome {
            Outcome::Valid { next_sealers } => (State::Valid(next_sealers), false),
            Outcome::Invalid { reason } => (State::Invalid(reason), true),
        };
        let known = self.round.candidates.set_state(&block, state);
        let current = self.round.accepted.is_some_and(|(_, accepted)| accepted == block);
        // No honest sealer prepares an invalid block, so there is no need to wait for the timer.
        if known && invalid && current {
            self.abandon_view();
        }
    }
}
