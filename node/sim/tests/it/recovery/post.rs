//! Delivery of messages between nodes.

use alloy_primitives::Bytes;
use althing_consensus::pbft::{Message, Phase, decode_message};
use althing_consensus::{Input, MessageRefusal, Slot, To, open_envelope, raft};
use althing_sim::block::Reader;
use althing_types::genesis::ConsensusKind;

use super::world::*;

impl World {
    pub(super) fn send(&mut self, node: usize, to: To, bytes: &Bytes) {
        self.assert_no_equivocation(node, bytes);
        for other in (0..self.peers.len()).filter(|other| *other != node) {
            let is_recipient = match to {
                To::All => true,
                To::One(id) => self.ids[other] == id,
            };
            // A few are lost, a few come twice.
            let copies = if self.random.per_mille(30) {
                0
            } else {
                1 + usize::from(self.random.per_mille(30))
            };
            for _ in 0..if is_recipient { copies } else { 0 } {
                let delay = self.random.between(1, 80);
                let (from, bytes) = (node, bytes.clone());
                self.after(delay, Event::Packet { from, to: other, bytes });
            }
        }
    }

    /// Asserts that no node signs conflicting messages for one round in one domain.
    pub(super) fn assert_no_equivocation(&mut self, node: usize, bytes: &Bytes) {
        let (digest, bytes) = open_envelope(bytes);
        let Some((slot, phase, what)) = self.statement(&bytes) else {
            return;
        };
        let first = self
            .signed
            .entry((node, digest, slot, phase))
            .or_insert_with(|| what.clone());
        assert_eq!(
            *first, what,
            "node {node} signed twice: {phase:?} {slot:?} under {digest:?}"
        );
    }

    fn statement(&self, bytes: &[u8]) -> Option<(Slot, Phase, String)> {
        let reader = Reader::new(self.crypto.suite.hash_fn());
        if self.protocol.kind() == ConsensusKind::Raft {
            let raft::Message { height, term, body, .. } = raft::decode_message(bytes, LIMITS, &reader).unwrap();
            let raft::Body::Ack { block, .. } = body else {
                return None;
            };
            return Some((Slot { height, view: term }, Phase::Commit, block.to_string()));
        }
        let message = decode_message(bytes, LIMITS, &reader).unwrap();
        let (phase, what) = match &message {
            Message::Vote(vote) => (vote.phase, vote.block.to_string()),
            Message::Proposal(proposal) => (Phase::Propose, proposal.candidate.hash.to_string()),
            Message::RoundChange(change) => (Phase::RoundChange, format!("{:?}", change.change.claim)),
            Message::Committed(_) => return None,
        };
        Some((message.slot(), phase, what))
    }

    pub(super) fn arrive(&mut self, from: usize, node: usize, bytes: &Bytes) {
        if !self.peers[node].up || !self.peers[from].up {
            return;
        }
        let (digest, bytes) = open_envelope(bytes);
        let suite = self.crypto.suite.clone();
        let message = self.protocol.read_message(&bytes, LIMITS).unwrap();
        match message.verify(
            digest,
            &Reader::new(suite.hash_fn()),
            suite.as_ref(),
            self.peers[node].domains,
        ) {
            Err(MessageRefusal::OtherRecovery) => {}
            verified => self.feed(node, Input::Message(verified.expect("all nodes are honest"))),
        }
    }

    /// Sync relies on its connection: nothing is lost or overtaken while both nodes are up.
    pub(super) fn send_sync(&mut self, from: usize, recipients: To, bytes: &Bytes) {
        for to in self.others_up(from) {
            if recipients == To::All || recipients == To::One(self.ids[to]) {
                let bytes = bytes.clone();
                self.after(self.sync_delay_ms, Event::SyncPacket { from, to, bytes });
            }
        }
    }
}
