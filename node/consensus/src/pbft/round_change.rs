//! View changes, which replace a failed leader. A sealer sends ROUND-CHANGE after a timeout or a bad proposal, or when
//! enough other sealers have moved to a later view.

use super::core::UnsavedMessage;
use super::round::Build;
use super::round::SentRoundChange;
use super::round_changes::Insertion;
use super::{Pbft, Phase, PreparedClaim, RoundChange, RoundChangeMessage, SignedRecord};
use crate::{Evidence, Output, Refusal, SignedTag, To};

impl Pbft {
    pub(super) fn on_round_change(&mut self, message: RoundChangeMessage) {
        let RoundChangeMessage {
            change,
            certificate,
            candidate,
        } = message;
        let sender = change.by.sealer;
        if !self.sealers.contains(&sender) {
            return self.refuse(sender, Refusal::NotASealer);
        }
        let view = change.slot.view;
        // View 0 is entered without a round change, and a lock can only come from an earlier view.
        let possible = view > 0 && change.claim.is_none_or(|claim| claim.view < view);
        let proven = certificate
            .as_deref()
            .is_none_or(|proof| self.is_quorum_certificate(proof, Phase::Prepare));
        if !possible || !proven {
            return self.refuse(sender, Refusal::Unjustified);
        }
        // Only the leader of that view needs the block. Without the proof a sealer could fill this node with blocks.
        let leads = self.leader_of(view) == Some(self.me);
        if let Some(candidate) = candidate
            && leads
            && certificate.is_some()
            && view >= self.round.slot.view
        {
            self.hold(&candidate, view);
        }
        if let Insertion::Conflict(first) = self.round.round_changes.add(change, certificate) {
            let evidence = self.conflicting_changes(&first, &change);
            self.out.push(Output::Evidence(Box::new(evidence)));
        }
    }

    fn conflicting_changes(&self, first: &RoundChange, second: &RoundChange) -> Evidence {
        let tag = |change: &RoundChange| SignedTag {
            subject: change.subject(self.hash),
            signature: change.by.signature,
        };
        Evidence {
            offender: first.by.sealer,
            slot: first.slot,
            phase: Phase::RoundChange.name(),
            first: tag(first),
            second: tag(second),
        }
    }

    /// Moves to the highest view that f + 1 sealers have reached, if it is above the current one, and returns whether
    /// it did. At most f sealers are Byzantine, so they alone cannot move this node, however high their views are.
    pub(super) fn rule_jump(&mut self) -> bool {
        match self.round.round_changes.view_reached_by(self.weak_quorum()) {
            Some(view) if view > self.round.slot.view => {
                self.enter_view(view);
                true
            }
            _ => false,
        }
    }

    /// Moves to the next view after a bad proposal or a timeout.
    pub(super) fn abandon_view(&mut self) {
        if self.may_vote() {
            self.enter_view(self.round.slot.view.saturating_add(1));
        }
    }

    /// Moves to `view` without sending a round change. It is called for a justified proposal, which proves that a
    /// quorum has reached that view.
    pub(super) fn follow_to(&mut self, view: u64) {
        self.leave_view(view);
    }

    fn leave_view(&mut self, view: u64) {
        // The lock, the candidates and the votes are kept: an earlier view's block may still be decided or proposed again.
        let round = &mut self.round;
        round.slot.view = view;
        round.entered_ms = self.now.monotonic_ms;
        round.accepted = None;
        round.proposed = None;
        round.build = Build::Open;
        round.built = None;
        round.owes_change = false;
        self.timers.end_round(&mut self.out);
    }

    /// Moves to `view` and, if this node votes, announces that with a ROUND-CHANGE.
    pub(super) fn enter_view(&mut self, view: u64) {
        self.leave_view(view);
        self.round.owes_change = self.may_vote();
        self.rule_announce_view();
    }

    /// Signs the ROUND-CHANGE that this node owes, writes it to the vote log, and sends it once it is durable. Returns
    /// whether it did.
    ///
    /// If the key was failing until the view's proposal arrived, no round change is needed any more. It could even claim
    /// a lock from its own view, which peers take for a lie.
    pub(super) fn rule_announce_view(&mut self) -> bool {
        if !self.round.owes_change || self.round.accepted.is_some() {
            return false;
        }
        let slot = self.round.slot;
        // The locked block may be decided elsewhere. Any quorum of round changes includes an honest claim of it.
        let lock = self.round.lock.clone();
        let claim = lock.as_ref().map(|lock| PreparedClaim {
            view: lock.slot.view,
            block: lock.block,
        });
        let Some(change) = self.sign_change(slot, claim) else {
            return false;
        };
        self.round.owes_change = false;
        let unsaved = UnsavedMessage::RoundChange(change, lock.clone());
        let id = self.persist(SignedRecord::RoundChange(change), Some(unsaved));
        self.round.own_change = Some(SentRoundChange {
            change,
            proof: lock,
            after: Some(id),
        });
        self.send_round_change();
        true
    }

    /// Broadcasts this node's round change. If it claims a prepared block, also sends that block and its certificate to
    /// the new view's leader.
    pub(super) fn send_round_change(&mut self) {
        let Some(own) = self.round.own_change.clone() else {
            return;
        };
        let core = self.change_message(&own, false);
        self.send(To::All, &core, own.after);
        let leader = self.leader_of(own.change.slot.view);
        if let Some(leader) = leader.filter(|leader| *leader != self.me && own.change.claim.is_some()) {
            let full = self.change_message(&own, true);
            self.send(To::One(leader), &full, own.after);
        }
    }
}
