//! Helps some sealers to start a new group, tells the others that it has begun, and then stops voting.

use althing_consensus::pbft::Message;
use althing_replication::sync::Status;
use althing_types::Bytes;

use super::{Liar, LiarContext, Outbox, Recipient};

/// Tries to leave an honest sealer out of a new group, so that the others are no quorum without the liar.
#[derive(Debug)]
pub struct Deserter {
    /// For each identity, whether it is told that this node has never signed and is free to vote.
    pub helped: Vec<bool>,
    /// Whether the other identities get no status at all. Otherwise they are told that the group has begun.
    pub ignores_others: bool,
    /// The last height at which it votes.
    pub last_height: u64,
}

impl Liar for Deserter {
    fn outgoing(&mut self, _: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        if message.slot().height > self.last_height {
            return Vec::new();
        }
        vec![(to, bytes)]
    }

    fn status(&mut self, _: &mut LiarContext<'_>, peer: usize, status: Status) -> Option<Status> {
        let is_helped = self.helped.get(peer) == Some(&true);
        (is_helped || !self.ignores_others).then_some(Status {
            begun: !is_helped,
            abstains_through: 0,
            can_sign: true,
            ..status
        })
    }
}
