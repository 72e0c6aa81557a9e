//! The sync thread of a group: announces the head, and requests and serves blocks. Serving them here keeps disk reads from delaying votes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use althing_consensus::Witnesses;
use althing_execution::governance;
use althing_network::Inbox;
use althing_types::{NodeId, SealerSet};
use crossbeam_channel::{Receiver, RecvTimeoutError};
use tracing::{debug, warn};

use super::message::{BLOCKS_PER_REQUEST, Request, Status, SyncMessage, SyncedBlock, one_answer};
use super::peers::SyncPeers;
use super::requests::Requests;
use super::{SyncEvent, SyncView, live};
use crate::group::context::Context;
use crate::group::liveness::Liveness;
use crate::group::{DriverEvent, Job, gossip};
use crate::throttle::{Throttle, ThrottledQueue};

/// The interval of status announcements and periodic checks.
const TICK: Duration = Duration::from_millis(500);
/// Ticks between two expiry passes over the pool.
const EXPIRE_TICKS: u64 = 20;
/// How far this node's clock may be from the sealers' median, milliseconds (spec/ledger.md 2).
const CLOCK_OFF_MS: u64 = 5_000;
/// The minimum interval between two messages of one kind from a non-member. An honest node sends its status every 500 ms, and requests
/// blocks only after writing the previous ones.
const NON_MEMBER_PAUSE_MS: u64 = 50;
/// The minimum interval between two announcements of the whole pool to one member, which can trigger one by announcing the group again.
const POOL_PAUSE_MS: u64 = 5_000;
/// The time that the consensus gets to commit the next block before sync fetches it.
const FETCH_DELAY_MS: u64 = 300;

pub(crate) struct SyncTask {
    context: Arc<Context>,
    liveness: Liveness,
    peers: SyncPeers,
    witnesses: Witnesses,
    requests: Requests,
    /// Set while it is not known through which height to abstain.
    abstention_open: bool,
    importing: bool,
    behind_since_ms: Option<u64>,
    starting_height: u64,
    clock_off: bool,
    received_ms: BTreeMap<NodeId, u64>,
    /// Messages of each kind from each peer that is no member.
    non_members: Throttle<(NodeId, Option<u8>)>,
    /// Members that have connected and wait for the announcement of the pool.
    newcomers: ThrottledQueue<NodeId>,
}

impl SyncTask {
    pub(in crate::group) fn new(context: Arc<Context>, liveness: Liveness, abstention_open: bool) -> Self {
        let fault_model = context.consensus.load().fault_model;
        Self {
            context,
            liveness,
            peers: SyncPeers::new(fault_model),
            witnesses: Witnesses::default(),
            requests: Requests::default(),
            abstention_open,
            importing: false,
            behind_since_ms: None,
            starting_height: 0,
            clock_off: false,
            received_ms: BTreeMap::new(),
            non_members: Throttle::new(NON_MEMBER_PAUSE_MS),
            newcomers: ThrottledQueue::new(POOL_PAUSE_MS),
        }
    }

    /// Runs until [`SyncEvent::Stop`].
    pub(crate) fn run(mut self, events: &Receiver<Box<SyncEvent>>, inbox: &Inbox) {
        self.work(events, inbox);
        self.context.outlet.release_connections();
    }

