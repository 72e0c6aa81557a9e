//! The messages between nodes (spec/amop.md 2). Numbers are big-endian.

use bytes::{Buf as _, BufMut as _, Bytes};

use super::commitments::Commitment;
use super::message::Seq;
use super::topic::{BODY_BYTES_MAX, Body, Kind};

/// Entries of one list of topics, and so the subscriptions of one node.
pub(super) const TOPICS_MAX: usize = 8_192;
/// Subscribers that a publisher may accept for one private topic.
pub(super) const ACCEPTED_MAX: usize = 256;

const HELD: u8 = 0;
const TOPICS: u8 = 1;
const REQUEST: u8 = 2;
const ANSWER: u8 = 3;
const MULTICAST: u8 = 4;
const COMMIT: u8 = 5;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PeerMessage {
    /// The version of the receiver's topics that the sender has.
    Held {
        version: u64,
    },
    /// All of the sender's topics: a public one once, a private one with the number of each subscriber.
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
    /// `subscribers` is empty for a public topic.
    Multicast {
        seq: Seq,
        subscribers: Vec<u64>,
        body: Body,
    },
    /// Announces a challenge.
    Commit(Commitment),
}

impl PeerMessage {
    /// Only a list of topics takes time to decode.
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

    /// `None` for bytes that no honest node sends.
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

/// Ascending, so that a list cannot multiply a message by naming one subscriber again.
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
    fn recorded_frames_of_peer_protocol_14_are_read() {
        for kind in HELD..=COMMIT {
            let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/recorded/frames/14/rare");
            let recorded = Bytes::from(std::fs::read(format!("{folder}/amop-{kind:02x}")).unwrap());
            assert_eq!(PeerMessage::decode(recorded.clone()).unwrap().encode(), recorded);
        }
    }
}
