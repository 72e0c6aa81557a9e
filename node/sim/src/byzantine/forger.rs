//! Forges signatures and new views, jumps to huge views, replays old messages, and sends garbage.

use std::collections::VecDeque;

use alloy_primitives::{B256, Bytes};
use althing_consensus::Slot;
use althing_consensus::pbft::{Message, Phase, PreparedClaim, RoundChange, Vote, VoteCertificate, encode_message};

use super::{Liar, LiarContext, Outbox, Recipient};

/// Keeps old messages to replay.
#[derive(Debug, Default)]
pub struct Forger {
    received: VecDeque<Bytes>,
    seen: VecDeque<(Slot, B256)>,
}

impl Forger {
    fn remember(&mut self, message: &Message) {
        self.received.push_back(encode_message(message));
        if let Message::Proposal(proposal) = message {
            self.seen.push_back((proposal.slot(), proposal.candidate.hash));
        }
        if self.received.len() > 64 {
            self.received.pop_front();
        }
        if self.seen.len() > 16 {
            self.seen.pop_front();
        }
    }

    /// Proposes in a new view with an invalid justification: none, only its own round change, or forged ones.
    fn new_view(context: &mut LiarContext<'_>) -> Option<Bytes> {
        let view = context.view_it_leads(context.slot.view.max(1))?;
        context.counts.forged_views += 1;
        let slot = Slot {
            height: context.slot.height,
            view,
        };
        let mine = context.change(slot, None);
        let changes = match context.random.below(4) {
            0 => Vec::new(),
            1 => vec![mine; 5],
            2 => vec![mine],
            _ => {
                let others = context.sealers.clone();
                let forged = |context: &mut LiarContext<'_>, id| RoundChange {
                    by: context.forge(id),
                    ..mine
                };
                others.as_slice().iter().map(|id| forged(context, *id)).collect()
            }
        };
        let block = context.block()?;
        Some(context.proposal(view, block, changes, None))
    }

    /// Forges a vote for `block` from every sealer.
    fn votes_of_others(context: &mut LiarContext<'_>, block: B256, slot: Slot) -> Vec<Bytes> {
        let sealers = context.sealers.clone();
        let phase = if context.random.per_mille(500) {
            Phase::Prepare
        } else {
            Phase::Commit
        };
        let vote = |context: &mut LiarContext<'_>, id| {
            encode_message(&Message::Vote(Vote {
                slot,
                phase,
                block,
                by: context.forge(id),
            }))
        };
        sealers.as_slice().iter().map(|id| vote(context, *id)).collect()
    }

    /// A claim to have been prepared, with a certificate of made-up or repeated signatures.
    fn forged_claim(&self, context: &mut LiarContext<'_>) -> Option<Bytes> {
        let (at, block) = *self.seen.get(context.random.index(self.seen.len()))?;
        let slot = Slot {
            height: at.height,
            view: at.view + 1 + context.random.below(2),
        };
        let claim = PreparedClaim { view: at.view, block };
        let mine = context.sign(at, Phase::Prepare, block);
        let votes = match context.random.below(3) {
            0 => vec![mine; 5],
            1 => vec![mine],
            _ => context
                .sealers
                .as_slice()
                .to_vec()
                .into_iter()
                .map(|id| context.forge(id))
                .collect(),
        };
        let certificate = VoteCertificate {
            slot: at,
            phase: Phase::Prepare,
            block,
            votes,
        };
        Some(context.round_change(slot, Some(claim), Some(certificate)))
    }

    fn garbage(&self, context: &mut LiarContext<'_>) -> Option<Bytes> {
        let mut bytes = self.received.get(context.random.index(self.received.len()))?.to_vec();
        for _ in 0..=context.random.below(3) {
            let at = context.random.index(bytes.len());
            if let Some(byte) = bytes.get_mut(at) {
                *byte ^= u8::try_from(1 + context.random.below(255)).unwrap_or(1);
            }
        }
        if context.random.per_mille(300) {
            bytes.truncate(context.random.index(bytes.len()));
        }
        Some(bytes.into())
    }

    /// A second proposal for an abandoned view, which only a node with the stale-view bug accepts.
    fn stale_proposal(context: &mut LiarContext<'_>) -> Option<Bytes> {
        let Slot { height, view } = context.slot;
        let led = (0..view).rev().find(|view| context.leads(*view))?;
        let block = context.block()?;
        let changes = if led == 0 {
            Vec::new()
        } else {
            vec![context.change(Slot { height, view: led }, None)]
        };
        Some(context.proposal(led, block, changes, None))
    }
}

impl Liar for Forger {
    fn incoming(&mut self, context: &mut LiarContext<'_>, message: &Message) -> Outbox {
        self.remember(message);
        if !context.random.per_mille(120) {
            return Vec::new();
        }
        let recipient = if context.random.per_mille(500) {
            Recipient::All
        } else {
            Recipient::One(context.random.index(context.plan.ids.len()))
        };
        let Slot { height, view } = context.slot;
        let lies: Vec<Bytes> = match context.random.below(8) {
            lie @ 0..2 => {
                let view = if lie == 0 {
                    u64::MAX - context.random.below(3)
                } else {
                    view + 1 + context.random.below(50)
                };
                vec![context.round_change(Slot { height, view }, None, None)]
            }
            2 => Self::new_view(context).into_iter().collect(),
            3 => self.forged_claim(context).into_iter().collect(),
            4 => self.garbage(context).into_iter().collect(),
            5 => self
                .received
                .get(context.random.index(self.received.len()))
                .cloned()
                .into_iter()
                .collect(),
            6 => Self::stale_proposal(context).into_iter().collect(),
            _ => {
                let Some(block) = context.block() else {
                    return Vec::new();
                };
                let slot = Slot { height, view };
                let mut lies = Self::votes_of_others(context, block.hash, slot);
                let changes = Vec::new();
                lies.insert(0, context.proposal(view, block, changes, None));
                lies
            }
        };
        lies.into_iter().map(|lie| (recipient, lie)).collect()
    }
}
