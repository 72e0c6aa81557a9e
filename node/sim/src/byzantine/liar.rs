//! The interface of a Byzantine behaviour.

use alloy_primitives::Bytes;
use althing_consensus::pbft::Message;
use althing_replication::sync::{Status, SyncedBlock};

use super::LiarContext;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recipient {
    /// Every other identity.
    All,
    /// To one identity.
    One(usize),
}

/// A Byzantine node's messages, with their recipients.
pub type Outbox = Vec<(Recipient, Bytes)>;

/// A Byzantine behaviour. The default methods behave honestly.
pub trait Liar: std::fmt::Debug + Send {
    /// Returns the messages to send in place of the honest core's message.
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        let _ = (context, message);
        vec![(to, bytes)]
    }

    /// Returns additional messages to send on receiving `message`.
    fn incoming(&mut self, context: &mut LiarContext<'_>, message: &Message) -> Outbox {
        let _ = (context, message);
        Vec::new()
    }

    /// Returns the consensus messages to send on receiving the status of an identity.
    fn heard(&mut self, context: &mut LiarContext<'_>, peer: usize, status: Status) -> Outbox {
        let _ = (context, peer, status);
        Vec::new()
    }

    /// Returns the status to announce to an identity; `None` for no announcement.
    fn status(&mut self, context: &mut LiarContext<'_>, peer: usize, status: Status) -> Option<Status> {
        let _ = (context, peer);
        Some(status)
    }

    /// Returns the blocks to send in reply to a sync request; `None` for no reply.
    fn blocks(&mut self, context: &mut LiarContext<'_>, blocks: Vec<SyncedBlock>) -> Option<Vec<SyncedBlock>> {
        let _ = context;
        Some(blocks)
    }
}
