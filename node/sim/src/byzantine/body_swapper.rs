//! Sends one node a different body under the same header. The hash matches, but the decided block would execute differently on that node.

use alloy_primitives::Bytes;
use althing_consensus::pbft::{Message, encode_message};
use althing_types::Block;

use super::{Liar, LiarContext, Outbox, Recipient};

#[derive(Debug)]
pub struct BodySwapper;

impl Liar for BodySwapper {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        let mut lie = message.clone();
        let candidate = match &mut lie {
            Message::Proposal(proposal) => Some(&mut proposal.candidate),
            Message::RoundChange(message) => message.candidate.as_mut(),
            Message::Vote(_) | Message::Committed(_) => None,
        };
        let Some(candidate) = candidate else {
            return vec![(to, bytes)];
        };
        let Ok(mut block) = Block::decode(&candidate.bytes, context.hash) else {
            return vec![(to, bytes)];
        };
        if block.transactions.pop().is_none() {
            return vec![(to, bytes)];
        }
        candidate.bytes = block.encode().into();
        let lie = encode_message(&lie);
        context.counts.swapped_bodies += 1;
        let victim = context.random.index(context.plan.ids.len());
        let recipients: Vec<usize> = match to {
            Recipient::All => (0..context.plan.ids.len()).collect(),
            Recipient::One(one) => vec![one],
        };
        let message_for = |identity: usize| if identity == victim { lie.clone() } else { bytes.clone() };
        recipients
            .into_iter()
            .map(|identity| (Recipient::One(identity), message_for(identity)))
            .collect()
    }
}
