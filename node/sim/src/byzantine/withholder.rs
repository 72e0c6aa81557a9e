//! Hides its newest blocks from sync, and hands them to chosen peers through the consensus instead, as a round change and a certificate.
//! A sealer that has lost its disk is thus led to a height at which it has voted, without importing a block.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_primitives::{B256, Bytes};
use althing_consensus::pbft::{
    Committed, Message, Phase, PreparedClaim, RoundChangeMessage, SignedBy, VoteCertificate, encode_message,
};
use althing_consensus::{Candidate, Slot};
use althing_replication::sync::{Status, SyncedBlock};
use althing_types::{NodeId, SealerSet};

use super::{Liar, LiarContext, Outbox, Recipient};

/// The number of blocks that it denies.
const HIDDEN: u64 = 3;

#[derive(Debug, Default)]
pub struct Withholder {
    /// Whether it hands blocks to every peer that is behind, and often admits its height, so that it is asked for what it withholds.
    is_eager: bool,
    sealers: BTreeMap<u64, SealerSet>,
    /// Where the rotation of leaders begins at each height.
    first_turns: BTreeMap<u64, u64>,
    blocks: BTreeMap<B256, Candidate>,
    votes: BTreeMap<(Slot, Phase, B256), BTreeMap<NodeId, SignedBy>>,
}

impl Withholder {
    pub fn new(is_eager: bool) -> Self {
        Self {
            is_eager,
            ..Self::default()
        }
    }

    fn record(&mut self, context: &LiarContext<'_>, message: &Message) {
        let sealers = || context.sealers.clone();
        self.sealers.entry(context.slot.height).or_insert_with(sealers);
        let first_turn = context.first_turn();
        self.first_turns.insert(context.slot.height, first_turn);
        match message {
            Message::Proposal(proposal) => {
                self.blocks.insert(proposal.candidate.hash, proposal.candidate.clone());
            }
            Message::Vote(vote) => {
                let votes = self.votes.entry((vote.slot, vote.phase, vote.block)).or_default();
                votes.insert(vote.by.sealer, vote.by);
            }
            Message::RoundChange(_) | Message::Committed(_) => {}
        }
    }

    /// The certificate of this phase in the last view that has one.
    fn certificate(&self, context: &LiarContext<'_>, height: u64, of: Phase) -> Option<Arc<VoteCertificate>> {
        let sealers = self.sealers.get(&height)?;
        let quorum = context.plan.fault_model().quorum(sealers.len());
        let all = self.votes.iter().rev();
        let mut found = all.filter(|((slot, phase, _), _)| (slot.height, *phase) == (height, of));
        found.find_map(|(&(slot, phase, block), votes)| {
            let votes = votes.values().filter(|by| sealers.contains(&by.sealer));
            let certificate = VoteCertificate {
                slot,
                phase,
                block,
                votes: votes.copied().collect(),
            };
            (certificate.votes.len() >= quorum).then(|| Arc::new(certificate))
        })
    }

    /// Only the leader of a view keeps the block of a round change, so it names a view that the peer leads.
    fn handover(&self, context: &LiarContext<'_>, peer: usize, height: u64) -> Option<[Message; 2]> {
        let prepared = self.certificate(context, height, Phase::Prepare)?;
        let certificate = self.certificate(context, height, Phase::Commit)?;
        let sealers = self.sealers.get(&height)?;
        let locked = prepared.slot.view;
        let first = *self.first_turns.get(&height)?;
        let view = (locked + 1..locked + 9).find(|view| sealers.leader(first, *view) == context.plan.ids.get(peer))?;
        let claim = PreparedClaim {
            view: locked,
            block: prepared.block,
        };
        let change = RoundChangeMessage {
            change: context.change(Slot { height, view }, Some(claim)),
            candidate: Some(self.blocks.get(&prepared.block)?.clone()),
            certificate: Some(prepared),
        };
        Some([
            Message::RoundChange(Box::new(change)),
            Message::Committed(Committed { certificate }),
        ])
    }
}

impl Liar for Withholder {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        self.record(context, message);
        match message {
            Message::Committed(_) => Vec::new(),
            _ => vec![(to, bytes)],
        }
    }

    /// Votes for a second block at a height that is decided.
    fn incoming(&mut self, context: &mut LiarContext<'_>, message: &Message) -> Outbox {
        self.record(context, message);
        match message {
            Message::Proposal(proposal) if proposal.candidate.height <= context.head.height => {
                let vote = |phase| context.vote(proposal.slot(), phase, proposal.candidate.hash);
                [Phase::Prepare, Phase::Commit]
                    .map(|it| (Recipient::All, vote(it)))
                    .into()
            }
            _ => Vec::new(),
        }
    }

    /// Leads a peer that abstains to the block below the head.
    fn heard(&mut self, context: &mut LiarContext<'_>, peer: usize, status: Status) -> Outbox {
        let next = status.height + 1;
        let head = context.head.height;
        let is_chosen =
            (self.is_eager && next <= head) || (next < head && (next..u64::MAX).contains(&status.abstains_through));
        let Some(messages) = is_chosen.then(|| self.handover(context, peer, next)).flatten() else {
            return Vec::new();
        };
        context.counts.relayed_certificates += 1;
        messages.map(|it| (Recipient::One(peer), encode_message(&it))).into()
    }

    fn status(&mut self, context: &mut LiarContext<'_>, _: usize, status: Status) -> Option<Status> {
        if self.is_eager && context.random.per_mille(500) {
            return Some(status);
        }
        Some(Status {
            height: status.height.saturating_sub(HIDDEN),
            ..status
        })
    }

    fn blocks(&mut self, context: &mut LiarContext<'_>, mut blocks: Vec<SyncedBlock>) -> Option<Vec<SyncedBlock>> {
        blocks.retain(|synced| synced.certificate.height + HIDDEN <= context.head.height);
        Some(blocks)
    }
}
