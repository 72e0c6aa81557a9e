//! The task that serves snapshots, headers and old blocks to joining members.
//!
//! As in block sync, each member has one request at a time, followed by a pause that leaves capacity for others. Before
//! a snapshot can be served, a background task scans its state to index the chunks. The data that a joining member
//! needs are protected from pruning until it has caught up.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use althing_ledger::{Ledger, PruningGuard, SnapshotIndex};
use althing_replication::snapshot::{Answer, Ask, Item, Uploads};
use althing_replication::sync::Requests;
use althing_types::{Bytes, NodeId, Snapshots};
use crossbeam_channel::{Receiver, bounded};
use tracing::{debug, warn};

use super::sources::{self, Read};
use crate::context::Context;
use crate::env::{Inbox, Module};
use crate::task::{AsyncTask, NextPoll, Task, TaskKind};

/// How long a joining member may be disconnected before its snapshot is no longer kept for it, in milliseconds. This
/// covers the time that it needs to open its new ledger.
const ABSENCE_MS: u64 = 60_000;
/// How long a snapshot is still served, and can delay pruning, after the next snapshot has been certified, in
/// milliseconds. Requests do not extend this time.
const OUTDATED_MS: u64 = 24 * 3_600_000;
const REVIEW_MS: u64 = 1_000;

/// The record of a joining member that was offered a snapshot and has not caught up yet. It protects that snapshot from
/// pruning.
struct Visit {
    /// The height of the snapshot that the member is downloading.
    base: u64,
    _guard: PruningGuard,
    seen_ms: u64,
}

/// The task that answers the requests of members that join from a snapshot.
pub(super) struct Server {
    context: Arc<Context>,
    inbox: Arc<dyn Inbox>,
    requests: Requests<Ask>,
    uploads: Uploads,
    visits: BTreeMap<NodeId, Visit>,
    /// The chunk index of each snapshot, keyed by the snapshot's height. `None` means that building the index failed.
    indexes: BTreeMap<u64, Option<SnapshotIndex>>,
    walk: Option<Walk>,
    /// The monotonic time before which only the newest snapshot may be indexed, so that indexing older ones uses at
    /// most a fifth of a core.
    rests_until_ms: u64,
}

struct Walk {
    base: u64,
    began_ms: u64,
    result: Receiver<Option<SnapshotIndex>>,
}

impl Task for Server {
    fn poll(&mut self) -> NextPoll {
        if self.context.is_stopping() {
            return NextPoll::Never;
        }
        Arc::clone(&self.inbox).serve(&mut |peer, payload| self.receive(peer, payload));
        let now_ms = self.context.clock.monotonic_ms();
        self.review(now_ms);
        let debt_ms = self.context.group_sender.bandwidth_debt_ms();
        if debt_ms == 0 {
            self.serve(now_ms);
        }
        let request_ms = self
            .requests
            .next_due()
            .map(|at_ms| at_ms.max(now_ms.saturating_add(debt_ms)));
        let review_ms = (!self.visits.is_empty() || !self.uploads.is_empty()).then_some(now_ms + REVIEW_MS);
        NextPoll::new(!self.inbox.is_empty(), request_ms.or(review_ms))
    }
}

impl Server {
    pub(super) fn new(context: Arc<Context>) -> Self {
        Self {
            inbox: context.group_sender.listen(Module::SnapshotRequests).into(),
            context,
            requests: Requests::default(),
            uploads: Uploads::default(),
            visits: BTreeMap::new(),
            indexes: BTreeMap::new(),
            walk: None,
            rests_until_ms: 0,
        }
    }

    fn receive(&mut self, peer: &NodeId, payload: &Bytes) {
        let context = &self.context;
        match Ask::decode(payload) {
            Ok(ask) => self.requests.push(*peer, ask, context.clock.monotonic_ms()),
            Err(error) => {
                context.metrics.message_refused("malformed");
                warn!(peer = %peer.short(), "{error}");
                context.group_sender.network().punish(peer);
            }
        }
    }

    fn newest(&self) -> Option<u64> {
        self.context.ledger.newest_snapshot()
    }

