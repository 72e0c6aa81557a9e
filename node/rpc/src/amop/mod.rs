//! AMOP, FISCO's topic-based messaging between applications, which nodes route but never store (spec/amop.md).
//!
//! Applications subscribe to topics over the channel protocol. A *request* goes to one subscriber, which answers it,
//! and a *multicast* goes to all. On a *private* topic, the publisher first authenticates each subscriber.
//!
//! ```text
//! channel ──▶ Application ──▶ Amop (lock, clock, metrics) ◀── peers' messages, ticks
//!                               │
//!                             Router (pure): directory of topics, requests under way, private topics, quotas
//!                               │ RouterOutput
//!                               ▼
//!                     applications and peers
//! ```
//!
//! Only `hub` has a lock or a clock. Nothing blocks: a message that does not fit into its queue is refused.

mod commitments;
mod directory;
mod hub;
mod message;
mod private;
mod quota;
mod requests;
mod router;
#[cfg(test)]
mod tests;
mod topic;
mod wire;

pub(crate) use hub::Application;
pub use hub::{Amop, TICK};
pub use message::Sent;
pub(crate) use message::{FromApplication, Seq, ToApplication, code};
pub(crate) use topic::{BLOCKS, TOPIC_BYTES_MAX, split_topic, with_topic};

/// Fuzzing entry point: decodes a peer's AMOP message, and asserts that it encodes to the same bytes again.
#[cfg(feature = "fuzzing")]
pub(crate) fn decode(data: &[u8]) {
    use wire::PeerMessage::{self, Request};
    let Some(message) = PeerMessage::decode(data.to_vec().into()) else {
        return;
    };
    assert_eq!(message.encode(), data);
    if let Request { body, .. } = message {
        let _ = (body.challenged(), topic::Kind::of(body.topic()));
    }
}
