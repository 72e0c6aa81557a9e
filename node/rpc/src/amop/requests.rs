//! The AMOP requests that await an answer. A request is offered to one subscriber at a time, until one answers.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_types::NodeId;

use super::message::{Connection, Seq};
use super::quota::{Held, Sender};
use super::topic::{Body, Subscriber};

/// An AMOP request that awaits an answer.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) sender: Sender,
    /// The id that the sending peer gave this request, which the answer must repeat. It is 0 for a local sender.
    pub(super) id_at_peer: u64,
    pub(super) seq: Seq,
    pub(super) body: Body,
    /// The subscribers that were not tried yet.
    pub(super) untried: Vec<Subscriber>,
    /// The result code to return to the sender if no remaining subscriber answers.
    pub(super) failure: i32,
}

impl Request {
    pub(super) fn held(&self) -> Held {
        Held::request(self.body.bytes().len())
    }
}

/// The current delivery attempt of a request: the only party that may answer, and the id that its answer must carry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Attempt {
    Application(Connection, Seq),
    Peer(NodeId, u64),
    /// The request is an authentication challenge, which waits for a fixed delay between the announcement of its hash
    /// and its delivery. The random number only makes this value unique as a map key.
    Announced(u64),
}

/// The pending requests, keyed by their current delivery attempt, each with that attempt's deadline.
#[derive(Debug, Default)]
pub(super) struct Requests(BTreeMap<Attempt, (Request, Duration)>);

impl Requests {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn contains(&self, attempt: &Attempt) -> bool {
        self.0.contains_key(attempt)
    }

    pub(super) fn insert(&mut self, attempt: Attempt, request: Request, deadline: Duration) {
        self.0.insert(attempt, (request, deadline));
    }

    /// Removes and returns the request that awaits the answer to this delivery attempt. Returns `None` as soon as the
    /// deadline has passed, because a late answer to an authentication challenge could have been relayed by an
    /// impostor.
    pub(super) fn take(&mut self, attempt: &Attempt, now: Duration) -> Option<Request> {
        self.0.get(attempt).filter(|(_, deadline)| now < *deadline)?;
        self.0.remove(attempt).map(|(request, _)| request)
    }

    pub(super) fn take_if(&mut self, ends: impl Fn(&Attempt, &Request, Duration) -> bool) -> Vec<Request> {
        let ended = self
            .0
            .extract_if(.., |attempt, (request, deadline)| ends(attempt, request, *deadline));
        ended.map(|(_, (request, _))| request).collect()
    }
}
