//! Routes AMOP messages between local applications and peers (spec/amop.md 1). The router is deterministic: callers
//! pass in the time, and its random choices come from a seed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use althing_types::NodeId;
use bytes::Bytes;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{Rng as _, SeedableRng as _};

use super::commitments::{ANSWER_WITHIN, Commitments, REVEAL_AFTER, commitment};
use super::directory::Directory;
use super::message::{Connection, Event, FromApplication, RouterOutput, Sent, Seq, ToApplication, code};
use super::private::Publications;
use super::quota::{Held, Quotas, Sender};
use super::requests::{Attempt, Request, Requests};
use super::topic::{BODY_BYTES_MAX, Body, Kind, Subscriber};
use super::wire::PeerMessage;

/// How long a subscribed application has to answer a request. This and `NODE_TIMEOUT` are FISCO's values.
const APPLICATION_TIMEOUT: Duration = Duration::from_secs(5);
const NODE_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum number of subscribers that are tried for one request. This many `APPLICATION_TIMEOUT`s fit into one
/// `NODE_TIMEOUT`.
const ATTEMPTS_MAX: usize = 6;
/// The number of local deliveries of a multicast that are charged as one message. They are cheap because they share one
/// buffer.
const COPIES_PER_MESSAGE: usize = 16;
/// The number of bytes of a peer's topic list that are charged to its rate limit as one message.
const LIST_BYTES_PER_MESSAGE: usize = 64;
/// The size up to which an answer, such as a signature, is not charged to the rate limit of the party that answers.
const FREE_ANSWER_BYTES: usize = 512;

/// The state machine that routes one node's AMOP messages and enforces their quotas.
#[derive(Debug)]
pub(super) struct Router {
    own: NodeId,
    random: StdRng,
    pub(super) directory: Directory,
    publications: Publications,
    commitments: Commitments,
    pub(super) requests: Requests,
    pub(super) quotas: Quotas,
    /// The number of topics that are charged to each connection's quota.
    topic_counts: BTreeMap<Connection, usize>,
}

impl Router {
    pub(super) fn new(own: NodeId, seed: [u8; 32]) -> Self {
        let mut random = StdRng::from_seed(seed);
        Self {
            own,
            directory: Directory::new(own, random.next_u64()),
            random,
            publications: Publications::default(),
            commitments: Commitments::default(),
            requests: Requests::default(),
            quotas: Quotas::default(),
            topic_counts: BTreeMap::new(),
        }
    }

    pub(super) fn on_application(
        &mut self,
        from: Connection,
        message: FromApplication,
        now: Duration,
        out: &mut impl RouterOutput,
    ) {
        let sender = Sender::Application(from);
        match message {
            FromApplication::Topics(names) => {
                if !self.set_topics(from, &names) {
                    out.count(Event::TopicsRefused);
                }
            }
            FromApplication::Request { seq, body } => {
                let Some(body) = parse(from, seq, body, out) else {
                    return;
                };
                let subscribers = match body.challenged() {
                    Some(subscriber) => vec![subscriber],
                    None => self.subscribers_for(from, body.topic(), now),
                };
                let request = Request {
                    sender,
                    id_at_peer: 0,
                    seq,
                    body,
                    untried: subscribers,
                    failure: code::NO_NODE,
                };
                self.start(request, now, out);
            }
            FromApplication::Multicast { seq, body } => {
                let Some(body) = parse(from, seq, body, out) else {
                    return;
                };
                let subscribers = self.subscribers_for(from, body.topic(), now);
                let answer = if self.multicast(sender, seq, &body, &subscribers, now, out) {
                    out.count(Event::Multicast);
                    ToApplication::acknowledgement(seq, &body)
                } else {
                    ToApplication::failure(seq, code::REFUSED)
                };
                out.push(from, answer);
            }
            FromApplication::Answer { seq, result, body } => {
                self.on_answer(sender, Attempt::Application(from, seq), result, body, now, out);
            }
            FromApplication::Verdict {
                topic,
                subscriber,
                good,
            } => {
                let subscriber = Subscriber::from_name(&subscriber);
                if subscriber.is_some_and(|it| self.publications.judge(&(from, topic), it, good, now)) {
                    out.count(if good { Event::KeyAccepted } else { Event::KeyRejected });
                }
            }
        }
    }

