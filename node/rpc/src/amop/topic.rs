//! The names of topics, and messages that begin with one.

use althing_types::NodeId;
use bytes::Bytes;

/// The longest message with its topic.
pub(super) const BODY_BYTES_MAX: usize = 4 << 20;
/// One byte holds the length of a topic and counts itself.
pub(crate) const TOPIC_BYTES_MAX: usize = 254;

const PRIVATE: &str = "#!$TopicNeedVerify_";
const CHALLENGES: &str = "#!$VerifyChannel_";
const PUBLISHER: &str = "#!$PushChannel_";
/// Followed by a group, the topic of its block notifications.
pub(crate) const BLOCKS: &str = "_block_notify_";
/// An underscore and 32 random characters end the topic on which a subscriber takes challenges.
const RANDOM_SUFFIX_BYTES: usize = 33;
/// SDKs send 32 hex digits.
const CHALLENGE_BYTES_MAX: usize = 64;

/// The meaning of a name in an application's list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind<'a> {
    Public,
    Private,
    /// The application takes challenges for this private topic.
    Challenges(&'a str),
    /// The application sends to this private topic.
    Publisher(&'a str),
    /// Block notifications, and names that no message can have.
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

/// One connection's subscription to one topic. A node never gives a number twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subscriber {
    pub(super) node: NodeId,
    pub(super) number: u64,
}

impl Subscriber {
    /// In place of a number: the node chooses among its subscribers of a public topic.
    pub(super) const ANY: u64 = 0;

    /// The text that a publisher repeats in its verdict.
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

    /// The topic that leads to this subscriber alone, from any node. The subscriber's own choice would not do: others could
    /// subscribe to it too, and be credited with its signature.
    pub(super) fn challenge_topic(&self) -> String {
        format!("{CHALLENGES}{}", self.name())
    }
}

/// A body as the channel carries it: the topic's length plus one, the topic of at most [`TOPIC_BYTES_MAX`], the content.
pub(crate) fn with_topic(topic: &str, content: &[u8]) -> Vec<u8> {
    let length = u8::try_from(topic.len() + 1).unwrap_or(u8::MAX);
    [&[length], topic.as_bytes(), content].concat()
}

/// The topic and the content of such a body.
pub(crate) fn split_topic(body: &[u8]) -> Option<(&str, &[u8])> {
    let (length, rest) = body.split_first()?;
    let (topic, content) = rest.split_at_checked(usize::from(length.checked_sub(1)?))?;
    Some((str::from_utf8(topic).ok()?, content))
}

/// Such a body, within the limit of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Body(Bytes);

impl Body {
    pub(super) fn parse(bytes: Bytes) -> Option<Self> {
        (bytes.len() <= BODY_BYTES_MAX && split_topic(&bytes).is_some()).then_some(Self(bytes))
    }

    /// The topic must be of a [`Kind`] that bounds its length.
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

    /// The subscriber that this is a challenge for. An SDK signs the hash of any content, so only short, plain text passes: a
    /// transaction must not.
    pub(super) fn challenged(&self) -> Option<Subscriber> {
        let subscriber = Subscriber::from_name(self.topic().strip_prefix(CHALLENGES)?)?;
        let plain = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'-';
        (self.content().len() <= CHALLENGE_BYTES_MAX && self.content().iter().all(plain)).then_some(subscriber)
    }
}
