//! Proposes blocks that no voter may vote for.

use alloy_primitives::{B256, Bytes};
use althing_consensus::pbft::Message;
use althing_types::Block;

use super::{Liar, LiarContext, Outbox, Recipient};

/// Corrupts most of its proposals.
#[derive(Debug)]
pub struct BadBlocks;

impl Liar for BadBlocks {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        let Message::Proposal(proposal) = message else {
            return vec![(to, bytes)];
        };
        let Ok(mut block) = Block::decode(&proposal.candidate.bytes, context.hash) else {
            return vec![(to, bytes)];
        };
        match context.random.below(7) {
            0 => block.header.state_root = B256::repeat_byte(7),
            1 => block.section.unix_ms += 60_000,
            2 => block.header.parent_hash = B256::repeat_byte(7),
            3 => block.header.number += 1,
            4 => block.section.next_sealers = B256::repeat_byte(7),
            5 => block.transactions.extend(block.transactions.first().cloned()),
            _ => return vec![(to, bytes)],
        }
        let certificate = proposal.certificate.clone();
        let changes = proposal.round_changes.clone();
        vec![(
            to,
            context.proposal(proposal.view, context.reseal(block), changes, certificate),
        )]
    }
}
