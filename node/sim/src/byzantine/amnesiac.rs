//! Votes for any block that it receives, in any view, and ignores its locks.

use std::collections::BTreeSet;

use alloy_primitives::{B256, Bytes};
use althing_consensus::Slot;
use althing_consensus::pbft::{Message, Phase};

use super::{Liar, LiarContext, Outbox, Recipient};

/// The bound on remembered echoes, which keep several amnesiacs from echoing each other indefinitely.
const ECHOES_MAX: usize = 64;

#[derive(Debug, Default)]
pub struct Amnesiac {
    echoed: BTreeSet<(Slot, Option<B256>)>,
}

impl Amnesiac {
    fn echoes(&mut self, slot: Slot, block: Option<B256>) -> bool {
        let first = self.echoed.insert((slot, block));
        if self.echoed.len() > ECHOES_MAX {
            self.echoed.pop_first();
        }
        first
    }
}

impl Liar for Amnesiac {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        match message {
            Message::RoundChange(change) => vec![(to, context.round_change(change.change.slot, None, None))],
            Message::Proposal(proposal) if proposal.view > 0 => {
                // Omits the round changes that have a claim, and proposes a new block.
                let mut changes = proposal.round_changes.clone();
                changes.retain(|change| change.claim.is_none());
                let Some(fresh) = context.block() else {
                    return vec![(to, bytes)];
                };
                vec![(to, context.proposal(proposal.view, fresh, changes, None)), (to, bytes)]
            }
            _ => vec![(to, bytes)],
        }
    }

    fn incoming(&mut self, context: &mut LiarContext<'_>, message: &Message) -> Outbox {
        let (slot, block) = match message {
            Message::Proposal(proposal) => (proposal.slot(), proposal.candidate.hash),
            Message::Vote(vote) => (vote.slot, vote.block),
            Message::RoundChange(change) if context.random.per_mille(300) => {
                if !self.echoes(change.change.slot, None) {
                    return Vec::new();
                }
                return vec![(Recipient::All, context.round_change(change.change.slot, None, None))];
            }
            _ => return Vec::new(),
        };
        if !context.random.per_mille(400) || !self.echoes(slot, Some(block)) {
            return Vec::new();
        }
        let votes = [Phase::Prepare, Phase::Commit].map(|phase| context.vote(slot, phase, block));
        votes.into_iter().map(|vote| (Recipient::All, vote)).collect()
    }
}
