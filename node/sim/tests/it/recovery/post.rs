//! Delivery of messages between nodes, and of blocks to lagging nodes.

use alloy_primitives::{B256, Bytes};
use althing_consensus::pbft::{Message, Phase, decode_message, verify_certificate, verify_message};
use althing_consensus::{Domains, Input, RecoveredHeight, To, open_envelope};
use althing_sim::block::Reader;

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
        let message = decode_message(&bytes, LIMITS, &Reader::new(self.crypto.suite.hash_fn())).unwrap();
        let (phase, what) = match &message {
            Message::Vote(vote) => (vote.phase, vote.block.to_string()),
            Message::Proposal(proposal) => (Phase::Propose, proposal.candidate.hash.to_string()),
            Message::RoundChange(change) => (Phase::RoundChange, format!("{:?}", change.change.claim)),
            Message::Committed(_) => return,
        };
        let first = self
            .signed
            .entry((node, digest, message.slot(), phase))
            .or_insert_with(|| what.clone());
        assert_eq!(
            *first,
            what,
            "node {node} signed twice: {phase:?} {:?} under {digest:?}",
            message.slot()
        );
    }

    pub(super) fn arrive(&mut self, from: usize, node: usize, bytes: &Bytes) {
        if !self.peers[node].up || !self.peers[from].up {
            return;
        }
        let (digest, bytes) = open_envelope(bytes);
        let suite = self.crypto.suite.clone();
        let message = decode_message(&bytes, LIMITS, &Reader::new(suite.hash_fn())).unwrap();
        let domains = self.peers[node].domains;
        if domains.recovery_of(message.slot().height) != digest {
            return;
        }
        let verified = verify_message(message, suite.as_ref(), domains).expect("all nodes are honest");
        self.feed(node, Input::Message(verified));
    }

    /// Fetches the next block from a random peer that is ahead.
    pub(super) fn sync(&mut self, node: usize) {
        self.after(500, Event::Sync { node });
        let height = self.head(node).height;
        let higher = |other: &usize| self.peers[*other].up && self.head(*other).height > height;
        let higher: Vec<usize> = (0..self.peers.len()).filter(higher).collect();
        let Some(other) = higher.get(self.random.index(higher.len().max(1))) else {
            return;
        };
        let stored = self.peers[*other].chain[usize::try_from(height).unwrap()].clone();
        if stored.block.parent != self.head(node).hash || !self.peers[node].up || self.peers[node].halted {
            return;
        }
        let carried = carries(&stored.block).then(|| self.digest().unwrap());
        if self.facts(node).check_import(carried).is_err() {
            return;
        }
        let sealers = match carried {
            Some(_) => self.recovery.as_ref().unwrap().sealers.clone(),
            None => self.sealers_after(&self.peers[node].chain),
        };
        let recovered = carried.map(|digest| RecoveredHeight {
            height: stored.block.height,
            digest,
        });
        let domains = Domains::new(GENESIS, recovered);
        let StoredBlock { block, certificate, .. } = stored.clone();
        verify_certificate(&certificate, self.crypto.suite.as_ref(), domains, &sealers).unwrap();
        for other in [
            Domains::from(GENESIS),
            Domains::new(
                GENESIS,
                Some(RecoveredHeight {
                    height: block.height,
                    digest: B256::ZERO,
                }),
            ),
        ] {
            let proves = verify_certificate(&certificate, self.crypto.suite.as_ref(), other, &sealers).is_ok();
            assert_eq!(
                proves,
                other == domains,
                "a certificate of one domain proves nothing in another"
            );
        }
        let next_sealers = self.next_sealers(node, &block);
        let head = block.head(self.crypto.suite.hash_fn());
        self.peers[node].chain.push(stored);
        self.peers[node].domains = domains;
        let recovery = carried;
        self.feed(
            node,
            Input::Imported {
                head,
                certificate,
                sealers,
                next_sealers,
                recovery,
            },
        );
        self.work(node);
        self.adopt_if_due(node);
    }
}
