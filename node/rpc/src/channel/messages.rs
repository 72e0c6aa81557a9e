//! Translates between channel frames and the messages of the node's AMOP router (spec/amop.md).

use std::sync::Arc;

use bytes::Bytes;
use serde::Deserialize;
use serde_json::json;

use super::frame::{Frame, Header, Seq, kind, split_topic};
use super::link::Link;
use super::topics::Topics;
use crate::amop::{Application, FromApplication, ToApplication, code};

/// The maximum size in bytes of a publisher's report on whether a private topic's subscriber passed authentication. It
/// holds little more than the topic and the subscriber's name.
const VERDICT_BYTES_MAX: usize = 2 << 10;
/// The size in bytes up to which an answer from another application (AMOP) is queued with the RPC responses, instead of
/// in the low-priority message queue. An answer that contains only its topic name always fits.
const SHORT_ANSWER_BYTES: usize = 255;

/// Connects one FISCO SDK connection to the broker for messages between applications (AMOP), until this value is
/// dropped.
pub(super) struct Messages {
    link: Arc<Link>,
    application: Application,
}

impl Messages {
    pub(super) fn new(link: &Arc<Link>) -> Self {
        let session = &link.session;
        let to = Arc::clone(link);
        let amop = session.context.node.amop();
        Self {
            application: amop.connect(session.client_number(), move |message| push(&to, message)),
            link: Arc::clone(link),
        }
    }

    pub(super) fn subscribe(&self, topics: &Topics) {
        self.application
            .receive(FromApplication::Topics(topics.iter().cloned().collect()));
    }

    pub(super) fn receive(
        &self,
        Frame {
            kind,
            seq,
            result,
            body,
        }: Frame,
    ) {
        if matches!(kind, kind::AMOP_REQUEST | kind::AMOP_MULTICAST) {
            if self.link.session.authorize_node().is_err() {
                return self.link.push(refusal(seq));
            }
            let (topic, _) = split_topic(&body).unwrap_or_default();
            self.link.session.log_topic("channel_publish", topic);
        }
        let message = match kind {
            kind::AMOP_REQUEST => Some(FromApplication::Request { seq, body }),
            kind::AMOP_MULTICAST => Some(FromApplication::Multicast { seq, body }),
            kind::AMOP_ANSWER => Some(FromApplication::Answer { seq, result, body }),
            kind::AMOP_VERDICT => parse_verdict(&body),
            // This only acknowledges a request to challenge a subscriber. The result follows in a verdict frame.
            _ => None,
        };
        if let Some(message) = message {
            self.application.receive(message);
        }
    }

    /// Handles an AMOP frame whose body was discarded for its size, by sending a refusal to the party that waits for
    /// the answer.
    pub(super) fn refuse(&self, header: Header) {
        let refusal = refusal(header.seq);
        match header.kind {
            kind::AMOP_ANSWER => self.receive(refusal),
            kind::AMOP_REQUEST | kind::AMOP_MULTICAST => self.link.push(refusal),
            _ => {}
        }
    }
}

fn refusal(seq: Seq) -> Frame {
    Frame {
        result: code::REFUSED,
        ..Frame::new(kind::AMOP_ANSWER, seq, Bytes::new())
    }
}

pub(super) fn parse_verdict(body: &[u8]) -> Option<FromApplication> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Verdict {
        check_result: i64,
        node_id: String,
        topic: String,
    }
    let verdict: Verdict = serde_json::from_slice(Some(body).filter(|it| it.len() <= VERDICT_BYTES_MAX)?).ok()?;
    Some(FromApplication::Verdict {
        topic: verdict.topic,
        subscriber: verdict.node_id,
        good: verdict.check_result == 0,
    })
}

/// Queues an AMOP message for a connection. Returns false if the client has too many unread messages, or is no longer
/// authorised.
fn push(link: &Link, message: ToApplication) -> bool {
    match &message {
        // These are bounded: each answers one of the client's requests, which are read only while its backlog has room.
        ToApplication::Answer { body, .. } if body.len() <= SHORT_ANSWER_BYTES => {
            link.push(frame(message));
            true
        }
        ToApplication::Answer { .. } => link.push_message(frame(message)),
        // A client that may read no group of this node gets no messages either, whenever it lost the right.
        _ => link.session.authorize_node().is_ok() && link.push_message(frame(message)),
    }
}

fn frame(message: ToApplication) -> Frame {
    match message {
        ToApplication::Request { seq, body } => Frame::new(kind::AMOP_REQUEST, seq, body),
        ToApplication::Multicast { seq, body } => Frame::new(kind::AMOP_MULTICAST, seq, body),
        ToApplication::Answer { seq, result, body } => Frame {
            result,
            ..Frame::new(kind::AMOP_ANSWER, seq, body)
        },
        ToApplication::Check {
            seq,
            topic,
            challenge_topic,
            subscriber,
        } => {
            let check = json!({"topic": topic, "topicForCert": challenge_topic, "nodeId": subscriber});
            Frame::new(kind::AMOP_CHECK, seq, check.to_string())
        }
    }
}
