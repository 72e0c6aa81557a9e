//! The state and actions available to a Byzantine node. It holds only its own key.

use std::sync::Arc;

use alloy_primitives::{B256, Bytes};
use althing_consensus::pbft::{
    Message, Phase, PreparedClaim, Proposal, RoundChange, RoundChangeMessage, SignedBy, Tag, Vote, VoteCertificate,
    encode_message,
};
use althing_consensus::{Candidate, Head, Slot};
use althing_crypto::{HashFn, NodeKey};
use althing_types::{NodeId, SealerSet};

use crate::block::Block;
use crate::counts::Counts;
use crate::plan::Plan;
use crate::random::Random;

/// A liar's view of the run.
#[derive(Debug)]
pub struct LiarContext<'a> {
    pub random: &'a mut Random,
    /// Counters of Byzantine actions.
    pub counts: &'a mut Counts,
    pub plan: &'a Plan,
    /// This node's identity.
    pub me: usize,
    pub key: &'a dyn NodeKey,
    /// The hash of the edition.
    pub hash: HashFn,
    /// The genesis hash.
    pub genesis: B256,
    /// Its ledger's head.
    pub head: Head,
    /// The sealers of the height in flight.
    pub sealers: SealerSet,
    /// The current round of its core.
    pub slot: Slot,
    /// Its wall clock.
    pub unix_ms: u64,
}

impl LiarContext<'_> {
    pub fn id(&self) -> NodeId {
        NodeId::new(self.key.public_key())
    }

    /// The first view at or above `from` that this node leads at the current height.
    pub fn view_it_leads(&self, from: u64) -> Option<u64> {
        let end = from.checked_add(8)?;
        (from..end).find(|view| self.leads(*view))
    }

    /// Whether this node leads a view of the current height.
    pub fn leads(&self, view: u64) -> bool {
        self.sealers.leader(self.plan.first_turn(&self.head), view) == Some(&self.id())
    }

    /// A valid signature with this node's key.
    pub fn sign(&self, slot: Slot, phase: Phase, subject: B256) -> SignedBy {
        let Slot { height, view } = slot;
        let digest = Tag {
            genesis: self.genesis,
            height,
            view,
            phase,
            subject,
        }
        .digest(self.hash);
        SignedBy {
            sealer: self.id(),
            signature: self.key.sign(&digest),
        }
    }

    /// A random, invalid signature in another sealer's name.
    pub fn forge(&mut self, sealer: NodeId) -> SignedBy {
        let mut signature = [0; 64];
        signature
            .iter_mut()
            .for_each(|byte| *byte = u8::try_from(self.random.below(256)).unwrap_or_default());
        SignedBy { sealer, signature }
    }

    pub fn vote(&self, slot: Slot, phase: Phase, block: B256) -> Bytes {
        encode_message(&Message::Vote(Vote {
            slot,
            phase,
            block,
            by: self.sign(slot, phase, block),
        }))
    }

    pub fn change(&self, slot: Slot, claim: Option<PreparedClaim>) -> RoundChange {
        let unsigned = RoundChange {
            slot,
            claim,
            by: SignedBy {
                sealer: self.id(),
                signature: [0; 64],
            },
        };
        RoundChange {
            by: self.sign(slot, Phase::RoundChange, unsigned.subject(self.hash)),
            ..unsigned
        }
    }

    /// An encoded round change.
    pub fn round_change(&self, slot: Slot, claim: Option<PreparedClaim>, proof: Option<VoteCertificate>) -> Bytes {
        let certificate = proof.map(Arc::new);
        let message = RoundChangeMessage {
            change: self.change(slot, claim),
            certificate,
            candidate: None,
        };
        encode_message(&Message::RoundChange(Box::new(message)))
    }

    pub fn proposal(
        &self,
        view: u64,
        candidate: Candidate,
        round_changes: Vec<RoundChange>,
        certificate: Option<Arc<VoteCertificate>>,
    ) -> Bytes {
        let slot = Slot {
            height: candidate.height,
            view,
        };
        let by = self.sign(slot, Phase::Propose, candidate.hash);
        let proposal = Proposal {
            view,
            candidate,
            by,
            round_changes,
            certificate,
        };
        encode_message(&Message::Proposal(Box::new(proposal)))
    }

    /// A new, valid, empty block.
    pub fn block(&mut self) -> Block {
        Block {
            height: self.head.height + 1,
            parent: self.head.hash,
            unix_ms: self.plan.block_ms(&self.head, self.unix_ms, self.me, &self.sealers),
            proposer: u8::try_from(self.me).unwrap_or_default(),
            salt: self.random.any(),
            corrupt: false,
            transactions: Vec::new(),
        }
    }
}
