//! The topics that a connection subscribes to. Each frame replaces the whole set, and has no answer.

use std::collections::BTreeSet;

use super::reader::End;
use crate::amop::TOPIC_BYTES_MAX;
use crate::metrics::ChannelFault;

pub(crate) type Topics = BTreeSet<String>;

const TOPICS_MAX: usize = 1024;
/// Bytes of the whole list, as JSON.
const LIST_BYTES_MAX: usize = 64 << 10;

/// Reads a JSON array of texts. The protocol has no refusal for it, so a bad one ends the connection.
pub(super) fn parse(body: &[u8]) -> Result<Topics, End> {
    let oversized = || {
        let limits = format!("{TOPICS_MAX} topics of {TOPIC_BYTES_MAX} bytes, {LIST_BYTES_MAX} bytes in all");
        End::Fault(ChannelFault::Oversized, format!("a subscription exceeds {limits}"))
    };
    if body.len() > LIST_BYTES_MAX {
        return Err(oversized());
    }
    let malformed = |error| End::Fault(ChannelFault::Malformed, format!("the list of topics: {error}"));
    let topics: Topics = serde_json::from_slice(body).map_err(malformed)?;
    if topics.len() > TOPICS_MAX || topics.iter().any(|topic| topic.len() > TOPIC_BYTES_MAX) {
        return Err(oversized());
    }
    Ok(topics)
}
