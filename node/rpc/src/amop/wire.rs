//! The encoding of AMOP messages between nodes (spec/amop.md 2). Numbers are big-endian.

use bytes::{Buf as _, BufMut as _, Bytes};

use super::commitments::Commitment;
use super::message::Seq;
use super::topic::{BODY_BYTES_MAX, Body, Kind};

/// The maximum number of entries in a node's topic list, which also limits its subscriptions.
pub(super) const TOPICS_MAX: usize = 8_192;
/// The maximum number of subscribers that a publisher can authenticate for one private topic.
pub(super) const ACCEPTED_MAX: usize = 256;

const HELD: u8 = 0;
const TOPICS: u8 = 1;
const REQUEST: u8 = 2;
const ANSWER: u8 = 3;
const MULTICAST: u8 = 4;
const COMMIT: u8 = 5;

/// An AMOP message from one node to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PeerMessage {
    /// Reports which version of the receiver's topic list the sender has.
    Held {
        version: u64,
    },
    /// The sender's complete topic list. A public topic appears once, and a private topic once for each subscription,
    /// with its id.
    Topics {
        version: u64,
        topics: Vec<(String, u64)>,
    },
    Request {
        id: u64,
        subscriber: u64,
        seq: Seq,
        body: Body,
    },
    Answer {
        id: u64,
        result: i32,
        body: Bytes,
    },
    /// A message for all subscribers on the receiving node. For a private topic, `subscribers` lists the permitted
    /// subscription ids; for a public one it is empty.
    Multicast {
        seq: Seq,
        subscribers: Vec<u64>,
        body: Body,
    },
    /// Announces the hash of an authentication challenge that will follow.
    Commit(Commitment),
}

impl PeerMessage {
    /// Returns whether `payload` is a topic list, without decoding it. This is the only message that is expensive to
    /// decode.
    pub(super) fn is_topics(payload: &[u8]) -> bool {
        payload.first() == Some(&TOPICS)
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut out = Vec::new();
        match self {
            Self::Held { version } => {
                out.put_u8(HELD);
                out.put_u64(*version);
            }
            Self::Topics { version, topics } => {
                out.put_u8(TOPICS);
                out.put_u64(*version);
                for (name, number) in topics {
                    out.put_u64(*number);
                    out.put_u8(u8::try_from(name.len()).unwrap_or(u8::MAX));
                    out.put_slice(name.as_bytes());
                }
            }
            Self::Request {
                id,
                subscriber,
                seq,
                body,
            } => {
                out.put_u8(REQUEST);
                out.put_u64(*id);
                out.put_u64(*subscriber);
                out.put_slice(seq);
                out.put_slice(body.bytes());
            }
            Self::Answer { id, result, body } => {
                out.put_u8(ANSWER);
                out.put_u64(*id);
                out.put_i32(*result);
                out.put_slice(body);
            }
            Self::Multicast { seq, subscribers, body } => {
                out.put_u8(MULTICAST);
                out.put_slice(seq);
                out.put_u16(u16::try_from(subscribers.len()).unwrap_or(u16::MAX));
                subscribers.iter().for_each(|number| out.put_u64(*number));
                out.put_slice(body.bytes());
            }
            Self::Commit(commitment) => {
                out.put_u8(COMMIT);
                out.put_slice(commitment);
            }
        }
        out.into()
    }

    /// Decodes a peer's message. Returns `None` if it is malformed or exceeds a limit.
    pub(super) fn decode(mut bytes: Bytes) -> Option<Self> {
        match bytes.try_get_u8().ok()? {
            HELD => {
                let version = bytes.try_get_u64().ok()?;
                bytes.is_empty().then_some(Self::Held { version })
            }
            TOPICS => Some(Self::Topics {
                version: bytes.try_get_u64().ok()?,
                topics: topics(&bytes)?,
            }),
            REQUEST => Some(Self::Request {
                id: bytes.try_get_u64().ok()?,
                subscriber: bytes.try_get_u64().ok()?,
                seq: seq(&mut bytes)?,
                body: Body::parse(bytes)?,
            }),
            ANSWER => Some(Self::Answer {
                id: bytes.try_get_u64().ok()?,
                result: bytes.try_get_i32().ok()?,
                body: (bytes.len() <= BODY_BYTES_MAX).then_some(bytes)?,
            }),
            MULTICAST => Some(Self::Multicast {
                seq: seq(&mut bytes)?,
                subscribers: subscribers(&mut bytes)?,
                body: Body::parse(bytes)?,
            }),
            COMMIT => bytes[..].try_into().ok().map(Self::Commit),
            _ => None,
        }
    }
}

fn seq(bytes: &mut Bytes) -> Option<Seq> {
    let mut seq = [0; 32];
    bytes.try_copy_to_slice(&mut seq).ok()?;
    Some(seq)
}

/// Decodes the subscription ids of a multicast. They must be strictly ascending, so that a peer cannot amplify a
/// message by repeating one.
fn subscribers(bytes: &mut Bytes) -> Option<Vec<u64>> {
    let count = Some(usize::from(bytes.try_get_u16().ok()?)).filter(|count| *count <= ACCEPTED_MAX)?;
    let numbers: Vec<u64> = (0..count).map(|_| bytes.try_get_u64().ok()).collect::<Option<_>>()?;
    numbers.is_sorted_by(|one, next| one < next).then_some(numbers)
}

fn topics(mut bytes: &[u8]) -> Option<Vec<(String, u64)>> {
    let mut topics = Vec::new();
    while !bytes.is_empty() {
        let number = bytes.try_get_u64().ok()?;
        let length = bytes.try_get_u8().ok()?;
        let name = str::from_utf8(bytes.split_off(..usize::from(length))?).ok()?;
        let fits = matches!((Kind::of(name), number), (Kind::Public, 0) | (Kind::Private, 1..));
        if !fits || topics.len() == TOPICS_MAX {
            return None;
        }
        topics.push((name.to_owned(), number));
    }
    Some(topics)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_frames_of_peer_protocol_1_are_read() {
        for kind in HELD..=COMMIT {
            let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/recorded/frames/1/rare");
            let recorded = Bytes::from(std::fs::read(format!("{folder}/amop-{kind:02x}")).unwrap());
            assert_eq!(PeerMessage::decode(recorded.clone()).unwrap().encode(), recorded);
        }
    }
}
