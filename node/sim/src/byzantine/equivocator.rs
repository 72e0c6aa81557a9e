//! Proposes one block to some and another to the rest, and votes for both.

use std::collections::BTreeMap;

use alloy_primitives::{B256, Bytes};
use althing_consensus::Slot;
use althing_consensus::pbft::{Message, Phase};
use althing_types::Block;

use super::{Liar, LiarContext, Outbox, Recipient};

/// Tracks the blocks seen in each round.
#[derive(Debug, Default)]
pub struct Equivocator {
    blocks: BTreeMap<Slot, Vec<B256>>,
}

impl Equivocator {
    fn remember(&mut self, slot: Slot, block: B256) {
        let known = self.blocks.entry(slot).or_default();
        if !known.contains(&block) {
            known.push(block);
        }
        if self.blocks.len() > 16 {
            self.blocks.pop_first();
        }
    }
}

impl Liar for Equivocator {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        match message {
            Message::Proposal(proposal) => {
                let slot = proposal.slot();
                self.remember(slot, proposal.candidate.hash);
                let Ok(mut block) = Block::decode(&proposal.candidate.bytes, context.hash) else {
                    return vec![(to, bytes)];
                };
                block.section.unix_ms += 1;
                let other = context.reseal(block);
                self.remember(slot, other.hash);
                let changes = proposal.round_changes.clone();
                context.counts.equivocations += 1;
                // A re-proposal's certificate does not match the other block, so it is omitted.
                let other = context.proposal(proposal.view, other, changes, None);
                let sides = context.random.subset(context.plan.ids.len());
                let side = |side: &bool| if *side { other.clone() } else { bytes.clone() };
                let mut outbox: Outbox = sides
                    .iter()
                    .enumerate()
                    .map(|(n, to_other)| (Recipient::One(n), side(to_other)))
                    .collect();
                if context.random.per_mille(300) {
                    outbox.push((Recipient::All, other));
                }
                outbox
            }
            Message::Vote(vote) => {
                self.remember(vote.slot, vote.block);
                let known = self.blocks.get(&vote.slot).cloned().unwrap_or_default();
                context.counts.equivocations += u64::from(known.len() > 1);
                let identities = context.plan.ids.len();
                let choose = |context: &mut LiarContext<'_>| known.get(context.random.index(known.len())).copied();
                (0..identities)
                    .filter_map(|n| {
                        let block = choose(context)?;
                        Some((Recipient::One(n), context.vote(vote.slot, vote.phase, block)))
                    })
                    .collect()
            }
            _ => vec![(to, bytes)],
        }
    }

    fn incoming(&mut self, context: &mut LiarContext<'_>, message: &Message) -> Outbox {
        let (slot, block) = match message {
            Message::Proposal(proposal) => (proposal.slot(), proposal.candidate.hash),
            Message::Vote(vote) => (vote.slot, vote.block),
            _ => return Vec::new(),
        };
        self.remember(slot, block);
        if !context.random.per_mille(150) {
            return Vec::new();
        }
        let phase = if context.random.per_mille(500) {
            Phase::Prepare
        } else {
            Phase::Commit
        };
        vec![(
            Recipient::One(context.random.index(context.plan.ids.len())),
            context.vote(slot, phase, block),
        )]
    }
}