    pub(super) fn on_peer(&mut self, node: NodeId, payload: Bytes, now: Duration, out: &mut impl RouterOutput) {
        let Some(sender) = self.directory.sender(node) else {
            return;
        };
        let cost = 1 + payload.len() / LIST_BYTES_PER_MESSAGE;
        if PeerMessage::is_topics(&payload) && !self.quotas.spend(sender, cost, payload.len(), now) {
            return out.count(Event::TopicsRefused);
        }
        match PeerMessage::decode(payload) {
            None => out.count(Event::Malformed),
            Some(PeerMessage::Held { version }) => self.directory.held_by(&node, version),
            Some(PeerMessage::Topics { version, topics }) => {
                if !self.directory.learn(node, version, topics, &mut self.quotas) {
                    out.count(Event::TopicsRefused);
                }
            }
            Some(PeerMessage::Request {
                id,
                subscriber,
                seq,
                body,
            }) => {
                let untried = match body.challenged() {
                    Some(it) if it.node == self.own && self.commitments.permit(node, &body, now) => vec![it],
                    Some(_) => Vec::new(),
                    None => self.own_subscribers(body.topic(), &[subscriber]),
                };
                let request = Request {
                    sender,
                    id_at_peer: id,
                    seq,
                    body,
                    untried,
                    failure: code::NO_APPLICATION,
                };
                self.start(request, now, out);
            }
            Some(PeerMessage::Answer { id, result, body }) => {
                self.on_answer(sender, Attempt::Peer(node, id), result, body, now, out)
            }
            Some(PeerMessage::Multicast { seq, subscribers, body }) => {
                let subscribers = self.own_subscribers(body.topic(), &subscribers);
                self.multicast(sender, seq, &body, &subscribers, now, out);
            }
            Some(PeerMessage::Commit(commitment)) => {
                if !self.commitments.add((node, commitment), sender, now, &mut self.quotas) {
                    out.count(Event::Refused);
                }
            }
        }
    }

    pub(super) fn on_disconnect(&mut self, gone: Connection, now: Duration, out: &mut impl RouterOutput) {
        self.set_topics(gone, &[]);
        for request in self
            .requests
            .take_if(|_, request, _| request.sender == Sender::Application(gone))
        {
            self.quotas.release(request.sender, request.held());
        }
        self.try_next_if(
            |attempt, _| matches!(attempt, Attempt::Application(at, _) if *at == gone),
            now,
            out,
        );
    }

    pub(super) fn on_peer_down(&mut self, gone: NodeId, now: Duration, out: &mut impl RouterOutput) {
        self.directory.peer_down(gone, &mut self.quotas);
        self.try_next_if(
            |attempt, _| matches!(attempt, Attempt::Peer(at, _) if *at == gone),
            now,
            out,
        );
    }

    pub(super) fn on_tick(&mut self, now: Duration, out: &mut impl RouterOutput) {
        self.try_next_if(|_, deadline| now >= deadline, now, out);
        self.directory.exchange(now, out);
        for check in self.publications.due_checks(&self.directory, now) {
            let message = ToApplication::Check {
                seq: self.new_seq(),
                topic: check.topic,
                challenge_topic: check.subscriber.challenge_topic(),
                subscriber: check.subscriber.name(),
            };
            out.push(check.publisher, message);
        }
        self.commitments.forget_old(now, &mut self.quotas);
        self.quotas.forget_idle(now);
    }

