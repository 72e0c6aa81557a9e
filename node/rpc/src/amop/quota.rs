//! The rate and memory quotas of AMOP senders (spec/amop.md 4).
//!
//! A connection is also charged to its certificate, and a peer to its agency. A party therefore cannot multiply its
//! quota without bound by opening more connections or running more nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_types::{AgencyKeyHash, NodeId};

use super::message::Connection;
use super::wire::TOPICS_MAX;

/// The burst allowance: a sender may run ahead of its rate limit by this much time.
const BURST: Duration = Duration::from_secs(1);

/// The origin of an AMOP message, whose quotas are charged for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sender {
    Application(Connection),
    Peer(NodeId, AgencyKeyHash),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Account {
    Connection(u64),
    Client(u64),
    AllApplications,
    Peer(NodeId),
    Agency(AgencyKeyHash),
}

impl Sender {
    fn accounts(self) -> Vec<Account> {
        match self {
            Self::Application(it) => vec![
                Account::Connection(it.number),
                Account::Client(it.client),
                Account::AllApplications,
            ],
            Self::Peer(node, agency) => vec![Account::Peer(node), Account::Agency(agency)],
        }
    }
}

impl Account {
    /// Returns the size of the messaging quota for this kind of sender, as a multiple of a single connection's.
    const fn share(self) -> usize {
        match self {
            Self::Connection(_) => 1,
            Self::Client(_) => 4,
            Self::AllApplications | Self::Peer(_) => 8,
            Self::Agency(_) => 16,
        }
    }
}

/// The maximum pending requests, request bytes and topics of one connection.
const HELD_MAX: Held = Held {
    requests: 512,
    bytes: 8 << 20,
    topics: TOPICS_MAX / 8,
};
const MESSAGES_PER_SECOND: f64 = 2_000.0;
const BYTES_PER_SECOND: f64 = (8 << 20) as f64;

/// An amount of memory quota: pending requests, their bytes, and topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Held {
    requests: usize,
    bytes: usize,
    topics: usize,
}

impl Held {
    pub(super) const fn request(bytes: usize) -> Self {
        Self {
            requests: 1,
            bytes,
            topics: 0,
        }
    }

    pub(super) const fn topics(topics: usize) -> Self {
        Self {
            requests: 0,
            bytes: 0,
            topics,
        }
    }

    fn combine(self, other: Self, with: fn(usize, usize) -> usize) -> Self {
        Self {
            requests: with(self.requests, other.requests),
            bytes: with(self.bytes, other.bytes),
            topics: with(self.topics, other.topics),
        }
    }

    const fn fits(self, share: usize) -> bool {
        self.requests <= share * HELD_MAX.requests
            && self.bytes <= share * HELD_MAX.bytes
            && self.topics <= share * HELD_MAX.topics
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    held: Held,
    /// The time at which all traffic charged so far would have finished if it were sent at the permitted rate.
    paid_at: Duration,
}

/// The current quota usage of every connection, client, peer and agency.
#[derive(Debug, Default)]
pub(super) struct Quotas(BTreeMap<Account, Usage>);

impl Quotas {
    fn usage(&self, account: Account) -> Usage {
        self.0.get(&account).copied().unwrap_or_default()
    }

    /// Charges messages and bytes to the sender's rate limits. Returns false, without charging, if the sender has used
    /// up its burst allowance.
    pub(super) fn spend(&mut self, sender: Sender, messages: usize, bytes: usize, now: Duration) -> bool {
        let accounts = sender.accounts();
        if accounts
            .iter()
            .any(|account| self.usage(*account).paid_at > now + BURST)
        {
            return false;
        }
        let seconds = (messages as f64 / MESSAGES_PER_SECOND).max(bytes as f64 / BYTES_PER_SECOND);
        for account in accounts {
            let usage = self.0.entry(account).or_default();
            usage.paid_at = usage.paid_at.max(now) + Duration::from_secs_f64(seconds / account.share() as f64);
        }
        true
    }

    /// Reserves `more` in the sender's memory quotas. Returns false, without reserving anything, if it would exceed
    /// one.
    pub(super) fn hold(&mut self, sender: Sender, more: Held) -> bool {
        let sum = |account: &Account| self.usage(*account).held.combine(more, usize::saturating_add);
        let fits = sender
            .accounts()
            .iter()
            .all(|account| sum(account).fits(account.share()));
        if fits {
            self.change(sender, more, usize::saturating_add);
        }
        fits
    }

    pub(super) fn release(&mut self, sender: Sender, less: Held) {
        self.change(sender, less, usize::saturating_sub);
    }

    fn change(&mut self, sender: Sender, by: Held, with: fn(usize, usize) -> usize) {
        for account in sender.accounts() {
            let usage = self.0.entry(account).or_default();
            usage.held = usage.held.combine(by, with);
        }
    }

    /// Removes the usage records of senders that occupy no memory and are within their rate limit. Other records
    /// outlive their connections, so that reconnecting does not reset a limit.
    pub(super) fn forget_idle(&mut self, now: Duration) {
        self.0
            .retain(|_, usage| usage.paid_at > now || usage.held != Held::default());
    }

    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
