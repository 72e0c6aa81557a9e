//! The transfers of both chains, as far as they were read.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_bridge_types::{Side, Sides};

use super::reading::{BlockId, Reading, Sent, Snapshot};

/// One chain. A transfer is *settled* once its beginning and its delivery are final, and then only its id is kept.
#[derive(Debug, Default)]
pub(super) struct History {
    /// The newest block that was read.
    pub tip: Option<BlockId>,
    /// The newest block that was ever final. Signatures may rest on it.
    pub anchor: Option<BlockId>,
    pub snapshot: Option<Snapshot>,
    /// Of the transfers that began here, by nonce.
    ids: Vec<B256>,
    /// Those of them that are not settled.
    pub open: BTreeMap<u32, Sent>,
    /// The blocks of the deliveries here that are not settled.
    pub delivered: BTreeMap<B256, u64>,
    eras: Vec<(u64, u64)>,
    recoveries: Vec<u64>,
}

/// The events of a reading do not add up to its state.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EventsMissing;

impl History {
    /// Changes nothing if it fails.
    pub(super) fn apply(&mut self, reading: Reading) -> Result<(), EventsMissing> {
        let Reading { from, events, .. } = reading;
        let replaced = self.open.values().rev().take_while(|sent| sent.block >= from).count();
        let kept = self.ids.len() - replaced;
        let is_gapless = (kept..)
            .zip(&events.sent)
            .all(|(at, it)| it.message.nonce as usize == at);
        let mut eras = self.eras.iter().filter(|it| it.0 < from).chain(&events.eras);
        let counts = (kept + events.sent.len(), eras.next_back().map_or(0, |it| it.1));
        let stated = reading.snapshot.as_ref().map(|it| (it.sent as usize, it.settings.era));
        if !is_gapless || stated.is_some_and(|stated| stated != counts) {
            return Err(EventsMissing);
        }

        self.ids.truncate(kept);
        self.open.retain(|_, sent| sent.block < from);
        self.delivered.retain(|_, block| *block < from);
        self.eras.retain(|it| it.0 < from);
        self.recoveries.retain(|block| *block < from);
        self.ids.extend(events.sent.iter().map(|sent| sent.id));
        self.open.extend(events.sent.iter().map(|it| (it.message.nonce, *it)));
        self.delivered.extend(events.delivered.iter().map(|it| (it.1, it.0)));
        self.eras.extend(events.eras);
        self.recoveries.extend(events.recoveries);
        if self.anchor.is_none_or(|it| it.number < reading.last_final.number) {
            self.anchor = Some(reading.last_final);
        }
        (self.tip, self.snapshot) = (Some(reading.tip), reading.snapshot);
        Ok(())
    }

    /// Drops all but the anchor, so that the chain is read again.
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

    /// The block that began the present era; none in the first.
    pub(super) fn era_began(&self) -> Option<u64> {
        self.eras.last().map(|it| it.0)
    }

    /// The block that begins an era still belongs to the one before: no signature of the new one exists until then.
    pub(super) fn is_in_era(&self, block: u64) -> bool {
        self.era_began() < Some(block)
    }

    /// The block of a recovery in the present era.
    pub(super) fn recovery(&self) -> Option<u64> {
        self.recoveries.last().copied().filter(|block| self.is_in_era(*block))
    }
}

/// Removes the transfers from `origin` that have become settled, and returns them.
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

/// Both chains, once each is read up to a block with a snapshot.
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

    /// The transfers from `origin` that are not delivered, final or not, by nonce.
    pub(super) fn under_way(self, origin: Side) -> impl Iterator<Item = &'a Sent> {
        let open = self.histories[origin].open.values();
        open.filter(move |sent| !self.is_delivered(origin, sent))
    }

    pub(super) fn is_final(self, origin: Side, sent: &Sent) -> bool {
        sent.block <= self.histories[origin].final_height()
    }

    pub(super) fn eras(self) -> Sides<u64> {
        Sides::from_fn(|side| self.snapshots[side].settings.era)
    }
}
