//! Requests that wait for an answer, each at one subscriber at a time.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_types::NodeId;

use super::message::{Connection, Seq};
use super::quota::{Held, Sender};
use super::topic::{Body, Subscriber};

#[derive(Debug)]
pub(super) struct Request {
    pub(super) sender: Sender,
    /// The number by which a sending peer knows it.
    pub(super) id_at_peer: u64,
    pub(super) seq: Seq,
    pub(super) body: Body,
    /// The subscribers that were not tried yet.
    pub(super) untried: Vec<Subscriber>,
    /// The result if none of them answers.
    pub(super) failure: i32,
}

impl Request {
    pub(super) fn held(&self) -> Held {
        Held::request(self.body.bytes().len())
    }
}

/// The one party that may answer, and the id that its answer must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Attempt {
    Application(Connection, Seq),
    Peer(NodeId, u64),
    /// A challenge that waits to be revealed, under a random number.
    Announced(u64),
}

/// Each with its deadline.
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

    /// `None` from the deadline on, however late the next tick is: the proof of a key rests on that.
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
