//! Private topics: the subscribers that each publisher has accepted (spec/amop.md 3).
//!
//! A verdict joins one connection of a publisher to one subscription, and ends with either (ADR 0070). Rejected subscribers take no
//! memory: each node's are visited in rounds, by ascending number, so a new one is next.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Duration;

use althing_types::NodeId;

use super::directory::Directory;
use super::message::Connection;
use super::topic::Subscriber;
use super::wire::ACCEPTED_MAX;

/// SDKs give up a challenge after 5 s, and then report nothing.
const VERDICT_WITHIN: Duration = Duration::from_secs(6);
/// The least time between two challenges of a subscriber that is not accepted.
const ROUND: Duration = Duration::from_secs(10);
/// A publisher can change its keys without telling the node, so verdicts are renewed and run out.
const RENEW_AFTER: Duration = Duration::from_secs(60);
const VALID_FOR: Duration = Duration::from_secs(90);
/// Open checks of one node's subscribers: a node with many silent ones delays only its own.
const OPEN_PER_NODE: usize = 8;
/// Bounds the work of a tick.
const VISITS_PER_TICK: usize = 64;

/// One connection's view of the subscribers of one topic.
#[derive(Debug, Default)]
struct Publication {
    /// With the time of the verdict.
    accepted: BTreeMap<Subscriber, Duration>,
    /// With the time at which the publisher was asked.
    open: BTreeMap<Subscriber, Duration>,
    rounds: BTreeMap<NodeId, Round>,
}

#[derive(Clone, Copy, Debug)]
struct Round {
    began: Duration,
    /// The last number visited.
    reached: u64,
}

impl Publication {
    /// The subscribers to challenge now.
    fn visit(&mut self, topic: &str, directory: &Directory, now: Duration) -> Vec<Subscriber> {
        self.open.retain(|_, asked| now < *asked + VERDICT_WITHIN);
        self.accepted
            .retain(|subscriber, at| now < *at + VALID_FOR && directory.has(topic, *subscriber));
        let aged = self
            .accepted
            .iter()
            .filter(|(it, at)| now >= **at + RENEW_AFTER && !self.open.contains_key(it));
        let mut due: Vec<_> = aged.map(|(subscriber, _)| *subscriber).collect();
        let last_rounds = std::mem::take(&mut self.rounds);
        for (node, numbers) in directory.nodes_with(topic) {
            let subscriber = |number| Subscriber { node, number };
            let unfinished = |round: &Round| now < round.began + ROUND || numbers.last() > Some(&round.reached);
            let last = last_rounds.get(&node).copied().filter(unfinished);
            let mut round = last.unwrap_or(Round { began: now, reached: 0 });
            let open = self.open.range(subscriber(0)..=subscriber(u64::MAX)).count();
            let mut room = OPEN_PER_NODE.saturating_sub(open);
            for next in numbers
                .range((Excluded(round.reached), Unbounded))
                .map(|number| subscriber(*number))
            {
                if room == 0 {
                    break;
                }
                round.reached = next.number;
                if !self.accepted.contains_key(&next) && !self.open.contains_key(&next) {
                    due.push(next);
                    room -= 1;
                }
            }
            self.rounds.insert(node, round);
        }
        self.open.extend(due.iter().map(|subscriber| (*subscriber, now)));
        due
    }
}

/// A challenge that a publisher is asked to make.
pub(super) struct Check {
    pub(super) publisher: Connection,
    pub(super) topic: String,
    pub(super) subscriber: Subscriber,
}

type Key = (Connection, String);

#[derive(Debug, Default)]
pub(super) struct Publications {
    all: BTreeMap<Key, Publication>,
    /// Where the last tick stopped.
    visited: Option<Key>,
}

impl Publications {
    /// Replaces the private topics to which a connection sends.
    pub(super) fn publish(&mut self, publisher: Connection, topics: &BTreeSet<&str>) {
        let keys = self.all.range((publisher, String::new())..).map(|(key, _)| key);
        let own = keys.take_while(|(connection, _)| *connection == publisher);
        let ended: Vec<Key> = own
            .filter(|(_, topic)| !topics.contains(topic.as_str()))
            .cloned()
            .collect();
        for key in ended {
            self.all.remove(&key);
        }
        for topic in topics {
            self.all.entry((publisher, (*topic).to_owned())).or_default();
        }
    }

    pub(super) fn publishes(&self, publisher: Connection, topic: &str) -> bool {
        self.all.contains_key(&(publisher, topic.to_owned()))
    }

    pub(super) fn due_checks(&mut self, directory: &Directory, now: Duration) -> Vec<Check> {
        let after = self.visited.take().map_or(Unbounded, Excluded);
        let mut checks = Vec::new();
        for (visits, (key, publication)) in (1..=VISITS_PER_TICK).zip(self.all.range_mut((after, Unbounded))) {
            let due = publication.visit(&key.1, directory, now);
            checks.extend(due.into_iter().map(|subscriber| Check {
                publisher: key.0,
                topic: key.1.clone(),
                subscriber,
            }));
            if visits == VISITS_PER_TICK {
                self.visited = Some(key.clone());
            }
        }
        checks
    }

    /// False if this connection was not asked about that subscriber, or answers too late.
    pub(super) fn judge(&mut self, key: &Key, subscriber: Subscriber, good: bool, now: Duration) -> bool {
        let Some(publication) = self.all.get_mut(key) else {
            return false;
        };
        let asked = publication.open.remove(&subscriber);
        if asked.is_none_or(|asked| now >= asked + VERDICT_WITHIN) {
            return false;
        }
        publication.accepted.remove(&subscriber);
        if good && publication.accepted.len() < ACCEPTED_MAX {
            publication.accepted.insert(subscriber, now);
        }
        true
    }

    /// The subscribers that get this connection's messages, ascending.
    pub(super) fn accepted(&self, publisher: Connection, topic: &str, now: Duration) -> Vec<Subscriber> {
        let publication = self.all.get(&(publisher, topic.to_owned()));
        let accepted = publication.into_iter().flat_map(|publication| &publication.accepted);
        accepted
            .filter(|(_, at)| now < **at + VALID_FOR)
            .map(|(subscriber, _)| *subscriber)
            .collect()
    }
}
