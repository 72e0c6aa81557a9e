//! The messages between the AMOP router and local applications, and the trait through which the router sends.

use althing_types::NodeId;
use bytes::Bytes;

use super::topic::Body;

/// The 32-byte request id that an application puts in a frame. The response carries the same id.
pub(crate) type Seq = [u8; 32];

/// FISCO's result codes for AMOP messages.
pub(crate) mod code {
    pub(crate) const OK: i32 = 0;
    /// No node has a subscriber to the topic, or the last node that was tried did not answer.
    pub(crate) const NO_NODE: i32 = 100;
    /// The message exceeds the sender's quota, or the link to the peer has no capacity.
    pub(crate) const REFUSED: i32 = 103;
    /// No subscribed application answered.
    pub(crate) const NO_APPLICATION: i32 = 104;
}

/// Identifies an application's connection to the port for FISCO's SDKs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Connection {
    pub(super) number: u64,
    /// Identifies the client. All connections with the same certificate have the same number.
    pub(super) client: u64,
}

/// An AMOP message from a local application to the router.
#[derive(Debug)]
pub(crate) enum FromApplication {
    /// Replaces the connection's topics.
    Topics(Vec<String>),
    /// A request that one subscriber of its topic should answer. The body has not been validated yet.
    Request {
        seq: Seq,
        body: Bytes,
    },
    /// A message for all subscribers of its topic.
    Multicast {
        seq: Seq,
        body: Bytes,
    },
    Answer {
        seq: Seq,
        result: i32,
        body: Bytes,
    },
    /// A publisher's report on whether the subscriber of a private topic signed its challenge with an accepted key.
    Verdict {
        topic: String,
        subscriber: String,
        good: bool,
    },
}

/// An AMOP message from the router to a local application.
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
    /// Asks the publisher of a private topic to authenticate a subscriber by sending it a challenge.
    Check {
        seq: Seq,
        topic: String,
        challenge_topic: String,
        subscriber: String,
    },
}

impl ToApplication {
    /// Creates the response that confirms a multicast to its sender. It repeats the topic, because SDKs read one from
    /// every successful response.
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

/// The result of queueing an AMOP message for a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sent {
    Queued,
    /// The peer's queue is full, or the node has reached its bandwidth limit.
    Refused,
    /// The peer is not connected.
    Gone,
}

/// A routing outcome, which is counted in the metric `althing_amop_events`.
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

/// The interface through which the router sends messages and updates metrics. Its methods must not block.
pub(super) trait RouterOutput {
    /// Queues a message for a local application. Returns false if its connection has no room.
    fn push(&mut self, connection: Connection, message: ToApplication) -> bool;
    fn send(&mut self, peer: &NodeId, payload: Bytes) -> Sent;
    fn count(&mut self, event: Event);
}
