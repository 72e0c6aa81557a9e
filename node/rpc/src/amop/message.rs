//! The router's inputs from applications, and its outputs.

use althing_types::NodeId;
use bytes::Bytes;

use super::topic::Body;

/// The id that an application gives a frame, and that its answer repeats.
pub(crate) type Seq = [u8; 32];

/// FISCO's results.
pub(crate) mod code {
    pub(crate) const OK: i32 = 0;
    /// No node has a subscriber, or the last one did not answer.
    pub(crate) const NO_NODE: i32 = 100;
    /// Over a limit of the sender or of the line.
    pub(crate) const REFUSED: i32 = 103;
    /// The subscribers did not answer.
    pub(crate) const NO_APPLICATION: i32 = 104;
}

/// A connection of the channel port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Connection {
    pub(super) number: u64,
    /// The same for all connections with one certificate.
    pub(super) client: u64,
}

#[derive(Debug)]
pub(crate) enum FromApplication {
    /// Replaces the connection's topics.
    Topics(Vec<String>),
    /// For one subscriber. The body is not checked yet.
    Request {
        seq: Seq,
        body: Bytes,
    },
    /// For all subscribers.
    Multicast {
        seq: Seq,
        body: Bytes,
    },
    Answer {
        seq: Seq,
        result: i32,
        body: Bytes,
    },
    /// Whether a subscriber signed its challenge with an accepted key.
    Verdict {
        topic: String,
        subscriber: String,
        good: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ToApplication {
    Request {
        seq: Seq,
        body: Bytes,
    },
    Multicast {
        seq: Seq,
        body: Bytes,
    },
    Answer {
        seq: Seq,
        result: i32,
        body: Bytes,
    },
    /// Asks a publisher to challenge a subscriber.
    Check {
        seq: Seq,
        topic: String,
        challenge_topic: String,
        subscriber: String,
    },
}

impl ToApplication {
    /// The answer to a multicast that is on its way. SDKs read a topic from every answer with the result 0.
    pub(super) fn acknowledgement(seq: Seq, body: &Body) -> Self {
        let body = Body::new(body.topic(), &[]).bytes().clone();
        Self::Answer {
            seq,
            result: code::OK,
            body,
        }
    }

    pub(super) const fn failure(seq: Seq, result: i32) -> Self {
        Self::Answer {
            seq,
            result,
            body: Bytes::new(),
        }
    }
}

/// The fate of a message for a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sent {
    Queued,
    /// Its queue is full, or the node's bandwidth is used up.
    Refused,
    /// It is not connected.
    Gone,
}

/// The outcomes that are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Answered,
    Multicast,
    NoSubscriber,
    Unanswered,
    Refused,
    NotRead,
    Malformed,
    TopicsRefused,
    KeyAccepted,
    KeyRejected,
}

/// The router's way out. No method may wait.
pub(super) trait Outlet {
    /// False if the connection has no room.
    fn push(&mut self, connection: Connection, message: ToApplication) -> bool;
    fn send(&mut self, peer: &NodeId, payload: Bytes) -> Sent;
    fn count(&mut self, event: Event);
}