    /// Replaces the topics that a connection subscribes or publishes to. Returns false if the list exceeds a quota; the
    /// connection then keeps only the listed topics that it already had.
    fn set_topics(&mut self, connection: Connection, names: &[String]) -> bool {
        let mut subscribed = BTreeMap::new();
        let mut published = BTreeSet::new();
        let mut challenges = BTreeMap::new();
        for name in names {
            if let Kind::Challenges(topic) = Kind::of(name) {
                challenges.insert(topic, name.as_str());
            }
        }
        for name in names {
            match (Kind::of(name), challenges.get(name.as_str()).copied()) {
                (Kind::Public, on) | (Kind::Private, on @ Some(_)) => {
                    subscribed.insert(name.as_str(), on);
                }
                (Kind::Publisher(topic), _) => {
                    published.insert(topic);
                }
                _ => {}
            }
        }
        let sender = Sender::Application(connection);
        let count = subscribed.len() + published.len();
        self.quotas
            .release(sender, Held::topics(self.topic_counts.remove(&connection).unwrap_or(0)));
        let fits = self.quotas.hold(sender, Held::topics(count));
        if !fits {
            subscribed.retain(|topic, _| self.directory.subscribes(connection, topic));
            published.retain(|topic| self.publications.publishes(connection, topic));
            // No more than was just released, so it fits.
            self.quotas
                .hold(sender, Held::topics(subscribed.len() + published.len()));
        }
        if let held @ 1.. = subscribed.len() + published.len() {
            self.topic_counts.insert(connection, held);
        }
        self.directory.subscribe(connection, subscribed);
        self.publications.publish(connection, &published);
        fits
    }

    /// Returns the possible recipients of a local application's message, ordered by node. For a private topic, these
    /// are only the subscribers that the sender has authenticated.
    fn subscribers_for(&self, sender: Connection, topic: &str, now: Duration) -> Vec<Subscriber> {
        if Kind::of(topic) == Kind::Public {
            let nodes = self.directory.nodes_with(topic);
            return nodes.flat_map(|(node, numbers)| at(node, numbers)).collect();
        }
        let mut accepted = self.publications.accepted(sender, topic, now);
        accepted.retain(|subscriber| self.directory.has(topic, *subscriber));
        accepted
    }

    /// Returns the local subscribers that may receive a peer's message, which is never forwarded to another peer. For a
    /// private topic, only the subscription ids in `named` qualify.
    fn own_subscribers(&self, topic: &str, named: &[u64]) -> Vec<Subscriber> {
        if Kind::of(topic) == Kind::Public {
            let first = self.directory.nodes_with(topic).take(1);
            let own = first.filter(|(node, _)| *node == self.own);
            return own.flat_map(|(node, numbers)| at(node, numbers)).collect();
        }
        at(self.own, named)
            .filter(|it| self.directory.has(topic, *it))
            .collect()
    }

    /// Sends a message to all subscribers in `to`. Returns false if the sender is over its quota or a peer's queue
    /// refuses the message. A local application with a full queue misses the message without affecting the result.
    fn multicast(
        &mut self,
        sender: Sender,
        seq: Seq,
        body: &Body,
        to: &[Subscriber],
        now: Duration,
        out: &mut impl RouterOutput,
    ) -> bool {
        let (here, elsewhere): (Vec<Subscriber>, Vec<Subscriber>) = to.iter().partition(|it| it.node == self.own);
        let by_node: Vec<&[Subscriber]> = elsewhere.chunk_by(|one, next| one.node == next.node).collect();
        let copies = (by_node.len() + here.len().div_ceil(COPIES_PER_MESSAGE)).max(1);
        if !self.quotas.spend(sender, copies, copies * body.bytes().len(), now) {
            out.count(Event::Refused);
            return false;
        }
        for subscription in here.iter().filter_map(|it| self.directory.subscription(it.number)) {
            let body = body.bytes().clone();
            out.push(subscription.connection, ToApplication::Multicast { seq, body });
        }
        let encode = |subscribers| {
            PeerMessage::Multicast {
                seq,
                subscribers,
                body: body.clone(),
            }
            .encode()
        };
        let mut for_any = None;
        let mut whole = true;
        for of_node in by_node {
            let Some(first) = of_node.first() else { continue };
            let payload = match first.number {
                Subscriber::ANY => for_any.get_or_insert_with(|| encode(Vec::new())).clone(),
                _ => encode(of_node.iter().map(|it| it.number).collect()),
            };
            whole &= out.send(&first.node, payload) != Sent::Refused;
        }
        if !whole {
            out.count(Event::Refused);
        }
        whole
    }

