//! Lets one node decide and forges the new view in which the others would decide otherwise.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{B256, Bytes};
use althing_consensus::Slot;
use althing_consensus::pbft::{Message, Phase, RoundChange};

use super::{Liar, LiarContext, Outbox, Recipient};

/// Round changes kept.
const CHANGES_MAX: usize = 32;

/// Sends its COMMIT to one node only, then immediately proposes another block with a bogus justification in the next view that it leads. A
/// node that accepted the proposal would vote against a block that another node may have committed.
#[derive(Debug, Default)]
pub struct Usurper {
    /// The received round changes of all rounds.
    received: BTreeMap<Slot, Vec<RoundChange>>,
    /// The slots it has committed in.
    done: BTreeSet<Slot>,
}

impl Usurper {
    fn remember(&mut self, change: &RoundChange) {
        let of_slot = self.received.entry(change.slot).or_default();
        if of_slot.len() < CHANGES_MAX && !of_slot.iter().any(|known| known.by.sealer == change.by.sealer) {
            of_slot.push(*change);
            of_slot.sort_by_key(|change| change.by.sealer);
        }
        while self.received.len() > CHANGES_MAX {
            self.received.pop_first();
        }
    }

    /// Picks a bogus justification: no round change, its own once or repeated, those without a claim, or those of another view.
    fn justification(&self, context: &mut LiarContext<'_>, slot: Slot) -> Vec<RoundChange> {
        let mine = context.change(slot, None);
        let of_slot = self.received.get(&slot).cloned().unwrap_or_default();
        match context.random.below(5) {
            0 => Vec::new(),
            1 => vec![mine],
            2 => vec![mine; 5],
            3 => {
                let mut changes: Vec<_> = of_slot.into_iter().filter(|change| change.claim.is_none()).collect();
                changes.retain(|change| change.by.sealer != mine.by.sealer);
                changes.push(mine);
                changes.sort_by_key(|change| change.by.sealer);
                changes
            }
            _ => self.received.values().next_back().cloned().unwrap_or_default(),
        }
    }

    /// The proposal of another block, and its own votes for it.
    fn usurp(&self, context: &mut LiarContext<'_>, slot: Slot, not: B256) -> Option<Vec<Bytes>> {
        let view = context.view_it_leads(slot.view + 1)?;
        let slot = Slot { view, ..slot };
        let block = context.block()?;
        if block.hash == not || block.height != slot.height {
            return None;
        }
        let justification = self.justification(context, slot);
        context.counts.forged_views += 1;
        let votes = [Phase::Prepare, Phase::Commit].map(|phase| context.vote(slot, phase, block.hash));
        let mut messages = vec![context.proposal(view, block, justification, None)];
        messages.extend(votes);
        Some(messages)
    }
}

impl Liar for Usurper {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        let Message::Vote(vote) = message else {
            return vec![(to, bytes)];
        };
        if vote.phase != Phase::Commit || !self.done.insert(vote.slot) {
            return vec![(to, bytes)];
        }
        while self.done.len() > CHANGES_MAX {
            self.done.pop_first();
        }
        let chosen = context.random.index(context.plan.ids.len());
        let mut messages = vec![(Recipient::One(chosen), bytes)];
        if let Some(lies) = self.usurp(context, vote.slot, vote.block) {
            let others = (0..context.plan.ids.len()).filter(|n| *n != chosen);
            messages.extend(others.flat_map(|n| lies.iter().map(move |lie| (Recipient::One(n), lie.clone()))));
        }
        messages
    }

    fn incoming(&mut self, context: &mut LiarContext<'_>, message: &Message) -> Outbox {
        match message {
            Message::RoundChange(change) => self.remember(&change.change),
            // Races the decision that the others are about to make.
            Message::Vote(vote) if vote.phase == Phase::Commit && context.random.per_mille(100) => {
                let lies = self.usurp(context, vote.slot, vote.block);
                return lies
                    .unwrap_or_default()
                    .into_iter()
                    .map(|lie| (Recipient::All, lie))
                    .collect();
            }
            _ => {}
        }
        Vec::new()
    }
}
