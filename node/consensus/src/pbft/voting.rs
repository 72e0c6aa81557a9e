//! The two voting phases of a view. A sealer sends PREPARE once it has executed the proposal, and COMMIT once a quorum
//! has sent PREPARE.

use std::sync::Arc;

use alloy_primitives::B256;

use super::candidates::State;
use super::core::UnsavedMessage;
use super::votes::Insertion;
use super::{Message, Pbft, Phase, SignedRecord, Vote};
use crate::{Evidence, Output, Refusal, SignedTag, Slot};

impl Pbft {
    pub(super) fn on_vote(&mut self, vote: Vote) {
        let Slot { view, .. } = vote.slot;
        if !self.sealers.contains(&vote.by.sealer) {
            return self.refuse(vote.by.sealer, Refusal::NotASealer);
        }
        let left = view < self.round.slot.view;
        let added = match vote.phase {
            // This node sends no COMMIT in an abandoned view, so it does not need that view's PREPAREs.
            Phase::Prepare if left => return,
            Phase::Prepare => self.round.prepares.add(view, vote.block, &vote.by),
            // COMMITs of any view may still complete a certificate.
            _ => self.round.commits.add(view, vote.block, &vote.by),
        };
        if let Insertion::Conflict(first) = added {
            let second = SignedTag {
                subject: vote.block,
                signature: vote.by.signature,
            };
            let evidence = Evidence {
                offender: vote.by.sealer,
                slot: vote.slot,
                phase: vote.phase.name(),
                first,
                second,
            };
            self.out.push(Output::Evidence(Box::new(evidence)));
        }
    }

    /// Returns whether a vote comes too late to matter. One for another block than this node's still counts, because it
    /// proves an equivocation if its sender's other vote came in time. So does one above view 0, which shows that its
    /// sender has reached that view.
    pub(super) fn is_vote_redundant(&self, slot: Slot, phase: Phase, block: B256) -> bool {
        if slot.height != self.round.slot.height {
            // A vote for an older block shows that its sender is behind.
            return slot.height == self.head.height;
        }
        // The count of PREPAREs would not do: a faulty sealer can displace its own vote before this node has used it.
        let has_committed = self.round.accepted == Some((0, block)) && self.round.has_signed(Phase::Commit, 0);
        let is_decided = self.round.decided.as_ref().is_some_and(|it| it.block == block);
        slot.view == 0 && (is_decided || (phase == Phase::Prepare && has_committed))
    }

    /// Casts the next vote that is due for the accepted proposal: PREPARE once it has executed, and COMMIT once a
    /// quorum has prepared it. Returns whether a vote was cast.
    pub(super) fn rule_vote(&mut self) -> bool {
        let Some((view, block)) = self.round.accepted else {
            return false;
        };
        // Execution comes before PREPARE, so a certificate also proves that a quorum computed the same state.
        if !self.may_vote() || !matches!(self.round.candidates.state(&block), Some(State::Valid(_))) {
            return false;
        }
        if !self.round.has_signed(Phase::Prepare, view) {
            // Signing can take an HSM many milliseconds, in which the others can already execute the proposal.
            return self.round.unsent_proposal.is_none() && self.cast_prepare(view, block);
        }
        // Two quorums share an honest sealer, which prepares once per view, so at most one block is prepared in a view.
        let prepared = self.round.prepares.count(view, block) >= self.quorum();
        prepared && !self.round.has_signed(Phase::Commit, view) && self.cast_commit(view, block)
    }

    fn vote(&mut self, phase: Phase, view: u64, block: B256) -> Option<Vote> {
        let slot = Slot {
            height: self.round.slot.height,
            view,
        };
        let by = self.sign(slot, phase, block)?;
        Some(Vote { slot, phase, block, by })
    }

    /// Signs a PREPARE vote, writes it to the vote log, and broadcasts it once it is durable. Returns false if the key
    /// fails.
    fn cast_prepare(&mut self, view: u64, block: B256) -> bool {
        let Some(vote) = self.vote(Phase::Prepare, view, block) else {
            return false;
        };
        let id = self.persist(SignedRecord::Prepare(vote), Some(UnsavedMessage::Vote(vote)));
        self.send_own(Phase::Prepare, view, Message::Vote(vote), id);
        true
    }

    /// Signs a COMMIT vote and locks this node on the block. The vote, the block and its prepared certificate are
    /// durable before the vote is broadcast. Returns false if the key fails.
    fn cast_commit(&mut self, view: u64, block: B256) -> bool {
        let Some(vote) = self.vote(Phase::Commit, view, block) else {
            return false;
        };
        let slot = Slot {
            height: self.round.slot.height,
            view,
        };
        let certificate = Arc::new(self.round.prepares.certificate(slot, Phase::Prepare, block));
        // A block is written once per height: later locks on it refer to the first record.
        let logged = self.round.logged.contains(&block);
        let candidate = if logged {
            None
        } else {
            self.round.candidates.get(&block).cloned()
        };
        let record = SignedRecord::Commit {
            vote,
            certificate: certificate.clone(),
            candidate,
        };
        let id = self.persist(record, Some(UnsavedMessage::Vote(vote)));
        self.round.lock = Some(certificate);
        if !logged {
            self.round.logged.push(block);
        }
        self.send_own(Phase::Commit, view, Message::Vote(vote), id);
        true
    }
}
