//! Tracks which bundles one peer holds, and decides what it is sent next.

use std::collections::BTreeMap;

use alloy_primitives::B512;
use althing_types::{AgencyKeyHash, B256};

use super::store::{Store, Verified};
use super::wire::{LISTED_MAX, Listed, Slot};

/// The interval at which an unchanged list is sent again, which makes up for any lost message.
pub(super) const REPEAT_MS: u64 = 10_000;
/// The sustained rate at which the bundles of one agency key are sent to one peer. It restrains an agency that keeps
/// signing new ones.
const BYTES_PER_MS: u64 = 4;
/// The least time that one bundle is charged against that rate, however small it is.
pub(super) const COST_MIN_MS: u64 = 500;
/// How far the bundles of one agency key may run ahead of that rate. It lets 64 kB pass without delay, which is enough
/// for an agency's public bundle and several group bundles.
pub(super) const BURST_MS: u64 = 16_000;

/// The state of the exchange with one connected peer.
#[derive(Debug, Default)]
pub(super) struct Peer {
    pub(super) agency: AgencyKeyHash,
    /// The versions of the peer's bundles, from its last list and what it was sent since. It is `None` until the first
    /// list arrives, and no bundle is sent before then.
    has: Option<BTreeMap<Slot, (u64, B256)>>,
    /// The peer's bundles that this node has refused because it holds newer ones. The peer may not be allowed to know
    /// of those, so these are listed to it as if they were held. It would otherwise send them again after every list.
    declined: BTreeMap<Slot, Listed>,
    /// The list that the peer was last sent, and the time of that in milliseconds.
    told: Option<(Vec<Listed>, u64)>,
    /// For each agency key, the time at which the bundles sent so far would have passed at the sustained rate.
    paid_ms: BTreeMap<B512, u64>,
    /// The number of bundles that the relay had sent when it last sent one to this peer.
    pub(super) last_turn: u64,
}

impl Peer {
    /// Makes the next list due at once.
    pub(super) fn forget_sent_list(&mut self) {
        self.told = None;
    }

    /// Records the peer's list.
    pub(super) fn set_list(&mut self, list: &[Listed]) {
        let has: BTreeMap<_, _> = list.iter().map(|it| (it.slot(), it.version())).collect();
        self.declined.retain(|slot, it| has.get(slot) == Some(&it.version()));
        self.has = Some(has);
    }

    /// Records that this node does not need a bundle that the peer has sent. Only bundles in the peer's list are
    /// recorded, which bounds their number.
    pub(super) fn decline(&mut self, listed: Listed) {
        if self.has.as_ref().and_then(|has| has.get(&listed.slot())) == Some(&listed.version()) {
            self.declined.insert(listed.slot(), listed);
        }
    }

    /// Returns the list for this peer if it has changed or is due to be repeated, and records it as sent.
    pub(super) fn due_list(&mut self, store: &Store, now_ms: u64) -> Option<Vec<Listed>> {
        let visible = store.iter().filter(|it| it.is_for(self.agency));
        let mut list: Vec<_> = visible.map(|it| it.listed).collect();
        let is_unlisted = |it: &&Listed| list.binary_search_by_key(&it.slot(), Listed::slot).is_err();
        let declined: Vec<_> = self.declined.values().filter(is_unlisted).copied().collect();
        list.extend(declined);
        list.truncate(LISTED_MAX);
        // Nodes that no operator has given a bundle send one empty list, and are silent afterwards.
        let is_idle = list.is_empty() && self.has.as_ref().is_none_or(BTreeMap::is_empty);
        if let Some((told, at_ms)) = &self.told
            && *told == list
            && (is_idle || now_ms < at_ms + REPEAT_MS)
        {
            return None;
        }
        self.told = Some((list.clone(), now_ms));
        Some(list)
    }

    /// Selects the next bundle for this peer and records it as sent. Of the bundles that the peer lacks and may read,
    /// it is one of the agency key that has used the least of its rate.
    pub(super) fn next_bundle<'a>(&mut self, store: &'a Store, now_ms: u64) -> Option<&'a Verified> {
        let has = self.has.as_mut()?;
        let paid_ms = |it: &Verified| self.paid_ms.get(&it.listed.key).copied().unwrap_or_default();
        let lacks = |it: &Verified| has.get(&it.listed.slot()).is_none_or(|had| *had < it.listed.version());
        let wanted = store.iter().filter(|it| it.is_for(self.agency) && lacks(it));
        let chosen = wanted.min_by_key(|it| paid_ms(it))?;
        let start_ms = paid_ms(chosen).max(now_ms);
        if start_ms >= now_ms + BURST_MS {
            return None;
        }
        has.insert(chosen.listed.slot(), chosen.listed.version());
        let cost_ms = (chosen.bundle.bytes() as u64 / BYTES_PER_MS).max(COST_MIN_MS);
        self.paid_ms.insert(chosen.listed.key, start_ms + cost_ms);
        Some(chosen)
    }
}