    /// Forgets the joining members that have caught up, have left or use an outdated snapshot. Also collects a newly
    /// built chunk index, and drops the indexes that are no longer needed.
    fn review(&mut self, now_ms: u64) {
        self.uploads.expire(now_ms);
        let view = self.context.view.load();
        let newest = self.newest().unwrap_or(0);
        let ledger = &self.context.ledger;
        let recent = ledger.head().height.saturating_sub(ledger.snapshots().delay());
        self.visits.retain(|peer, visit| {
            let status = view.peers.iter().find(|(other, _)| other == peer);
            if status.is_some() {
                visit.seen_ms = now_ms;
            }
            let has_caught_up = status.is_some_and(|(_, status)| status.height >= recent);
            !has_caught_up
                && now_ms < visit.seen_ms + ABSENCE_MS
                && is_served(ledger, visit.base, self.context.clock.unix_ms())
        });
        if let Some(walk) = self.walk.take_if(|walk| !walk.result.is_empty()) {
            self.rests_until_ms = now_ms + 4 * (now_ms - walk.began_ms);
            self.indexes.insert(walk.base, walk.result.try_recv().ok().flatten());
        }
        let is_used = |base: u64| base == newest || self.visits.values().any(|visit| visit.base == base);
        self.indexes.retain(|base, _| is_used(*base));
    }

    fn serve(&mut self, now_ms: u64) {
        let Some((peer, ask)) = self.requests.take_due(now_ms) else {
            return;
        };
        let began = self.context.clock.monotonic();
        let mut uploads = std::mem::take(&mut self.uploads);
        let Answer { page, is_wasteful } = uploads.answer(now_ms, peer, &ask, || {
            let read = self.read(peer, &ask.item, now_ms);
            let read =
                read.inspect_err(|error| debug!(peer = %peer.short(), "a part of a snapshot is not served: {error}"));
            read.ok().flatten().unwrap_or_default()
        });
        self.uploads = uploads;
        // The pause protects other peers and the group's clients, so there is none while neither waits.
        let others_wait =
            self.requests.next_due().is_some() || !self.inbox.is_empty() || self.context.pool.size().executable > 0;
        if others_wait || is_wasteful || page.bytes.is_empty() {
            self.requests
                .charge(peer, page.bytes.len(), self.context.clock.elapsed(began), now_ms);
        }
        self.context.group_sender.snapshot_page(&peer, page.encode());
    }

    fn read(&mut self, peer: NodeId, item: &Item, now_ms: u64) -> Read {
        let ledger = self.context.ledger.clone();
        if let Some((height, hash)) = item.required_block()
            // A member that began with a snapshot may lack the header of an old checkpoint. Its changes of sealers then prove its offer.
            && (height >= ledger.oldest().header || !matches!(item, Item::Offer { .. }))
            && ledger.header(height)?.is_none_or(|own| own.hash != hash)
        {
            return Ok(None);
        }
        match item {
            // A former member offers nothing: its snapshot is valid but old, and the blocks after it may have been
            // pruned.
            Item::Offer { .. } if !self.context.group_sender.members().includes_own() => Ok(None),
            Item::Offer { .. } => match self.newest() {
                Some(base) => {
                    self.visit(peer, base, now_ms);
                    sources::offer(&ledger, base)
                }
                None => Ok(None),
            },
            Item::Changes { after } => sources::changes(&ledger, *after),
            Item::Hashes { height, .. } => {
                let joined = |index: &SnapshotIndex| index.hashes().iter().flat_map(|hash| hash.0).collect();
                Ok(self.index(peer, *height, now_ms).map(joined))
            }
            Item::Chunks { height, first, .. } => match self.index(peer, *height, now_ms) {
                Some(index) => sources::chunks(&ledger, index, *first),
                None => Ok(None),
            },
            Item::Headers { first, last, .. } => sources::headers(&ledger, *first, *last),
            Item::Values(hashes) => sources::values(&ledger, hashes),
            Item::Blocks { first, last, .. } => sources::blocks(&ledger, *first, *last),
        }
    }

