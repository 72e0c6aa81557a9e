//! Raft's block replication. The leader builds and proposes the block of the current height. Each sealer executes it,
//! writes it to the vote log, and broadcasts a signed acknowledgement.

use alloy_primitives::B256;
use althing_types::NodeId;

use super::Body;
use super::core::{Build, Entry, Raft};
use super::message::ack_digest;
use super::record::{Acknowledged, Stored};
use crate::candidates::State;
use crate::{BuiltBlock, Candidate, Output, PersistId, Slot, Timer, To, WorkReason};

impl Raft {
    const fn slot(&self, term: u64) -> Slot {
        Slot {
            height: self.next_height(),
            view: term,
        }
    }

    /// Returns the proposal for the current height, if one was made in the current term.
    pub(super) fn proposal(&self) -> Option<Entry> {
        self.height
            .proposal
            .map(|(entry, _)| entry)
            .filter(|entry| entry.term == self.term.current)
    }

    pub(super) fn rule_propose(&mut self) -> bool {
        if !self.is_leader() || self.proposal().is_some() {
            return false;
        }
        // A block that this node acknowledged may have been decided. Acknowledgements of its old term cannot prove that
        // now, so it is proposed again (Raft, figure 8).
        if let Some((Entry { block, .. }, _)) = self.height.own {
            self.propose(block);
            return true;
        }
        if self.height.build != Build::Open || !self.has_work() {
            return false;
        }
        let pause_ms = self.pace.wait_ms(self.now.monotonic_ms, &self.settings);
        if pause_ms > 0 && !self.work.contains(&WorkReason::Full) {
            if !self.deadlines.contains_key(&Timer::Seal) {
                self.set_timer(Timer::Seal, pause_ms);
            }
            return false;
        }
        self.height.build = Build::Running;
        self.height.waiting_since_ms.get_or_insert(self.now.monotonic_ms);
        self.begin_pause();
        self.out.push(Output::Build {
            slot: self.slot(self.term.current),
            parent: self.head,
            may_be_empty: false,
        });
        true
    }

    /// Starts the minimum interval before the next block. It counts from when a block is begun, so that it overlaps
    /// with the round (ADR 0040).
    fn begin_pause(&mut self) {
        self.pace.count(self.now.monotonic_ms, &self.settings);
    }

    pub(super) fn on_built(&mut self, slot: Slot, built: Option<BuiltBlock>) {
        let is_awaited = self.is_leader() && slot == self.slot(self.term.current) && self.proposal().is_none();
        if is_awaited {
            self.height.waiting_since_ms = None;
        }
        match built {
            Some(BuiltBlock { candidate, .. }) if is_awaited => {
                // The block does not count as executed yet. An acknowledgement binds this node to it for the whole
                // height, so if a bug made it invalid for the followers, this node would elect none of them. It is
                // therefore executed as they execute it, at the same time (ADR 0120).
                self.hold(&candidate, slot.view);
                self.propose(candidate.hash);
            }
            Some(BuiltBlock { candidate, .. }) if self.height.candidates.get(&candidate.hash).is_none() => {
                self.out.push(Output::Discard(candidate.hash));
            }
            None if is_awaited => {
                self.pace.refund(&self.settings);
                self.height.build = match self.height.build {
                    Build::Outdated => Build::Open,
                    _ => Build::Ended,
                };
            }
            _ => {}
        }
    }

    /// Broadcasts `block` as the proposal of the current term. It needs no record in the vote log, because a node that
    /// restarts never leads the same term again.
    fn propose(&mut self, block: B256) {
        let term = self.term.current;
        self.height.proposal = Some((Entry { term, block }, self.now.monotonic_ms));
        self.send_proposal(To::All, block);
        self.execute(block);
    }

    fn send_proposal(&mut self, to: To, block: B256) {
        if let Some(candidate) = self.height.candidates.get(&block).cloned() {
            self.send(to, Body::Propose(candidate));
        }
    }

    /// Resends the proposal and the leader's acknowledgement to a sealer that lacks the proposal. The interval between
    /// copies grows, because the last one may still be in transit on a slow link.
    pub(super) fn repeat_proposal(&mut self, sealer: NodeId) {
        let (Some(entry), Some((_, proposed_ms))) = (self.proposal(), self.height.proposal) else {
            return;
        };
        let (sent_ms, times) = self.height.resent.get(&sealer).copied().unwrap_or((proposed_ms, 0));
        if self.now.monotonic_ms >= sent_ms + self.backoff_ms(times) {
            self.height.resent.insert(sealer, (self.now.monotonic_ms, times + 1));
            self.send_proposal(To::One(sealer), entry.block);
            self.repeat_ack(sealer);
        }
    }

