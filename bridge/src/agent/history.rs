//! The agent's in-memory record of the transfers and deliveries on both chains.
//!
//! A transfer is *open* until both its dispatch and its delivery are final. It is then *settled*, and only its id is
//! kept. Data from blocks that are not yet final is replaced after a reorganisation.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_bridge_types::{Side, Sides};

use super::reading::{Arrival, BlockId, Position, Reading, Sent, Snapshot};

/// The bridge's transfers and state on one chain, as far as they have been read. Once a transfer's dispatch and delivery
/// are both final, only its id is kept.
#[derive(Debug, Default)]
pub(super) struct History {
    /// The newest block that was read.
    pub tip: Option<BlockId>,
    /// The newest block that was ever read as final. The bridge agent may have signed transfers up to this block.
    pub anchor: Option<BlockId>,
    pub snapshot: Option<Snapshot>,
    /// The message ids of all transfers sent from this chain, indexed by nonce.
    ids: Vec<B256>,
    /// The transfers sent from this chain whose dispatch or delivery is not yet final, by nonce.
    pub open: BTreeMap<u32, Sent>,
    /// The arrivals on this chain, by message id. An entry is removed once its dispatch and its arrival are both final.
    pub arrivals: BTreeMap<B256, Arrival>,
    /// The number of arrivals that were read, including the removed ones.
    arrival_count: u64,
}

impl History {
    /// Returns the position after all entries that were read.
    pub(super) fn end(&self) -> Position {
        Position {
            sent: self.ids.len() as u32,
            arrivals: self.arrival_count,
        }
    }

    /// Returns the position after the final entries, from which a chain is read again after a reorganisation.
    pub(super) fn final_end(&self) -> Position {
        let end = self.end();
        let height = self.final_height();
        let sent = self.open.values().rev().take_while(|it| it.block > height);
        let arrivals = self.arrivals.values().filter(|it| it.block > height);
        Position {
            sent: sent.last().map_or(end.sent, |it| it.message.nonce),
            arrivals: arrivals.map(|it| it.index).min().unwrap_or(end.arrivals),
        }
    }

    /// Adds a reading, which must start at [`Self::end`] or [`Self::final_end`].
    pub(super) fn apply(&mut self, reading: Reading) {
        let start = reading.start;
        if start != self.end() {
            self.ids.truncate(start.sent as usize);
            self.open.retain(|nonce, _| *nonce < start.sent);
            self.arrivals.retain(|_, it| it.index < start.arrivals);
        }
        self.ids.extend(reading.sent.iter().map(|sent| sent.id));
        self.open.extend(reading.sent.iter().map(|it| (it.message.nonce, *it)));
        self.arrivals.extend(reading.arrivals.iter().map(|it| (it.id, *it)));
        self.arrival_count = start.arrivals + reading.arrivals.len() as u64;
        if self.anchor.is_none_or(|it| it.number < reading.last_final.number) {
            self.anchor = Some(reading.last_final);
        }
        self.tip = Some(reading.tip);
        self.snapshot = reading.snapshot;
    }

    /// Discards everything except the identity of the newest final block, so that the chain is read again.
    pub(super) fn forget(&mut self) {
        *self = Self {
            anchor: self.anchor,
            ..Self::default()
        };
    }

    pub(super) fn final_height(&self) -> u64 {
        self.anchor.map_or(0, |anchor| anchor.number)
    }

    pub(super) fn has(&self, nonce: u32, id: B256) -> bool {
        self.ids.get(nonce as usize) == Some(&id)
    }
}

/// Removes and returns the transfers from `origin` whose dispatch and arrival are both final.
pub(super) fn settle(histories: &mut Sides<History>, origin: Side) -> Vec<(Sent, Arrival)> {
    let from = &histories[origin];
    let to = &histories[origin.other()];
    let settled = from.open.values().filter_map(|sent| {
        let arrival = to.arrivals.get(&sent.id)?;
        (sent.block <= from.final_height() && arrival.block <= to.final_height()).then_some((*sent, *arrival))
    });
    let settled: Vec<_> = settled.collect();
    for (sent, _) in &settled {
        histories[origin].open.remove(&sent.message.nonce);
        histories[origin.other()].arrivals.remove(&sent.id);
    }
    settled
}

/// A read-only view of both chains' histories, available once the current contract state of each has been read.
#[derive(Clone, Copy, Debug)]
pub(super) struct View<'a> {
    pub histories: &'a Sides<History>,
    pub snapshots: Sides<&'a Snapshot>,
}

impl<'a> View<'a> {
    pub(super) fn of(histories: &'a Sides<History>) -> Option<Self> {
        let snapshots = Sides {
            foreign: histories.foreign.snapshot.as_ref()?,
            home: histories.home.snapshot.as_ref()?,
        };
        Some(Self { histories, snapshots })
    }

    /// Returns the arrival of a transfer from `origin` that is not settled yet, if it has arrived. A refund on
    /// `origin` counts too, in case the destination has lost the cancellation.
    pub(super) fn arrival(self, origin: Side, sent: &Sent) -> Option<&'a Arrival> {
        let on = |side: Side| self.histories[side].arrivals.get(&sent.id);
        on(origin.other()).or_else(|| on(origin))
    }

    /// Returns whether `block` of `side` belongs to the present epoch. The block that begins an epoch counts towards the
    /// previous one, because no signature for the new epoch exists yet.
    pub(super) fn is_in_epoch(self, side: Side, block: u64) -> bool {
        block > self.snapshots[side].settings.epoch_began
    }

    /// Returns the undelivered transfers from `origin` in nonce order, including those that are not yet final.
    pub(super) fn under_way(self, origin: Side) -> impl Iterator<Item = &'a Sent> {
        let open = self.histories[origin].open.values();
        open.filter(move |sent| self.arrival(origin, sent).is_none())
    }

    pub(super) fn is_final(self, origin: Side, sent: &Sent) -> bool {
        sent.block <= self.histories[origin].final_height()
    }

    /// Returns whether the resumption that began the present epoch of `side` is final. A new bridge has had none.
    pub(super) fn is_epoch_final(self, side: Side) -> bool {
        let settings = &self.snapshots[side].settings;
        settings.epoch == 0 || settings.epoch_began <= self.histories[side].final_height()
    }

    pub(super) fn epochs(self) -> Sides<u64> {
        Sides::from_fn(|side| self.snapshots[side].settings.epoch)
    }
}
