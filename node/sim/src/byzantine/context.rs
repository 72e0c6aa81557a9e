//! The state and actions available to a Byzantine node.

use std::sync::Arc;

use alloy_primitives::{B256, Bytes};
use althing_consensus::pbft::{
    Message, Phase, PreparedClaim, Proposal, RoundChange, SignedBy, Tag, Vote, VoteCertificate, encode_message,
};
use althing_consensus::{Candidate, Domains, Head, Slot};
use althing_crypto::{HashFn, NodeKey};
use althing_execution::beneficiary;
use althing_replica::Replica;
use althing_types::Block;
use althing_types::{NodeId, SealerSet};

use crate::counts::Counts;
use crate::plan::Plan;
use crate::random::Random;

/// A liar's view of the run.
pub struct LiarContext<'a> {
    pub random: &'a mut Random,
    /// Counters of Byzantine actions.
    pub counts: &'a mut Counts,
    pub(crate) plan: &'a Plan,
    /// The honest replica whose messages the liar alters.
    pub replica: &'a Replica,
    pub key: &'a dyn NodeKey,
    /// The hash of the edition.
    pub hash: HashFn,
    pub domains: Domains,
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

    /// Whether this node leads a view of the current height.
    pub fn leads(&self, view: u64) -> bool {
        self.sealers.leader(self.first_turn(), view) == Some(&self.id())
    }

    /// A valid signature with this node's key.
    pub fn sign(&self, slot: Slot, phase: Phase, subject: B256) -> SignedBy {
        self.sign_with(self.key, slot, phase, subject)
    }

    /// A valid signature with any key.
    pub fn sign_with(&self, key: &dyn NodeKey, slot: Slot, phase: Phase, subject: B256) -> SignedBy {
        let Slot { height, view } = slot;
        let digest = Tag {
            genesis: self.domains.at(height, self.hash),
            height,
            view,
            phase,
            subject,
        }
        .digest(self.hash);
        SignedBy {
            sealer: NodeId::new(key.public_key()),
            signature: key.sign(&digest),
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
        self.change_with(self.key, slot, claim)
    }

    pub(super) fn change_with(&self, key: &dyn NodeKey, slot: Slot, claim: Option<PreparedClaim>) -> RoundChange {
        let unsigned = RoundChange {
            slot,
            claim,
            by: SignedBy {
                sealer: self.id(),
                signature: [0; 64],
            },
        };
        RoundChange {
            by: self.sign_with(key, slot, Phase::RoundChange, unsigned.subject(self.hash)),
            ..unsigned
        }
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

    /// The position in the rotation of the sealer that leads view 0.
    pub fn first_turn(&self) -> u64 {
        let steps = self.plan.genesis.consensus.steps();
        steps.map_or(self.head.height + 1, |steps| steps.after(self.head.unix_ms))
    }

    /// Builds a valid, empty block on the ledger's head. Returns `None` if the replica cannot, for example because it
    /// has decided the next block and has not written it yet. The error does not halt the replica.
    pub fn block(&mut self) -> Option<Candidate> {
        let tip = self.replica.ledger().tip();
        let unix_ms = self.unix_ms + self.random.below(50);
        let sealed = self.replica.assembler().build_empty(&tip, &self.id(), unix_ms).ok()?;
        Some(self.reseal(Block::clone(&sealed.block)))
    }

    /// Makes the header of an altered block match its section and its transactions.
    pub fn reseal(&self, mut block: Block) -> Candidate {
        let transactions: Vec<_> = block.transactions.iter().map(|it| it.raw().to_vec()).collect();
        block.header.transactions_root = self.plan.crypto.suite.ordered_root(&transactions);
        block.header.timestamp = block.section.unix_ms / 1_000;
        block.header.beneficiary = beneficiary(block.section.proposer().as_ref(), self.hash);
        block.header.extra_data = block.section.hash(self.hash).into();
        self.candidate(&block)
    }

    /// Describes a block as it is, even if its header does not match its body.
    pub(super) fn candidate(&self, block: &Block) -> Candidate {
        Candidate {
            height: block.height(),
            parent: block.header.parent_hash,
            hash: block.hash(self.hash),
            unix_ms: block.section.unix_ms,
            bytes: block.encode().into(),
        }
    }
}
