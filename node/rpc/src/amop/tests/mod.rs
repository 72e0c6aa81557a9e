//! Three routers, joined by their real messages.

mod hostile;
mod private;
mod public;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use althing_types::{AgencyKeyHash, NodeId};
use bytes::Bytes;

use super::hub::TICK;
use super::message::{Connection, Event, FromApplication, RouterOutput, Sent, Seq, ToApplication};
use super::router::Router;
use super::topic::Body;

const SEQ: Seq = [b'7'; 32];

const fn node(index: usize) -> NodeId {
    NodeId::new([index as u8; 64])
}

/// An application is a number, whose hundreds are its node.
const fn connection(application: u64) -> Connection {
    Connection {
        number: application,
        client: application,
    }
}

fn body(topic: &str, content: &str) -> Bytes {
    Body::new(topic, content.as_bytes()).bytes().clone()
}

#[derive(Default)]
struct Lines {
    /// The node that acts.
    from: usize,
    frames: VecDeque<(usize, usize, Bytes)>,
    pushed: BTreeMap<u64, Vec<ToApplication>>,
    events: Vec<Event>,
    loses: bool,
    refuses: bool,
}

impl RouterOutput for Lines {
    fn push(&mut self, connection: Connection, message: ToApplication) -> bool {
        self.pushed.entry(connection.number).or_default().push(message);
        true
    }

    fn send(&mut self, peer: &NodeId, payload: Bytes) -> Sent {
        if self.refuses {
            return Sent::Refused;
        }
        if !self.loses {
            self.frames
                .push_back((self.from, usize::from(peer.as_bytes()[0]), payload));
        }
        Sent::Queued
    }

    fn count(&mut self, event: Event) {
        self.events.push(event);
    }
}

struct Nodes {
    routers: Vec<Router>,
    lines: Lines,
    now: Duration,
}

impl Nodes {
    fn new() -> Self {
        let router = |own: usize| {
            let mut router = Router::new(node(own), [own as u8; 32]);
            for peer in (0..3).filter(|peer| *peer != own) {
                router.directory.peer_up(node(peer), AgencyKeyHash([peer as u8; 32]));
            }
            router
        };
        Self {
            routers: (0..3).map(router).collect(),
            lines: Lines::default(),
            now: Duration::ZERO,
        }
    }

    /// Gives a router an input, and delivers all that follows from it.
    fn at(&mut self, index: usize, input: impl FnOnce(&mut Router, Duration, &mut Lines)) {
        self.lines.from = index;
        input(&mut self.routers[index], self.now, &mut self.lines);
        while let Some((from, to, payload)) = self.lines.frames.pop_front() {
            self.lines.from = to;
            self.routers[to].on_peer(node(from), payload, self.now, &mut self.lines);
        }
    }

    fn pass(&mut self, milliseconds: u64) {
        let end = self.now + Duration::from_millis(milliseconds);
        while self.now < end {
            self.now += TICK;
            for index in 0..3 {
                self.at(index, |router, now, out| router.on_tick(now, out));
            }
        }
    }

    fn send(&mut self, application: u64, message: FromApplication) {
        self.at(application as usize / 100, |router, now, out| {
            router.on_application(connection(application), message, now, out)
        });
    }

    fn subscribe(&mut self, application: u64, topics: &[&str]) {
        self.send(
            application,
            FromApplication::Topics(topics.iter().map(|it| (*it).to_owned()).collect()),
        );
        self.pass(200);
    }

    fn disconnect(&mut self, application: u64) {
        self.at(application as usize / 100, |router, now, out| {
            router.on_disconnect(connection(application), now, out)
        });
    }

    fn request(&mut self, application: u64, topic: &str) {
        self.send(
            application,
            FromApplication::Request {
                seq: SEQ,
                body: body(topic, "ping"),
            },
        );
    }

    fn multicast(&mut self, application: u64, topic: &str) {
        self.send(
            application,
            FromApplication::Multicast {
                seq: SEQ,
                body: body(topic, "news"),
            },
        );
    }

    fn take(&mut self, application: u64) -> Vec<ToApplication> {
        self.lines.pushed.remove(&application).unwrap_or_default()
    }

    /// Answers the last request that the application got.
    fn answer_last(&mut self, application: u64, body: Bytes) {
        let Some(ToApplication::Request { seq, .. }) = self.take(application).pop() else {
            panic!("{application} got no request")
        };
        self.send(application, FromApplication::Answer { seq, result: 0, body });
    }

    /// The results of the answers that the application got.
    fn results(&mut self, application: u64) -> Vec<i32> {
        let result = |message| match message {
            ToApplication::Answer { result, .. } => Some(result),
            _ => None,
        };
        self.take(application).into_iter().filter_map(result).collect()
    }

    /// The applications that got something since the last look, one entry for each message.
    fn reached(&mut self) -> Vec<u64> {
        let pushed = std::mem::take(&mut self.lines.pushed).into_iter();
        pushed
            .flat_map(|(application, messages)| vec![application; messages.len()])
            .collect()
    }
}

const fn failure(result: i32) -> ToApplication {
    ToApplication::failure(SEQ, result)
}
