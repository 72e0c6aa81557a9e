//! The sync task of a group, which announces the node's latest block, and requests and serves blocks. Serving them here
//! keeps disk reads from delaying votes.
//!
//! The task's periodic tick also drives fork detection, liveness attestations, the check of the clock, and the expiry
//! of pooled transactions.

use std::collections::BTreeSet;
use std::sync::Arc;

use althing_consensus::{Now, To};
use althing_replication::sync::{BlockSync, SyncOutput, TICK_MS};
use althing_types::{Bytes, NodeId, SealerSet};
use tracing::{debug, warn};

use super::{SyncEvent, SyncMessage, live};
use crate::context::Context;
use crate::env::{Inbox, Module};
use crate::event::DriverEvent;
use crate::fork;
use crate::job::Job;
use crate::liveness::Liveness;
use crate::queue::Events;
use crate::task::{NextPoll, Task};

/// The number of sync ticks between two passes that expire pooled transactions. Each pass also checks whether the group
/// is stalled, so a stall is reported up to 10 s late (ADR 0055).
const EXPIRE_TICKS: u64 = 20;
/// The difference between this node's clock and the median of the sealers' clocks above which an alarm is raised, in
/// milliseconds (spec/ledger.md 2).
const CLOCK_OFF_MS: u64 = 5_000;

/// The task that exchanges statuses and committed blocks with peers.
pub(crate) struct SyncTask {
    context: Arc<Context>,
    events: Events<SyncEvent>,
    inbox: Arc<dyn Inbox>,
    next_tick_ms: u64,
    liveness: Liveness,
    sync: BlockSync,
    ticks: u64,
    clock_off: bool,
    /// The sealers that the group was waiting for at the last check.
    silent: Vec<NodeId>,
    /// The members for which connection slots were last reserved.
    reserved: Option<Arc<BTreeSet<NodeId>>>,
}

impl Task for SyncTask {
    fn poll(&mut self) -> NextPoll {
        if self.context.is_stopping() {
            self.context.group_sender.release_connections();
            return NextPoll::Never;
        }
        let began_ms = self.context.clock.monotonic_ms();
        if let Ok(event) = self.events.try_recv() {
            self.step(*event);
        } else if self.sync.wake_ms().is_some_and(|at_ms| at_ms <= began_ms) {
            self.step(SyncEvent::Wake);
        }
        Arc::clone(&self.inbox).serve(&mut |peer, payload| self.receive(peer, payload));
        self.serve();
        let now_ms = self.context.clock.monotonic_ms();
        if now_ms >= self.next_tick_ms {
            self.next_tick_ms = now_ms + TICK_MS;
            self.tick();
        }
        self.publish();

        // A request that is due, and withheld for lack of bandwidth, must not make this task spin.
        let free_ms = now_ms.saturating_add(self.context.group_sender.bandwidth_debt_ms());
        let wake_ms = self.sync.wake_ms().map_or(u64::MAX, |at_ms| at_ms.max(free_ms));
        let has_work = !self.events.is_empty() || !self.inbox.is_empty();
        NextPoll::new(has_work, Some(wake_ms.min(self.next_tick_ms)))
    }
}

impl SyncTask {
    pub(crate) fn new(context: Arc<Context>, events: Events<SyncEvent>, liveness: Liveness) -> Self {
        let fault_model = context.consensus.load().fault_model;
        Self {
            sync: BlockSync::new(context.own, fault_model),
            events,
            inbox: context.group_sender.listen(Module::Sync).into(),
            next_tick_ms: 0,
            context,
            liveness,
            ticks: 0,
            clock_off: false,
            silent: Vec::new(),
            reserved: None,
        }
    }

    fn tick(&mut self) {
        self.reserve_connections();
        self.step(SyncEvent::Tick);
        let now_ms = self.context.clock.monotonic_ms();
        let behind_ms = self.sync.clock_offset_ms(&self.sealers());
        self.check_clocks(behind_ms);
        fork::tick(&self.context);
        self.liveness.tick(&self.context.consensus.load(), behind_ms, now_ms);
        self.context.pool.drop_loaded_chunks(&self.context.ledger);
        self.ticks += 1;
        if self.ticks.is_multiple_of(EXPIRE_TICKS) {
            self.expire(now_ms);
            self.log_silent_sealers();
            self.context.driver.try_send(DriverEvent::Pool);
        }
    }

    /// Reserves connection slots for the group's members if they may have changed. Comparing pointers is enough,
    /// because each block that changes the governance state stores a new member set.
    fn reserve_connections(&mut self) {
        let members = self.context.group_sender.members().ids();
        if !self.reserved.as_ref().is_some_and(|it| Arc::ptr_eq(it, &members)) {
            self.context.group_sender.reserve_connections(&self.sealers());
            self.reserved = Some(members);
        }
    }

