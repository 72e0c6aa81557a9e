//! Sends some nodes another body under the header that the others get: its hash is right, and the block that is decided executes to
//! something else there.

use alloy_primitives::Bytes;
use althing_consensus::pbft::{Message, encode_message};

use super::{Liar, Said, Whom, World};
use crate::block::Block;

/// Swaps the bodies of the blocks it sends.
#[derive(Debug)]
pub struct BodySwapper;

impl Liar for BodySwapper {
    fn outgoing(&mut self, world: &mut World<'_>, to: Whom, message: &Message, bytes: Bytes) -> Said {
        let mut lie = message.clone();
        let candidate = match &mut lie {
            Message::Proposal(proposal) => Some(&mut proposal.candidate),
            Message::RoundChange(message) => message.candidate.as_mut(),
            Message::Vote(_) | Message::Committed(_) => None,
        };
        let Some(candidate) = candidate else {
            return vec![(to, bytes)];
        };
        let Some(block) = Block::decode(&candidate.bytes) else {
            return vec![(to, bytes)];
        };
        candidate.bytes = block.encode_with(vec![u64::MAX]);
        let lie = encode_message(&lie);
        world.counts.swapped_bodies += 1;
        let victim = world.dice.index(world.plan.ids.len());
        let meant: Vec<usize> = match to {
            Whom::All => (0..world.plan.ids.len()).collect(),
            Whom::One(one) => vec![one],
        };
        let said = |identity: usize| if identity == victim { lie.clone() } else { bytes.clone() };
        meant
            .into_iter()
            .map(|identity| (Whom::One(identity), said(identity)))
            .collect()
    }
}
