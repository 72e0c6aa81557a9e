//! Withholds its messages from some or all peers.

use alloy_primitives::Bytes;
use althing_consensus::pbft::Message;

use super::{Liar, LiarContext, Outbox, Recipient};
use crate::random::Random;

/// Sends to a fixed, possibly empty subset of the peers.
#[derive(Debug)]
pub struct Silent {
    recipients: Vec<bool>,
}

impl Silent {
    pub fn new(random: &mut Random, identities: usize) -> Self {
        let sends_nothing = random.per_mille(500);
        Self {
            recipients: if sends_nothing {
                vec![false; identities]
            } else {
                random.subset(identities)
            },
        }
    }
}

impl Liar for Silent {
    fn outgoing(&mut self, _: &mut LiarContext<'_>, to: Recipient, _: &Message, bytes: Bytes) -> Outbox {
        let sends_to = |n: usize| self.recipients.get(n) == Some(&true);
        let received: Vec<usize> = match to {
            Recipient::All => (0..self.recipients.len()).filter(|n| sends_to(*n)).collect(),
            Recipient::One(one) => Some(one).filter(|n| sends_to(*n)).into_iter().collect(),
        };
        received
            .into_iter()
            .map(|n| (Recipient::One(n), bytes.clone()))
            .collect()
    }
}
