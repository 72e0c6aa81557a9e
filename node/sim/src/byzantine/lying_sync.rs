//! Announces false heights, and answers sync with blocks that were never committed, or not at all.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_consensus::Slot;
use althing_consensus::pbft::{Committed, Message, Phase, VoteCertificate, encode_message};
use althing_replication::sync::{Status, SyncedBlock};
use althing_types::Block;

use super::{Liar, LiarContext, Outbox, Recipient};

#[derive(Debug)]
pub struct LyingSync;

impl Liar for LyingSync {
    fn incoming(&mut self, context: &mut LiarContext<'_>, message: &Message) -> Outbox {
        if !context.random.per_mille(60) {
            return Vec::new();
        }
        let recipient = Recipient::One(context.random.index(context.plan.ids.len()));
        let height = message.slot().height + context.random.below(5);
        let slot = Slot {
            height,
            view: context.random.below(3),
        };
        let block = B256::repeat_byte(9);
        let forged = context
            .plan
            .ids
            .clone()
            .into_iter()
            .map(|id| context.forge(id))
            .collect();
        let votes = if context.random.per_mille(500) {
            vec![context.sign(slot, Phase::Commit, block)]
        } else {
            forged
        };
        let certificate = Arc::new(VoteCertificate {
            slot,
            phase: Phase::Commit,
            block,
            votes,
        });
        vec![
            (
                recipient,
                encode_message(&Message::Committed(Committed { certificate })),
            ),
            (recipient, context.vote(slot, Phase::Prepare, block)),
        ]
    }

    fn status(&mut self, context: &mut LiarContext<'_>, _: usize, status: Status) -> Option<Status> {
        let height = match context.random.below(3) {
            0 => status.height,
            1 => status.height + context.random.below(1_000),
            _ => context.random.below(status.height + 1),
        };
        let begun = status.begun ^ context.random.per_mille(300);
        Some(Status {
            height,
            begun,
            ..status
        })
    }

    fn blocks(&mut self, context: &mut LiarContext<'_>, mut blocks: Vec<SyncedBlock>) -> Option<Vec<SyncedBlock>> {
        let told = match context.random.below(5) {
            0 => blocks,
            1 => Vec::new(),
            2 => return None,
            3 => {
                context.counts.sync_lies += 1;
                if let Some(stored) = blocks.first_mut()
                    && let Ok(mut block) = Block::decode(&stored.block, context.hash)
                {
                    block.section.unix_ms += 1;
                    let forged = context.reseal(block);
                    stored.block = forged.bytes;
                    stored.certificate.block = forged.hash;
                }
                blocks
            }
            _ => {
                context.counts.sync_lies += 1;
                // The real block, with a certificate that repeats one signature.
                if let Some(stored) = blocks.first_mut() {
                    let one = stored.certificate.signatures.first().cloned();
                    stored.certificate.signatures.iter_mut().for_each(|signature| {
                        if let Some(one) = &one {
                            *signature = one.clone();
                        }
                    });
                }
                blocks
            }
        };
        Some(told)
    }
}
