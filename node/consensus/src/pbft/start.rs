//! Starting, entering a height, and restoring the state from the vote log.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_types::SealerSet;

use super::core::UnsavedMessage;
use super::round::{Round, SentMessage, SentRoundChange};
use super::{Message, Pbft, Phase, Proposal, RoundChange, SignedRecord, Vote, VoteCertificate};
use crate::{Candidate, Head, Output, Record, Start};

impl Pbft {
    pub(super) fn on_start(&mut self, start: Start) {
        let Self {
            key,
            hash,
            domains,
            settings,
            now,
            ..
        } = self;
        let initial = Self::new(key.clone(), *hash, B256::ZERO, *settings);
        let domains = domains.with(start.recovered);
        let now = *now;
        // The host may still hold deadlines of the replaced state.
        for timer in std::mem::replace(self, initial).timers.running() {
            self.out.push(Output::Cancel { timer });
        }
        self.now = now;
        self.domains = domains;
        self.started = true;
        self.restore_abstention(&start);
        for record in start.votes() {
            // Skipping a record could make this node sign twice, and `Protocol::decode_record` has validated it.
            #[allow(clippy::expect_used, reason = "the panic halts the group")]
            self.log
                .push(SignedRecord::decode(&record.encode()).expect("a record of PBFT"));
        }
        self.enter_height(start.head, start.sealers);
    }

    /// Sets the height through which this node must not vote, from `start` or else from the vote log. A new value is
    /// logged before anything else, so that the restriction survives a restart.
    fn restore_abstention(&mut self, start: &Start) {
        let logged = Record::abstention(&start.log);
        self.abstain_through = start.abstain_through.or(logged);
        if let Some(through) = start.abstain_through.filter(|through| logged != Some(*through)) {
            self.persist(Record::Abstain { through }, None);
        }
    }

    /// Drops the state of the decided height and enters the next one, in view 0 or in the view that the vote log records.
    pub(super) fn enter_height(&mut self, head: Head, sealers: SealerSet) {
        let height = head.height.saturating_add(1);
        if self.round.timed_out {
            self.reasons.count_timeout();
        }
        self.head = head;
        self.sealers = sealers;
        self.round = Round::new(height, self.now.monotonic_ms);
        self.unsaved.clear();
        self.timers.end_height(&mut self.out);
        self.ahead.retain(|_, seen| *seen > height);
        self.missed.retain(|leader| self.sealers.contains(leader));
        let (due, later) = std::mem::take(&mut self.log)
            .into_iter()
            .partition(|r| r.height() <= height);
        self.log = later;
        for record in due {
            if record.height() == height {
                self.restore(record);
            }
        }
        self.finish_restoring();
    }

    /// Restores a logged record. This node signed it, so it remains binding and is resent verbatim when a peer connects.
    fn restore(&mut self, record: SignedRecord) {
        match record {
            SignedRecord::Proposed(proposal) => self.restore_proposal(*proposal),
            SignedRecord::Prepare(vote) => self.restore_vote(vote),
            SignedRecord::Commit {
                vote,
                certificate,
                candidate,
            } => {
                self.restore_vote(vote);
                self.restore_lock(vote, certificate, candidate);
            }
            SignedRecord::RoundChange(change) => self.restore_change(change),
        }
    }

    fn restore_proposal(&mut self, proposal: Proposal) {
        let view = proposal.view;
        self.restore_view(view);
        self.hold(&proposal.candidate, view);
        self.round.logged.push(proposal.candidate.hash);
        self.round.accepted = Some((view, proposal.candidate.hash));
        let message = Message::Proposal(Box::new(proposal));
        self.round.own.insert(
            Phase::Propose,
            SentMessage {
                view,
                message,
                after: None,
            },
        );
    }

    fn restore_vote(&mut self, vote: Vote) {
        self.restore_view(vote.slot.view);
        self.count_own(UnsavedMessage::Vote(vote));
        self.round.own.insert(
            vote.phase,
            SentMessage {
                view: vote.slot.view,
                message: Message::Vote(vote),
                after: None,
            },
        );
    }

    fn restore_lock(&mut self, vote: Vote, certificate: Arc<VoteCertificate>, candidate: Option<Candidate>) {
        if let Some(candidate) = candidate {
            self.hold(&candidate, vote.slot.view);
            self.round.logged.push(candidate.hash);
        }
        self.round.accepted = Some((vote.slot.view, vote.block));
        self.round.lock = Some(certificate);
    }

    fn restore_change(&mut self, change: RoundChange) {
        self.restore_view(change.slot.view);
        // Records are replayed in order, so the COMMIT record behind the claim has already restored the lock.
        let proof = self.round.lock.clone().filter(|lock| {
            change
                .claim
                .is_some_and(|claim| claim.view == lock.slot.view && claim.block == lock.block)
        });
        self.count_own(UnsavedMessage::RoundChange(change, proof.clone()));
        self.round.own_change = Some(SentRoundChange {
            change,
            proof,
            after: None,
        });
    }

    /// Advances to the view of a replayed record.
    fn restore_view(&mut self, view: u64) {
        if view > self.round.slot.view {
            self.round.slot.view = view;
            self.round.accepted = None;
        }
    }

    /// Stores a proposed block without executing it yet.
    pub(super) fn hold(&mut self, candidate: &Candidate, view: u64) {
        let needed = self.round.needed();
        if let Some(evicted) = self.round.candidates.keep(candidate, view, &needed) {
            self.out.push(Output::Discard(evicted));
        }
    }

    fn finish_restoring(&mut self) {
        // A restored block must run the round timer, because the pool may be empty after a restart.
        self.round.proposal_seen = self.round.candidates.len() > 0;
        let wanted: Vec<B256> = self.round.needed();
        for block in wanted {
            self.execute(block);
        }
    }

    /// Requests the execution of a stored proposed block, at most once.
    pub(super) fn execute(&mut self, block: B256) {
        self.out.extend(self.round.candidates.execute(&block));
    }
}
