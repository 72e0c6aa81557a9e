//! Tracks which subscribers each publisher of a private topic has authenticated (spec/amop.md 3).
//!
//! The node asks the publisher to challenge each subscriber, and the publisher reports the result, its *verdict*. A
//! verdict applies to one publisher connection and one subscription, and is discarded when either ends (ADR 0070).
//!
//! Rejected subscribers are not remembered. Instead, each node's subscriptions are checked in repeated rounds by
//! ascending id. A new subscription has the highest id, so the current round still reaches it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Duration;

use althing_types::NodeId;

use super::directory::Directory;
use super::message::Connection;
use super::topic::Subscriber;
use super::wire::ACCEPTED_MAX;

/// How long the node waits for a private topic's publisher to report whether a subscriber passed authentication. SDKs
/// give up after 5 s and then report nothing.
const VERDICT_WITHIN: Duration = Duration::from_secs(6);
/// The minimum duration of one pass in which a private topic's subscribers on one node are authenticated. It limits how
/// often a rejected subscriber is challenged again.
const ROUND: Duration = Duration::from_secs(10);
/// The time after which a private topic's subscriber must authenticate again, because the publisher can change the keys
/// that it accepts without notifying the node.
const RENEW_AFTER: Duration = Duration::from_secs(60);
const VALID_FOR: Duration = Duration::from_secs(90);
/// The maximum number of outstanding challenges to one node's subscribers. The limit is per node, so that unresponsive
/// subscribers do not delay those on other nodes.
const OPEN_PER_NODE: usize = 8;
/// The maximum number of (publisher, private topic) pairs that one timer tick searches for subscribers that need
/// authenticating.
const VISITS_PER_TICK: usize = 64;

/// The authentication state of the subscribers to one private topic, for one publisher connection.
#[derive(Debug, Default)]
struct Publication {
    /// The subscribers that passed the challenge, each with the time at which the publisher reported that.
    accepted: BTreeMap<Subscriber, Duration>,
    /// The subscribers that the publisher was asked to authenticate and has not yet reported on, each with the time at
    /// which it was asked.
    open: BTreeMap<Subscriber, Duration>,
    rounds: BTreeMap<NodeId, Round>,
}

#[derive(Clone, Copy, Debug)]
struct Round {
    began: Duration,
    /// The highest subscription id that this pass over a node's subscribers has reached.
    reached: u64,
}

impl Publication {
    /// Expires old authentication results for a private topic, and returns the subscribers that its publisher should
    /// challenge now. They are recorded as awaiting a result.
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

/// A request to a publisher to authenticate one subscriber of a private topic.
pub(super) struct Check {
    pub(super) publisher: Connection,
    pub(super) topic: String,
    pub(super) subscriber: Subscriber,
}

type Key = (Connection, String);

/// The authentication state of all private topics, by publisher connection and topic.
#[derive(Debug, Default)]
pub(super) struct Publications {
    all: BTreeMap<Key, Publication>,
    /// The (publisher, topic) pair at which the periodic search for subscribers to authenticate last stopped, or `None`
    /// to start from the beginning.
    visited: Option<Key>,
}

impl Publications {
    /// Replaces the set of private topics to which a connection publishes.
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

    /// Records a publisher's report on whether a subscriber passed its challenge (`good`). Returns false if the report
    /// was not requested or came too late.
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

    /// Returns the subscribers that `publisher` has currently authenticated for a private topic, in ascending order.
    pub(super) fn accepted(&self, publisher: Connection, topic: &str, now: Duration) -> Vec<Subscriber> {
        let publication = self.all.get(&(publisher, topic.to_owned()));
        let accepted = publication.into_iter().flat_map(|publication| &publication.accepted);
        accepted
            .filter(|(_, at)| now < **at + VALID_FOR)
            .map(|(subscriber, _)| *subscriber)
            .collect()
    }
}