    pub(super) fn on_proposal(&mut self, leader: NodeId, term: u64, candidate: &Candidate) {
        let is_new = self.height.proposal.is_none_or(|(known, _)| known.term < term);
        if is_new && self.follow(leader, term) {
            let block = candidate.hash;
            self.height.proposal = Some((Entry { term, block }, self.now.monotonic_ms));
            self.begin_pause();
            self.hold(candidate, term);
            self.execute(block);
        }
    }

    pub(super) fn hold(&mut self, candidate: &Candidate, term: u64) {
        let needed = self.height.own.map(|(entry, _)| entry.block);
        let evicted = self.height.candidates.keep(candidate, term, needed.as_slice());
        self.out.extend(evicted.map(Output::Discard));
    }

    pub(super) fn execute(&mut self, block: B256) {
        self.out.extend(self.height.candidates.execute(&block));
    }

    /// Returns whether this node rejects the proposal of `term`, because its execution result differs or its timestamp
    /// is too far ahead of this node's clock.
    pub(super) fn rejects_proposal_of(&self, term: u64) -> bool {
        let Some(Entry { block, .. }) = self.proposal().filter(|entry| entry.term == term) else {
            return false;
        };
        // A block with the least possible time is acceptable, or a head that is ahead of the clocks would stop the group.
        let by_clock = self.now.unix_ms.saturating_add(self.settings.ahead_ms_max);
        let latest = by_clock.max(self.head.unix_ms.saturating_add(1));
        let is_ahead = self.height.candidates.get(&block).is_some_and(|it| it.unix_ms > latest);
        matches!(self.height.candidates.state(&block), Some(State::Invalid(_)))
            || (is_ahead && !self.is_time_settled(block))
    }

    /// Returns whether the block's timestamp is accepted regardless of this node's clock, which may have been set back
    /// since the block was made.
    ///
    /// That is so if this node has acknowledged the block, or half of the sealers have, because the rest are then no
    /// majority and cannot replace it. One other sealer is never enough, or a single wrong clock could move the group's
    /// time.
    fn is_time_settled(&self, block: B256) -> bool {
        let holders = self
            .height
            .acks
            .values()
            .filter(|(entry, _)| entry.block == block)
            .count();
        let has_acknowledged = self.height.own.is_some_and(|(own, _)| own.block == block);
        has_acknowledged || (holders >= 2 && 2 * holders >= self.sealers.len())
    }

    /// Logs and broadcasts an acknowledgement of the current proposal once it has executed successfully, and returns
    /// whether it did. Because execution comes first, a certificate also proves that a majority has the parent and
    /// computed the same state.
    pub(super) fn rule_acknowledge(&mut self) -> bool {
        let Some(entry @ Entry { term, block }) = self.proposal() else {
            return false;
        };
        let is_valid = matches!(self.height.candidates.state(&block), Some(State::Valid(_)));
        if !self.may_vote() || self.acknowledged() >= term || !is_valid || self.rejects_proposal_of(term) {
            return false;
        }
        let Some(candidate) = self.height.candidates.get(&block).cloned() else {
            return false;
        };
        let Some(signature) = self.sign(entry) else {
            return false;
        };
        // Cast no further vote in this term: it has a leader, which may continue at the next height without an
        // election.
        self.term.spent = self.term.spent.max(term);
        self.save_term();
        let record = Stored::Acknowledged(Acknowledged { term, candidate });
        self.height.unsaved = Some(self.persist(record.height(), record.encode()));
        self.height.own = Some((entry, Some(signature)));
        self.send(To::All, Body::Ack { block, signature });
        true
    }

    /// Signs an acknowledgement. If the key fails, returns `None` and asks for a later step in which to try again.
    pub(super) fn sign(&mut self, Entry { term, block }: Entry) -> Option<[u8; 64]> {
        let digest = ack_digest(self.domains, self.hash, self.slot(term), block);
        let signature = self.key.try_sign(digest.as_slice()).ok();
        self.out.extend(signature.is_none().then_some(Output::RETRY_SIGNING));
        signature
    }

    pub(super) fn repeat_ack(&mut self, peer: NodeId) {
        if let Some((Entry { term, block }, Some(signature))) = self.height.own
            && term == self.term.current
        {
            self.send(To::One(peer), Body::Ack { block, signature });
        }
    }

    /// Counts this node's own acknowledgement if its record is among those up to `id`, which have just become durable.
    pub(super) fn on_persisted(&mut self, id: PersistId) {
        if self.height.unsaved.take_if(|unsaved| *unsaved <= id).is_some()
            && let Some((entry, Some(signature))) = self.height.own
        {
            self.count_ack(self.me, entry, signature);
        }
    }

    pub(super) fn count_ack(&mut self, sealer: NodeId, entry: Entry, signature: [u8; 64]) {
        if self
            .height
            .acks
            .get(&sealer)
            .is_none_or(|(known, _)| known.term < entry.term)
        {
            self.height.acks.insert(sealer, (entry, signature));
        }
    }
}