    fn start(&mut self, mut request: Request, now: Duration, out: &mut impl RouterOutput) {
        let sender = request.sender;
        let bytes = request.body.bytes().len();
        if !self.quotas.spend(sender, 1, bytes, now) || !self.quotas.hold(sender, request.held()) {
            out.count(Event::Refused);
            return reply(&request, code::REFUSED, Bytes::new(), out);
        }
        if request.untried.is_empty() {
            return self.finish(&request, request.failure, Bytes::new(), Event::NoSubscriber, out);
        }
        let (chosen, _) = request.untried.partial_shuffle(&mut self.random, ATTEMPTS_MAX);
        request.untried = chosen.to_vec();
        match (sender, request.body.challenged()) {
            (Sender::Application(_), Some(subscriber)) => self.announce(request, subscriber.node, now, out),
            _ => self.try_next(request, now, out),
        }
    }

    /// Sends the hash of an authentication challenge to the subscriber's node, and delays the challenge itself by at
    /// least `REVEAL_AFTER`, even for a local subscriber. The `commitments` module explains how this prevents relay
    /// attacks.
    fn announce(&mut self, request: Request, to: NodeId, now: Duration, out: &mut impl RouterOutput) {
        if to != self.own {
            match out.send(&to, PeerMessage::Commit(commitment(&request.body)).encode()) {
                Sent::Queued => {}
                Sent::Refused => return self.finish(&request, code::REFUSED, Bytes::new(), Event::Refused, out),
                Sent::Gone => return self.finish(&request, code::NO_NODE, Bytes::new(), Event::NoSubscriber, out),
            }
        }
        let attempt = Attempt::Announced(self.random.next_u64());
        self.requests.insert(attempt, request, now + REVEAL_AFTER);
    }

    fn try_next_if(&mut self, failed: impl Fn(&Attempt, Duration) -> bool, now: Duration, out: &mut impl RouterOutput) {
        for request in self.requests.take_if(|attempt, _, deadline| failed(attempt, deadline)) {
            self.try_next(request, now, out);
        }
    }

    fn try_next(&mut self, mut request: Request, now: Duration, out: &mut impl RouterOutput) {
        while let Some(subscriber) = request.untried.pop() {
            let attempt = if subscriber.node == self.own {
                request.failure = code::NO_APPLICATION;
                self.ask_application(&request, subscriber.number, out)
                    .map(|it| (it, APPLICATION_TIMEOUT))
            } else {
                self.ask_peer(&mut request, subscriber, out)
                    .map(|it| (it, NODE_TIMEOUT))
            };
            if let Some((attempt, timeout)) = attempt {
                let timeout = request.body.challenged().map_or(timeout, |_| ANSWER_WITHIN);
                return self.requests.insert(attempt, request, now + timeout);
            }
        }
        let event = if request.failure == code::REFUSED {
            Event::Refused
        } else {
            Event::Unanswered
        };
        self.finish(&request, request.failure, Bytes::new(), event, out);
    }

    fn ask_application(&mut self, request: &Request, number: u64, out: &mut impl RouterOutput) -> Option<Attempt> {
        let subscription = self.directory.subscription(number)?;
        let connection = subscription.connection;
        let body = match request.body.challenged() {
            Some(_) => Body::new(subscription.challenges.as_ref()?, request.body.content()),
            None => request.body.clone(),
        };
        // Applications use the seq as the message id, so it is kept unless it would be ambiguous. An SDK would mistake
        // a request with its own seq for the answer.
        let taken = request.sender == Sender::Application(connection)
            || self.requests.contains(&Attempt::Application(connection, request.seq));
        let seq = if taken { self.new_seq() } else { self.shown_seq(request) };
        let body = body.bytes().clone();
        out.push(connection, ToApplication::Request { seq, body })
            .then_some(Attempt::Application(connection, seq))
    }

