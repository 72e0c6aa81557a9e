//! The agent's in-memory record of the transfers and deliveries on both chains.
//!
//! A transfer is *open* until both its dispatch and its delivery are final. It is then *settled*, and only its id is
//! kept. Data from blocks that are not yet final is replaced after a reorganisation.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_bridge_types::{Side, Sides};

use super::reading::{BlockId, Reading, Sent, Snapshot};

/// The bridge's events and state on one chain, as far as they have been read. Once a transfer's dispatch and delivery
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
    /// The block number of each delivery on this chain, by message id. An entry is removed once dispatch and delivery
    /// are both final.
    pub delivered: BTreeMap<B256, u64>,
    epochs: Vec<(u64, u64)>,
    recoveries: Vec<u64>,
}

/// The error that the events read from a chain are incomplete: their nonces have a gap, or they do not match the
/// message count or the epoch number stored in the bridge's contracts.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EventsMissing;

impl History {
    /// Adds newly read blocks to the history, replacing all data from block `reading.from` onwards. If events are
    /// missing, it fails and leaves the history unchanged.
    pub(super) fn apply(&mut self, reading: Reading) -> Result<(), EventsMissing> {
        let Reading { from, events, .. } = reading;
        let replaced = self.open.values().rev().take_while(|sent| sent.block >= from).count();
        let kept = self.ids.len() - replaced;
        let is_gapless = (kept..)
            .zip(&events.sent)
            .all(|(at, it)| it.message.nonce as usize == at);
        let mut epochs = self.epochs.iter().filter(|it| it.0 < from).chain(&events.epochs);
        let counts = (kept + events.sent.len(), epochs.next_back().map_or(0, |it| it.1));
        let stated = reading
            .snapshot
            .as_ref()
            .map(|it| (it.sent as usize, it.settings.epoch));
        if !is_gapless || stated.is_some_and(|stated| stated != counts) {
            return Err(EventsMissing);
        }

        self.ids.truncate(kept);
        self.open.retain(|_, sent| sent.block < from);
        self.delivered.retain(|_, block| *block < from);
        self.epochs.retain(|it| it.0 < from);
        self.recoveries.retain(|block| *block < from);
        self.ids.extend(events.sent.iter().map(|sent| sent.id));
        self.open.extend(events.sent.iter().map(|it| (it.message.nonce, *it)));
        self.delivered.extend(events.delivered.iter().map(|it| (it.1, it.0)));
        self.epochs.extend(events.epochs);
        self.recoveries.extend(events.recoveries);
        if self.anchor.is_none_or(|it| it.number < reading.last_final.number) {
            self.anchor = Some(reading.last_final);
        }
        self.tip = Some(reading.tip);
        self.snapshot = reading.snapshot;
        Ok(())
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

    /// Returns the number of the block that began the current bridge epoch (the period in which transfer signatures
    /// stay valid), or `None` in the initial epoch.
    pub(super) fn epoch_began(&self) -> Option<u64> {
        self.epochs.last().map(|it| it.0)
    }

    /// Returns whether `block` belongs to the current bridge epoch (the period in which transfer signatures stay
    /// valid). The block that begins an epoch counts towards the previous one, because no signature for the new epoch
    /// exists yet.
    pub(super) fn is_in_epoch(&self, block: u64) -> bool {
        self.epoch_began() < Some(block)
    }

    /// Returns the block number of the group's latest restart after losing its quorum, if it happened in the current
    /// bridge epoch (the period in which transfer signatures stay valid).
    pub(super) fn recovery(&self) -> Option<u64> {
        self.recoveries.last().copied().filter(|block| self.is_in_epoch(*block))
    }
}

/// Removes and returns the transfers from `origin` whose dispatch and delivery are both final.
pub(super) fn settle(histories: &mut Sides<History>, origin: Side) -> Vec<Sent> {
    let from = &histories[origin];
    let to = &histories[origin.other()];
    let is_settled = |sent: &&Sent| {
        let delivered = to.delivered.get(&sent.id);
        sent.block <= from.final_height() && delivered.is_some_and(|block| *block <= to.final_height())
    };
    let settled: Vec<Sent> = from.open.values().filter(is_settled).copied().collect();
    for sent in &settled {
        histories[origin].open.remove(&sent.message.nonce);
        histories[origin.other()].delivered.remove(&sent.id);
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

    pub(super) fn is_delivered(self, origin: Side, sent: &Sent) -> bool {
        self.histories[origin.other()].delivered.contains_key(&sent.id)
    }

    /// Returns the undelivered transfers from `origin` in nonce order, including those that are not yet final.
    pub(super) fn under_way(self, origin: Side) -> impl Iterator<Item = &'a Sent> {
        let open = self.histories[origin].open.values();
        open.filter(move |sent| !self.is_delivered(origin, sent))
    }

    pub(super) fn is_final(self, origin: Side, sent: &Sent) -> bool {
        sent.block <= self.histories[origin].final_height()
    }

    pub(super) fn epochs(self) -> Sides<u64> {
        Sides::from_fn(|side| self.snapshots[side].settings.epoch)
    }
}
