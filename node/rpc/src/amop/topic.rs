//! AMOP topic names and their reserved prefixes, and the encoding of a message body as a topic followed by content.

use althing_types::NodeId;
use bytes::Bytes;

/// The maximum size of an AMOP message in bytes, including its topic.
pub(super) const BODY_BYTES_MAX: usize = 4 << 20;
/// The maximum length of a topic name in bytes. The one-byte length prefix counts itself, which leaves 254.
pub(crate) const TOPIC_BYTES_MAX: usize = 254;

const PRIVATE: &str = "#!$TopicNeedVerify_";
const CHALLENGES: &str = "#!$VerifyChannel_";
const PUBLISHER: &str = "#!$PushChannel_";
/// The prefix of the topics for new-block notifications. The group id follows it.
pub(crate) const BLOCKS: &str = "_block_notify_";
/// The length of the suffix of the topic on which a subscriber receives authentication challenges: an underscore and 32
/// random characters.
const RANDOM_SUFFIX_BYTES: usize = 33;
/// The maximum length of an authentication challenge in bytes. SDKs send 32 hex digits.
const CHALLENGE_BYTES_MAX: usize = 64;
/// The maximum length of a challenge that is not plain text. The Go SDK sends a random number of 130 bits.
const BINARY_CHALLENGE_BYTES_MAX: usize = 17;

/// The meaning of an entry in an application's topic list, which its prefix determines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind<'a> {
    Public,
    Private,
    /// The application receives authentication challenges for the given private topic under this name.
    Challenges(&'a str),
    /// The application publishes to the given private topic.
    Publisher(&'a str),
    /// Not an AMOP topic: either a block notification topic or an invalid name.
    Other,
}

impl<'a> Kind<'a> {
    pub(super) fn of(name: &'a str) -> Self {
        let private = |topic: &&str| topic.starts_with(PRIVATE);
        if name.len() > TOPIC_BYTES_MAX || name.starts_with(BLOCKS) {
            Self::Other
        } else if let Some(rest) = name.strip_prefix(CHALLENGES) {
            let topic = rest.get(..rest.len().saturating_sub(RANDOM_SUFFIX_BYTES));
            topic.filter(private).map_or(Self::Other, Self::Challenges)
        } else if let Some(topic) = name.strip_prefix(PUBLISHER) {
            Some(topic).filter(private).map_or(Self::Other, Self::Publisher)
        } else if private(&name) {
            Self::Private
        } else {
            Self::Public
        }
    }
}

/// Identifies one connection's subscription to one topic, by its node and a number that the node never reuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subscriber {
    pub(super) node: NodeId,
    pub(super) number: u64,
}

impl Subscriber {
    /// The wildcard subscription number, which lets the receiving node choose among its subscribers to a public topic.
    pub(super) const ANY: u64 = 0;

    /// Returns the string that identifies this subscriber to a publisher, which repeats it when it reports the result
    /// of a challenge.
    pub(super) fn name(&self) -> String {
        format!("{}_{:016x}", self.node, self.number)
    }

    pub(super) fn from_name(name: &str) -> Option<Self> {
        let (node, number) = name.split_once('_')?;
        Some(Self {
            node: node.parse().ok()?,
            number: u64::from_str_radix(number, 16).ok()?,
        })
    }

    /// Returns the topic that delivers an authentication challenge to this subscriber alone, from any node. A topic
    /// chosen by the subscriber would be unsafe: an impostor could subscribe to it too, and be authenticated by the
    /// real subscriber's answer.
    pub(super) fn challenge_topic(&self) -> String {
        format!("{CHALLENGES}{}", self.name())
    }
}

/// Encodes a message body: one byte with the topic's length plus one, the topic, and the content. The topic must not
/// exceed [`TOPIC_BYTES_MAX`].
pub(crate) fn with_topic(topic: &str, content: &[u8]) -> Vec<u8> {
    let length = u8::try_from(topic.len() + 1).unwrap_or(u8::MAX);
    [&[length], topic.as_bytes(), content].concat()
}

/// Splits a message body into its length-prefixed topic and its content. Returns `None` if it is malformed.
pub(crate) fn split_topic(body: &[u8]) -> Option<(&str, &[u8])> {
    let (length, rest) = body.split_first()?;
    let (topic, content) = rest.split_at_checked(usize::from(length.checked_sub(1)?))?;
    Some((str::from_utf8(topic).ok()?, content))
}

/// A validated AMOP message body: a length-prefixed topic followed by content, within the size limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Body(Bytes);

impl Body {
    pub(super) fn parse(bytes: Bytes) -> Option<Self> {
        (bytes.len() <= BODY_BYTES_MAX && split_topic(&bytes).is_some()).then_some(Self(bytes))
    }

    /// Creates a message body. The topic's length must already have been checked, as classifying it into a [`Kind`]
    /// does.
    pub(super) fn new(topic: &str, content: &[u8]) -> Self {
        Self(with_topic(topic, content).into())
    }

    pub(super) fn topic(&self) -> &str {
        split_topic(&self.0).unwrap_or_default().0
    }

    pub(super) fn content(&self) -> &[u8] {
        split_topic(&self.0).unwrap_or_default().1
    }

    pub(super) const fn bytes(&self) -> &Bytes {
        &self.0
    }

    /// Returns the addressed subscriber if this message is a valid authentication challenge. An SDK signs the hash of any
    /// challenge, and must not be tricked into signing a transaction. Only plain text qualifies, or bytes that are too few to
    /// hold an address and that are no transaction.
    pub(super) fn challenged(&self) -> Option<Subscriber> {
        let subscriber = Subscriber::from_name(self.topic().strip_prefix(CHALLENGES)?)?;
        let content = self.content();
        let plain = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'-';
        let is_text = content.len() <= CHALLENGE_BYTES_MAX && content.iter().all(plain);
        let is_number = content.len() <= BINARY_CHALLENGE_BYTES_MAX && !could_be_transaction(content);
        (is_text || is_number).then_some(subscriber)
    }
}

/// Returns whether `bytes` is one RLP list, possibly after a byte with the type, as every signed part of a transaction is. A
/// transaction that creates a contract can be this short. One in 256 of the Go SDK's challenges looks like that, and the
/// node then asks for another.
fn could_be_transaction(bytes: &[u8]) -> bool {
    let is_list = |bytes: &[u8]| {
        bytes
            .first()
            .is_some_and(|first| usize::from(*first) + 1 == 0xc0 + bytes.len())
    };
    is_list(bytes) || bytes.get(1..).is_some_and(is_list)
}

#[cfg(test)]
mod tests {
    use alloy_primitives::hex;

    use super::*;

    #[test]
    fn challenge_is_text_or_a_number_and_never_a_transaction() {
        let subscriber = Subscriber {
            node: NodeId::new([1; 64]),
            number: 1,
        };
        let is_challenge = |content: &[u8]| Body::new(&subscriber.challenge_topic(), content).challenged().is_some();
        assert!(is_challenge(&[b'a'; 32]) && is_challenge(&hex!("03 ff000102030405060708090a0b0c0d0e")));
        assert!(!is_challenge(&[0xff; 18]));
        assert!(!is_challenge(&hex!("c9 80 80 80 80 80 80 01 80 80")));
        assert!(!is_challenge(&hex!("02 c9 01 80 80 80 80 80 80 80 c0")));
    }
}