    fn work(&mut self, events: &Receiver<Box<SyncEvent>>, inbox: &Inbox) {
        let mut tick = Instant::now();
        let mut ticks = 0_u64;
        loop {
            let due = self.requests.next_due().map_or(tick, |due| due.min(tick));
            let until = if inbox.is_empty() { due } else { Instant::now() };
            match events.recv_deadline(until).map(|event| *event) {
                Ok(SyncEvent::Stop) => return,
                Ok(event) => self.handle(event),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            inbox.serve(|inbound| self.message(inbound.peer, &inbound.payload));
            self.answer_due_request();
            if Instant::now() >= tick {
                tick = Instant::now() + TICK;
                self.context
                    .outlet
                    .reserve_connections(&self.context.ledger.head().next_sealers);
                self.forget_absent();
                self.announce_pool();
                self.announce();
                self.settle_abstention();
                self.check_clocks();
                crate::group::fork::tick(&self.context);
                // A client's throttling may have ended, which causes no event of its own.
                let _ = self.context.driver.try_send(DriverEvent::Pool);
                let now_ms = self.context.clock.monotonic_ms();
                let behind_ms = self.peers.clock_offset_ms(&self.sealers());
                self.liveness.tick(&self.context.consensus.load(), behind_ms, now_ms);
                ticks += 1;
                if ticks.is_multiple_of(EXPIRE_TICKS) {
                    self.expire(now_ms);
                }
            }
            self.catch_up();
            self.publish();
        }
    }

    /// A peer can send a status without announcing the group, and then no event reports its disconnection.
    fn forget_absent(&mut self) {
        let (connected, sealers) = (self.context.outlet.peers(), self.sealers());
        let stays = |peer: &NodeId| connected.contains(peer) || sealers.contains(peer);
        self.received_ms.retain(|peer, _| stays(peer));
        self.peers.retain(stays);
        self.witnesses.retain(stays);
    }

    /// Expires old transactions, taking into account whether a quorum could have included them.
    fn expire(&self, now_ms: u64) {
        let (height, consensus) = (self.context.ledger.head().height, self.context.consensus.load());
        let votes = consensus.abstaining_through.is_none_or(|through| through <= height);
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

    /// The sealers of the next block, according to this node's ledger.
    fn sealers(&self) -> SealerSet {
        self.context.ledger.head().next_sealers.clone()
    }

    fn own_status(&self) -> Status {
        let head = self.context.ledger.head();
        let begun = head.height > 0 || self.context.voted.load(Ordering::Relaxed);
        Status {
            height: head.height,
            hash: head.hash,
            begun,
            unix_ms: self.context.clock.unix_ms(),
            abstains_through: self
                .context
                .consensus
                .load()
                .abstaining_through
                .filter(|through| *through != u64::MAX)
                .unwrap_or(0),
        }
    }

    /// A clock far from the sealers' median raises an alarm: its blocks would be refused.
    fn check_clocks(&mut self) {
        let offset = self.peers.clock_offset_ms(&self.sealers());
        self.context.metrics.clock_offset(offset);
        let off = offset.unsigned_abs() > CLOCK_OFF_MS;
        if off && !self.clock_off {
            warn!(
                alarm = "clock_off",
                offset_ms = offset,
                "this node's clock is off the sealers' median; check its time service"
            );
        }
        self.clock_off = off;
    }

    fn announce(&self) {
        self.context
            .outlet
            .status_to_all(SyncMessage::Status(self.own_status()).encode());
    }

    fn handle(&mut self, event: SyncEvent) {
        match event {
            SyncEvent::Peer { id, up: true } => self.on_connect(&id),
            SyncEvent::Peer { id, up: false } => {
                self.received_ms.remove(&id);
                self.peers.lost(&id);
                self.witnesses.disconnect(&id);
            }
            SyncEvent::Committed => self.announce(),
            SyncEvent::Fetch { height, from } => {
                debug!(height, peers = from.len(), "consensus asks for blocks");
                self.behind_since_ms.get_or_insert(0);
            }
            SyncEvent::Refused { peer } => {
                self.peers.failed(&peer, self.context.clock.monotonic_ms());
                self.context.outlet.punish(&peer);
            }
            SyncEvent::OtherRecovery { peer } => self.peers.failed(&peer, self.context.clock.monotonic_ms()),
            SyncEvent::ImportDone => self.importing = false,
            SyncEvent::VotesLost => {
                self.abstention_open = true;
                self.witnesses.forget_fresh();
                self.settle_abstention();
            }
            SyncEvent::Inbox | SyncEvent::Stop => {}
        }
    }

    /// Sends this node's status and the hashes of pending transactions to a new peer, as far as it may receive them.
    fn on_connect(&mut self, peer: &NodeId) {
        let audience = self.context.outlet.audience();
        if audience.receives_status(peer) {
            self.send_status(peer);
        }
        if audience.receives(peer) {
            self.newcomers.push(*peer);
            self.announce_pool();
        }
    }

    fn announce_pool(&mut self) {
        let (context, now_ms) = (&self.context, self.context.clock.monotonic_ms());
        let due: Vec<NodeId> = self.newcomers.take_due(now_ms).collect();
        if !due.is_empty() {
            gossip::announce(&context.pool, &context.outlet, &due, |_, _| true);
        }
    }

    fn send_status(&self, peer: &NodeId) {
        let status = SyncMessage::Status(self.own_status());
        self.context.outlet.status_to(peer, status.encode());
    }

    /// Announces to a peer that was removed while offline the blocks up to its removal, and no later ones. It would otherwise wait forever.
    fn notify_removed(&self, peer: &NodeId, height: u64) {
        if self.context.outlet.audience().receives_status(peer) {
            return;
        }
        let height = self.readable(peer, height.saturating_add(1)).last();
        let Some(Ok(Some(block))) = height.map(|height| self.context.ledger.block(height)) else {
            return;
        };
        let status = Status {
            height: block.block.height(),
            hash: block.hash,
            ..self.own_status()
        };
        self.context
            .outlet
            .status_to(peer, SyncMessage::Status(status).encode());
    }

    /// Whether to decode a message. Blocks must have been requested from this peer. Non-members are rate-limited, because each response
    /// reads the ledger.
    fn is_due(&mut self, peer: &NodeId, payload: &[u8]) -> bool {
        if SyncMessage::is_blocks(payload) {
            return self.peers.is_asked(peer);
        }
        if self.context.outlet.audience().receives(peer) {
            return true;
        }
        let now_ms = self.context.clock.monotonic_ms();
        // Limited per kind, because an honest peer sends a status and a request back to back.
        let of_this_kind = (*peer, payload.first().copied());
        self.non_members.admits(of_this_kind, now_ms)
    }

    fn message(&mut self, peer: NodeId, payload: &[u8]) {
        if !self.is_due(&peer, payload) {
            return self.context.metrics.message_refused("not_due");
        }
        match SyncMessage::decode(payload) {
            Ok(SyncMessage::Status(status)) => {
                self.received_ms.insert(peer, self.context.clock.monotonic_ms());
                self.peers.announced(peer, status, self.context.clock.unix_ms());
                self.witnesses.report(peer, status.standing());
                self.settle_abstention();
                self.notify_removed(&peer, status.height);
            }
            Ok(SyncMessage::Request(request)) => self.requests.push(peer, request, Instant::now()),
            Ok(SyncMessage::Blocks(blocks)) => self.blocks(peer, blocks),
            Err(error) => {
                self.context.metrics.message_refused("malformed");
                warn!(peer = %peer.short(), "a sync message is malformed: {error}");
                self.context.outlet.punish(&peer);
            }
        }
    }

    fn settle_abstention(&mut self) {
        if !self.abstention_open {
            return;
        }
        let (own, model) = (self.own_status().standing(), self.context.consensus.load().fault_model);
        if let Some(height) = self
            .witnesses
            .abstain_through(&self.context.own, own, &self.sealers(), model)
        {
            self.abstention_open = false;
            let _ = self.context.driver.send(DriverEvent::AbstainThrough(height));
        }
    }

    fn blocks(&mut self, peer: NodeId, blocks: Vec<SyncedBlock>) {
        let heights: Vec<u64> = blocks.iter().map(|synced| synced.certificate.height).collect();
        if !self.peers.answered(&peer, &heights, self.context.clock.monotonic_ms()) {
            return debug!(peer = %peer.short(), "its answer lacks the blocks that were asked for");
        }
        self.importing = true;
        let _ = self.context.jobs.send(Job::Import { peer, blocks });
    }

    fn answer_due_request(&mut self) {
        let began = Instant::now();
        if let Some((peer, request)) = self.requests.take_due(began) {
            let bytes = self.answer(&peer, request);
            self.requests.charge(peer, bytes, began.elapsed(), Instant::now());
        }
    }

    /// Returns the bytes that were sent.
    fn answer(&self, peer: &NodeId, request: Request) -> usize {
        let mut readable = self
            .readable(peer, request.from)
            .take(usize::try_from(request.count).unwrap_or(0))
            .peekable();
        if readable.peek().is_none() && !self.context.outlet.audience().receives(peer) {
            debug!(peer = %peer.short(), "ignoring a block request from a free node");
            return 0;
        }
        let stored = readable.map_while(|height| {
            let warn = |error: &_| warn!(height, "a block cannot be read for a peer: {error}");
            self.stored(height).inspect_err(warn).ok().flatten()
        });
        let answer = SyncMessage::Blocks(one_answer(stored)).encode();
        let bytes = answer.len();
        self.context.outlet.sync_to(peer, answer);
        bytes
    }

    /// The heights from `from` that a peer may read, up to one response. Members may read all blocks, and former members those of their
    /// membership. That includes the block that removed a sealer (spec/ledger.md 4) or an observer, which a leaving sealer becomes first.
    fn readable<'t>(&'t self, peer: &'t NodeId, from: u64) -> impl Iterator<Item = u64> + use<'t> {
        let may_fetch_all = self.context.outlet.audience().receives(peer);
        let through = from
            .saturating_add(BLOCKS_PER_REQUEST - 1)
            .min(self.context.ledger.head().height);
        (from..=through).take_while(move |height| may_fetch_all || self.was_member(peer, *height))
    }

    fn was_member(&self, peer: &NodeId, height: u64) -> bool {
        let ledger = &self.context.ledger;
        let sealers = ledger.sealers(height).ok().flatten();
        if sealers.is_some_and(|sealers| sealers.contains(peer)) {
            return true;
        }
        let before = height.checked_sub(1).and_then(|before| ledger.state_at(before).ok());
        let before = before.and_then(|state| governance(&state).ok().flatten());
        before.is_some_and(|before| before.members().contains_key(peer))
    }

    fn stored(&self, height: u64) -> Result<Option<SyncedBlock>, althing_ledger::LedgerError> {
        if height == 0 || height > self.context.ledger.head().height {
            return Ok(None);
        }
        let (block, certificate) = (
            self.context.ledger.block(height)?,
            self.context.ledger.certificate(height)?,
        );
        Ok(block.zip(certificate).map(|(stored, certificate)| SyncedBlock {
            block: stored.block.encode().into(),
            certificate,
        }))
    }

    /// Requests blocks once this node has been behind for longer than the consensus needs to commit them.
    fn catch_up(&mut self) {
        let height = self.context.ledger.head().height;
        let now_ms = self.context.clock.monotonic_ms();
        let sealers = self.sealers();
        let ahead = self.peers.ahead(height, &sealers, now_ms);
        let highest = ahead.iter().map(|(_, status)| status.height).max().unwrap_or(0);
        if highest <= height {
            self.behind_since_ms = None;
            return;
        }
        let since = *self.behind_since_ms.get_or_insert(now_ms);
        let awaits_consensus = highest == height + 1 && now_ms.saturating_sub(since) < FETCH_DELAY_MS;
        if awaits_consensus || self.importing {
            return;
        }
        let received = |peer: &NodeId| self.context.outlet.received_bytes(peer);
        self.peers.measure(received);
        if let Some((peer, request)) = self.peers.next_request(height, &sealers, now_ms) {
            // Counts from before the request is sent.
            self.peers.measure(received);
            if self.starting_height == 0 {
                self.starting_height = height;
            }
            debug!(peer = %peer.short(), from = request.from, count = request.count, "asking for blocks");
            self.context
                .outlet
                .sync_to(&peer, SyncMessage::Request(request).encode());
        }
    }

    fn publish(&mut self) {
        let height = self.context.ledger.head().height;
        let confirmed = self.peers.highest(&self.sealers());
        let highest = confirmed.map_or(0, |status| status.height);
        // Any peer can trigger an import, so an import counts as syncing only if the sealers' heights do not contradict it.
        let syncing = highest > height + 1 || (self.importing && confirmed.is_none_or(|status| status.height > height));
        if !syncing {
            self.starting_height = 0;
        }
        self.context.metrics.sync(syncing, highest.max(height));
        let view = SyncView {
            syncing,
            starting_height: self.starting_height,
            highest: confirmed,
            peers: self
                .peers
                .statuses()
                .iter()
                .map(|(peer, status)| (*peer, *status))
                .collect(),
            received_ms: self.received_ms.clone(),
        };
        if *self.context.view.load() != view {
            self.context.view.store(Arc::new(view));
        }
    }
}
