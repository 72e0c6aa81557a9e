//! The statuses that peers announce, and the abstention that follows from them (spec/ledger.md 3).

use std::collections::{BTreeMap, BTreeSet};

/// A node's announcement to its peers.
#[derive(Clone, Copy, Debug)]
pub struct Status {
    /// The height of its ledger.
    pub height: u64,
    /// Whether it has ever voted or committed in this group.
    pub begun: bool,
}

/// A process's record of whether its peers have begun voting.
#[derive(Debug, Default)]
pub(crate) struct PeerStatuses {
    /// The latest status from each connected identity.
    statuses: BTreeMap<usize, Status>,
    /// The peers that have reported, since this process started, that they never voted in this group.
    seen_fresh: BTreeSet<usize>,
}

impl PeerStatuses {
    pub(crate) fn announced(&mut self, peer: usize, status: Status) {
        if !status.begun {
            self.seen_fresh.insert(peer);
        }
        self.statuses.insert(peer, status);
    }

    pub(crate) fn lost(&mut self, peer: usize) {
        self.statuses.remove(&peer);
    }

    /// The abstention height of a node without an abstention record: 0 if it need not abstain, `None` while undetermined.
    pub(crate) fn abstain_through(&self, own: usize, status: Status, sealers: &[usize], quorum: usize) -> Option<u64> {
        let others = || {
            let reported = self.statuses.iter();
            reported.filter(|(peer, _)| **peer != own && sealers.contains(peer))
        };
        let seals = sealers.contains(&own);
        let fresh = self
            .seen_fresh
            .iter()
            .filter(|peer| **peer != own && sealers.contains(peer));
        if fresh.count() + usize::from(seals && !status.begun) >= quorum {
            return Some(0);
        }
        let begun = others().filter(|(peer, status)| status.begun && !self.seen_fresh.contains(peer));
        let begun = begun.count() + usize::from(seals && status.begun);
        let known = others().count() + usize::from(seals);
        if known < quorum || sealers.len() - begun >= quorum {
            return None;
        }
        let highest = others().map(|(_, other)| other.height).fold(status.height, u64::max);
        Some(highest + if status.height == 0 { 2 } else { 1 })
    }
}
