//! Parses the list of topics to which a channel connection subscribes. Each such frame replaces the whole set, and gets
//! no response.

use std::collections::BTreeSet;

use super::reader::End;
use crate::amop::TOPIC_BYTES_MAX;
use crate::metrics::ChannelFault;

pub(crate) type Topics = BTreeSet<String>;

const TOPICS_MAX: usize = 1024;
/// The maximum size of a connection's topic list, in bytes of JSON.
const LIST_BYTES_MAX: usize = 64 << 10;

/// Parses a JSON array of topic names. The protocol has no error response for this frame, so an invalid or oversized
/// list closes the connection.
pub(super) fn parse(body: &[u8]) -> Result<Topics, End> {
    let oversized = || {
        let limits = format!("{TOPICS_MAX} topics of {TOPIC_BYTES_MAX} bytes, {LIST_BYTES_MAX} bytes in all");
        End::Fault(ChannelFault::Oversized, format!("a subscription exceeds {limits}"))
    };
    if body.len() > LIST_BYTES_MAX {
        return Err(oversized());
    }
    let malformed = |error| End::Fault(ChannelFault::Malformed, format!("the list of topics: {error}"));
    // FISCO takes `null` for no topics, and Go writes an empty list that way.
    let topics: Option<Topics> = serde_json::from_slice(body).map_err(malformed)?;
    let topics = topics.unwrap_or_default();
    if topics.len() > TOPICS_MAX || topics.iter().any(|topic| topic.len() > TOPIC_BYTES_MAX) {
        return Err(oversized());
    }
    Ok(topics)
}
