//! Holds back consensus messages by their round, kind, sender and receiver.
//!
//! Independent losses rarely leave a few sealers locked on a block that nobody has committed, and hardly ever in two rounds in a
//! row. A rule that holds for all messages of one kind in one round does so all the time. Liars receive everything.

use std::hash::{DefaultHasher, Hash, Hasher};

use althing_consensus::{Slot, pbft, raft};

use super::event::Event;
use super::transport::ConsensusMessage;
use super::{Cluster, Phase};
use crate::env::frame::Frame;
use crate::random::Random;
use crate::swarm::Fault;

/// What happens to a message that is held back.
#[derive(Clone, Copy, Debug)]
pub(super) enum Hold {
    /// It is sent after this many milliseconds.
    Delay(u64),
    Drop,
}

/// The purpose of a message, in any protocol.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Kind {
    Proposal,
    /// A vote that can lead to a lock.
    Preparation,
    /// A vote that can lead to a decision.
    Decision,
    /// A message that replaces the leader.
    Election,
}

fn classify(message: &ConsensusMessage) -> (Slot, Kind) {
    match message {
        ConsensusMessage::Pbft(message) => {
            let kind = match message {
                pbft::Message::Proposal(_) => Kind::Proposal,
                pbft::Message::Vote(vote) if vote.phase == pbft::Phase::Prepare => Kind::Preparation,
                pbft::Message::Vote(_) | pbft::Message::Committed(_) => Kind::Decision,
                pbft::Message::RoundChange(_) => Kind::Election,
            };
            (message.slot(), kind)
        }
        ConsensusMessage::Raft(message) => {
            let kind = match message.body {
                raft::Body::Propose(_) | raft::Body::Heartbeat => Kind::Proposal,
                raft::Body::Ack { .. } | raft::Body::Follow { .. } => Kind::Decision,
                _ => Kind::Election,
            };
            let (height, view) = (message.height, message.term);
            (Slot { height, view }, kind)
        }
    }
}

impl Cluster {
    /// Returns what happens to a message of node `from` on its way to each node, or `None` if no rule applies to it.
    pub(super) fn holds(&self, from: usize, frame: &Frame) -> Option<Vec<Option<Hold>>> {
        let salt = self.hold_salt.filter(|_| self.phase == Phase::Faults)?;
        let (slot, kind) = classify(&self.decode(frame)?);
        let stream = |kind: Option<Kind>| {
            let mut hasher = DefaultHasher::new();
            (salt, slot.height, slot.view, kind).hash(&mut hasher);
            Random::new(hasher.finish())
        };
        // The other rounds let the group get on.
        if !stream(None).per_mille([500, 700, 850][(salt % 3) as usize]) {
            return None;
        }
        let mut random = stream(Some(kind));
        let shares: &[u64] = match kind {
            Kind::Proposal => &[0, 0, 0, 250, 500],
            Kind::Preparation => &[0, 0, 250, 500, 750, 1_000],
            Kind::Decision => &[500, 750, 1_000, 1_000, 1_000],
            Kind::Election => &[0, 500, 1_000],
        };
        let share = shares[random.index(shares.len())];
        // An election goes on without the messages of one sender, and the new leader then misses its lock.
        let senders = if kind == Kind::Election {
            300
        } else {
            [1_000, 1_000, 500][random.index(3)]
        };
        let hold = match kind {
            Kind::Election => Hold::Delay(random.below(2_000)),
            _ if random.per_mille(400) => Hold::Delay(random.below(10_000)),
            _ => Hold::Drop,
        };
        let is_held_from = Vec::from_iter(self.nodes.iter().map(|_| random.per_mille(senders)))[from];
        let receivers = self.nodes.iter();
        is_held_from
            .then(|| Vec::from_iter(receivers.map(|to| (random.per_mille(share) && to.is_honest()).then_some(hold))))
    }

    pub(super) fn hold_back(&mut self, from: usize, to: usize, frame: &Frame, hold: Hold) {
        self.reached.faults.insert(Fault::HeldMessages);
        self.counts.held += 1;
        if let Hold::Delay(delay_ms) = hold {
            let frame = frame.clone();
            self.clock.after(delay_ms, Event::Release { from, to, frame });
        }
    }
}