    fn visit(&mut self, peer: NodeId, base: u64, now_ms: u64) {
        let visit = Visit {
            base,
            _guard: self.context.ledger.protect_snapshot(base),
            seen_ms: now_ms,
        };
        self.visits.insert(peer, visit);
    }

    /// Returns the chunk index of the snapshot at height `base`, or `None` if that snapshot is not served or not
    /// indexed yet. Starts to build a missing index in the background when possible.
    fn index(&mut self, peer: NodeId, base: u64, now_ms: u64) -> Option<&SnapshotIndex> {
        let newest = self.newest()?;
        let known = self.visits.get(&peer).map(|visit| visit.base);
        let ledger = &self.context.ledger;
        if !(ledger.oldest().state..=newest).contains(&base) || !matches!(ledger.commitment_height(base), Ok(Some(_))) {
            return None;
        }
        if !is_served(ledger, base, self.context.clock.unix_ms()) {
            return None;
        }
        if known != Some(base) {
            self.visit(peer, base, now_ms);
        }
        let may_walk = self.walk.is_none() && (base == newest || now_ms >= self.rests_until_ms);
        if may_walk && !self.indexes.contains_key(&base) {
            let context = Arc::clone(&self.context);
            let (sender, result) = bounded(1);
            let walk = move |_| async move {
                // A peer asks for this work, so not even a panic in it may halt the group.
                let index = AssertUnwindSafe(|| context.ledger.index_snapshot(base, &context.stopping));
                let walked = catch_unwind(index).unwrap_or(Ok(None));
                let warn = |error: &_| warn!("the snapshot of block {base} is not served: {error}");
                let _ = sender.send(walked.inspect_err(warn).ok().flatten());
            };
            let spawned = self.context.spawn(TaskKind::SnapshotIndex, || AsyncTask::new(walk));
            self.walk = spawned.ok().map(|()| Walk {
                base,
                began_ms: now_ms,
                result,
            });
        }
        self.indexes.get(&base)?.as_ref()
    }
}

fn is_served(ledger: &Ledger, base: u64, unix_ms: u64) -> bool {
    let section = |height| Some(ledger.header(height).ok()??.section);
    let own = section(base).map(|section| ledger.genesis().snapshots_at(&section));
    let commitment_ms = |height| section(height).filter(|it| it.snapshot.is_some()).map(|it| it.unix_ms);
    is_recent(
        own.into_iter().chain([ledger.snapshots()]),
        base,
        unix_ms,
        commitment_ms,
    )
}

/// Returns whether the snapshot at height `base` is recent enough to serve: its successor is not certified yet, or was
/// certified less than `OUTDATED_MS` ago.
///
/// A vote may have changed the interval since, so the successor is sought under each of the `schedules`.
/// `commitment_ms` returns a block's timestamp if that block exists and certifies a snapshot.
fn is_recent(
    schedules: impl IntoIterator<Item = Snapshots>,
    base: u64,
    unix_ms: u64,
    commitment_ms: impl Fn(u64) -> Option<u64>,
) -> bool {
    let mut successors = schedules
        .into_iter()
        .filter_map(|schedule| commitment_ms(schedule.after(base) + schedule.delay()));
    successors.all(|committed_ms| unix_ms.saturating_sub(committed_ms) < OUTDATED_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_is_served_until_a_day_after_the_next_commitment() {
        let served = |unix_ms| {
            [100, 200].map(|base| is_recent([Snapshots::every(100)], base, unix_ms, |at| (at <= 319).then_some(at)))
        };
        assert_eq!(served(219 + OUTDATED_MS), [true, true]);
        assert_eq!(served(220 + OUTDATED_MS), [false, true]);
        assert_eq!(served(u64::MAX), [false, true]);
    }

    #[test]
    fn a_longer_interval_does_not_make_old_snapshots_recent_again() {
        let old = Snapshots::every(100);
        let schedules = [old, old.next(250, 1_000)];
        let commitment_ms = |height| [120, 220].contains(&height).then_some(height);
        let served = [100, 200].map(|base| is_recent(schedules, base, u64::MAX, commitment_ms));
        assert_eq!(served, [false, true]);
    }
}
