//! Proposes blocks that break Aura's schedule, and votes for them.

use alloy_primitives::Bytes;
use althing_consensus::pbft::{Message, Phase};
use althing_types::Block;
use althing_types::Steps;

use super::{Liar, LiarContext, Outbox, Recipient};

#[derive(Debug)]
pub struct OutOfTurn;

impl Liar for OutOfTurn {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        let (Message::Proposal(proposal), Some(steps)) = (message, context.plan.genesis.consensus.steps()) else {
            return vec![(to, bytes)];
        };
        let Ok(mut block) = Block::decode(&proposal.candidate.bytes, context.hash) else {
            return vec![(to, bytes)];
        };
        let step = steps.at(block.section.unix_ms);
        let rotation = context.sealers.len() as u64;
        let next_primary = Steps::primary(step + 1, &context.sealers);
        let next_primary = next_primary
            .map(|id| Bytes::copy_from_slice(id.as_bytes()))
            .unwrap_or_default();
        (block.section.unix_ms, block.section.proposer) = match context.random.below(5) {
            // Its own next step, which would take those of all others.
            0 => (steps.start_ms(step + rotation), block.section.proposer),
            // Its own last step, which the chain has usually passed.
            1 => (steps.start_ms(step.saturating_sub(rotation)), block.section.proposer),
            2 => (steps.start_ms(step + 1), block.section.proposer),
            3 => (block.section.unix_ms, next_primary),
            // A valid block, but not of its making.
            _ => (steps.start_ms(step + 1), next_primary),
        };
        let lie = context.reseal(block);
        let changes = proposal.round_changes.clone();
        let votes = [Phase::Prepare, Phase::Commit].map(|phase| context.vote(proposal.slot(), phase, lie.hash));
        let lies = [context.proposal(proposal.view, lie, changes, None)];
        lies.into_iter().chain(votes).map(|lie| (to, lie)).collect()
    }
}