    /// Expires old transactions, taking into account whether a quorum could have included them.
    fn expire(&self, now_ms: u64) {
        let height = self.context.ledger.head().height;
        let consensus = self.context.consensus.load();
        let votes =
            consensus.abstaining_through.is_none_or(|through| through <= height) && self.context.key.fault().is_none();
        let live = live(
            self.context.own,
            votes,
            height,
            &consensus,
            &self.context.view.load(),
            now_ms,
        );
        self.context.pool.expire(height, live.len() >= consensus.quorum());
    }

    /// Logs the sealers that the group is waiting for, if they have changed.
    fn log_silent_sealers(&mut self) {
        let silent = self.context.silent_sealers();
        if !silent.is_empty() && silent != self.silent {
            let network = self.context.group_sender.network();
            let names: Vec<_> = silent.iter().map(|sealer| network.describe(sealer)).collect();
            warn!(
                "the group waits for sealers that are not connected or do not vote: {}",
                names.join(", ")
            );
        }
        self.silent = silent;
    }

    /// Returns the sealers of the next block, according to this node's ledger.
    fn sealers(&self) -> SealerSet {
        self.context.ledger.head().next_sealers.clone()
    }

    /// Reports this node's clock offset from the sealers' median, in milliseconds. A large offset raises an alarm,
    /// because it can cause blocks to be refused.
    fn check_clocks(&mut self, offset: i64) {
        self.context.metrics.clock_offset(offset);
        let off = offset.unsigned_abs() > CLOCK_OFF_MS;
        if off && !self.clock_off {
            warn!(
                alarm = "clock_off",
                offset_ms = offset,
                "this node's clock differs from the median of the sealers' clocks; check its time service"
            );
        }
        self.clock_off = off;
    }

    fn now(&self) -> Now {
        Now {
            monotonic_ms: self.context.clock.monotonic_ms(),
            unix_ms: self.context.clock.unix_ms(),
        }
    }

    fn step(&mut self, event: SyncEvent) {
        let outputs = self.sync.step(self.now(), &*self.context, event);
        outputs.into_iter().for_each(|output| self.apply(output));
    }

    fn receive(&mut self, peer: &NodeId, payload: &Bytes) {
        let outputs = self.sync.receive(self.now(), &*self.context, *peer, payload);
        outputs.into_iter().for_each(|output| self.apply(output));
    }

    fn serve(&mut self) {
        let began = self.context.clock.monotonic();
        let now_ms = self.context.clock.monotonic_ms();
        if self.context.group_sender.bandwidth_debt_ms() > 0 {
            self.sync.withhold(now_ms);
        } else if let Some(answer) = self
            .sync
            .serve(now_ms, &*self.context, &|| self.context.clock.elapsed(began))
        {
            self.apply(answer);
        }
    }

    fn apply(&mut self, output: SyncOutput) {
        let context = &self.context;
        match output {
            SyncOutput::Send { to, message } => self.send(to, &message),
            SyncOutput::Import { peer, blocks } => context.jobs.send(Job::Import { peer, blocks }),
            SyncOutput::AbstainThrough(end) => context.driver.send(DriverEvent::AbstainThrough(end)),
            SyncOutput::SubmitBarrier => match self.liveness.submit_barrier() {
                Ok(hash) => self.step(SyncEvent::BarrierSubmitted(hash)),
                Err(error) => warn!(
                    "the transaction that ends this node's abstention was not submitted, and is tried again: {error}"
                ),
            },
            SyncOutput::MayBegin => context.driver.send(DriverEvent::MayBegin),
            SyncOutput::NotDue => context.metrics.message_refused("not_due"),
            SyncOutput::Malformed { peer, error } => {
                context.metrics.message_refused("malformed");
                warn!(peer = %peer.short(), "a sync message is malformed: {error}");
                context.group_sender.network().punish(&peer);
            }
            SyncOutput::Punish(peer) => context.group_sender.network().punish(&peer),
        }
    }

    fn send(&self, to: To, message: &SyncMessage) {
        let group_sender = &self.context.group_sender;
        let bytes = message.encode();
        match (to, message) {
            (To::All, _) => group_sender.status_to_all(bytes),
            (To::One(peer), SyncMessage::Status(_)) => group_sender.status_to(&peer, bytes),
            (To::One(peer), SyncMessage::Request(request)) => {
                debug!(peer = %peer.short(), from = request.from, count = request.count, "asking for blocks");
                group_sender.sync_to(&peer, bytes);
            }
            (To::One(peer), SyncMessage::Blocks(_)) => group_sender.sync_to(&peer, bytes),
        }
    }

    fn publish(&mut self) {
        let Some(view) = self.sync.changed_view() else {
            return;
        };
        let height = self.context.ledger.head().height;
        let highest = view.highest.map_or(0, |status| status.height);
        self.context.metrics.sync(view.syncing, highest.max(height));
        if *self.context.view.load() != view {
            self.context.view.store(Arc::new(view));
        }
    }
}