    fn ask_peer(&mut self, request: &mut Request, to: Subscriber, out: &mut impl RouterOutput) -> Option<Attempt> {
        let id = self.random.next_u64();
        let message = PeerMessage::Request {
            id,
            subscriber: to.number,
            seq: self.shown_seq(request),
            body: request.body.clone(),
        };
        let sent = out.send(&to.node, message.encode());
        request.failure = if sent == Sent::Refused {
            code::REFUSED
        } else {
            code::NO_NODE
        };
        (sent == Sent::Queued).then_some(Attempt::Peer(to.node, id))
    }

    /// Returns the request id to show to a request's recipient: the original, or a random one for an authentication
    /// challenge. A recipient that knew a challenge's original id could evade its deadline, by sending the signature to
    /// the publisher in another message with that id.
    fn shown_seq(&mut self, request: &Request) -> Seq {
        request.body.challenged().map_or(request.seq, |_| self.new_seq())
    }

    fn on_answer(
        &mut self,
        from: Sender,
        attempt: Attempt,
        result: i32,
        body: Bytes,
        now: Duration,
        out: &mut impl RouterOutput,
    ) {
        let Some(mut request) = self.requests.take(&attempt, now) else {
            return;
        };
        let bytes = body.len();
        if bytes > BODY_BYTES_MAX || (bytes > FREE_ANSWER_BYTES && !self.quotas.spend(from, 0, bytes, now)) {
            self.finish(&request, code::REFUSED, Bytes::new(), Event::Refused, out);
        } else if [code::REFUSED, code::NO_APPLICATION].contains(&result) {
            request.failure = result;
            self.try_next(request, now, out);
        } else {
            self.finish(&request, result, body, Event::Answered, out);
        }
    }

    fn finish(&mut self, request: &Request, result: i32, body: Bytes, event: Event, out: &mut impl RouterOutput) {
        self.quotas.release(request.sender, request.held());
        out.count(event);
        reply(request, result, body, out);
    }

    fn new_seq(&mut self) -> Seq {
        let digits = format!("{:016x}{:016x}", self.random.next_u64(), self.random.next_u64());
        digits.as_bytes().try_into().unwrap_or([b'0'; 32])
    }
}

fn at<'a>(node: NodeId, numbers: impl IntoIterator<Item = &'a u64>) -> impl Iterator<Item = Subscriber> {
    numbers.into_iter().map(move |&number| Subscriber { node, number })
}

/// Validates the body of an application's message. If it is malformed or too long, sends an error to the application
/// and returns `None`.
fn parse(from: Connection, seq: Seq, body: Bytes, out: &mut impl RouterOutput) -> Option<Body> {
    let (event, result) = match body.len() {
        ..=BODY_BYTES_MAX => (Event::Malformed, code::NO_NODE),
        _ => (Event::Refused, code::REFUSED),
    };
    let body = Body::parse(body);
    if body.is_none() {
        out.count(event);
        out.push(from, ToApplication::failure(seq, result));
    }
    body
}

fn reply(request: &Request, result: i32, body: Bytes, out: &mut impl RouterOutput) {
    let mut send = |result, body| match request.sender {
        Sender::Application(to) => out.push(
            to,
            ToApplication::Answer {
                seq: request.seq,
                result,
                body,
            },
        ),
        Sender::Peer(to, _) => {
            let id = request.id_at_peer;
            out.send(&to, PeerMessage::Answer { id, result, body }.encode()) == Sent::Queued
        }
    };
    // If a long answer does not fit into the queue, a short refusal may, and saves the sender from waiting for its
    // timeout.
    let long = !body.is_empty();
    if !send(result, body) && long {
        send(code::REFUSED, Bytes::new());
    }
}
