//! The state machine of block sync. After each event it decides whether to fetch blocks, chooses an observer's uplink,
//! updates the node's lag, and works towards the end of an abstention.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_consensus::{Now, To};
use althing_types::{FaultModel, NodeId, SealerSet};

use super::beginning::may_begin;
use super::peers::SyncPeers;
use super::rejoin::Rejoin;
use super::requests::Requests;
use super::uplink::Uplink;
use super::{
    LAG_BLOCKS_MAX, Local, Request, STATUS_AGE_MS_MAX, Status, SyncEvent, SyncHost, SyncMessage, SyncOutput, SyncView,
    serve,
};
use crate::throttle::Throttle;

/// The interval at which the host must send [`SyncEvent::Tick`].
pub const TICK_MS: u64 = 500;
/// The minimum interval between two messages of one kind from a non-member. An honest node sends its status every 500 ms at most, and
/// requests blocks only after writing the previous ones.
const NON_MEMBER_PAUSE_MS: u64 = 50;
/// The time that the consensus gets to commit the next block before sync fetches it.
const FETCH_DELAY_MS: u64 = 300;

/// The state machine that exchanges statuses with a group's peers, fetches the blocks that this node lacks, and serves
/// blocks to others.
#[derive(Debug)]
pub struct BlockSync {
    own: NodeId,
    fault_model: FaultModel,
    peers: SyncPeers,
    received_ms: BTreeMap<NodeId, u64>,
    rejoin: Rejoin,
    requests: Requests<Request>,
    /// The rate limit on messages from peers that are not members, by peer and kind byte.
    non_members: Throttle<(NodeId, Option<u8>)>,
    may_begin: bool,
    importing: bool,
    /// The time at which sync stops waiting for the consensus and fetches the next block itself; `None` while no peer
    /// is ahead.
    fetch_ms: Option<u64>,
    awaits_consensus: bool,
    /// The last status that was broadcast since the previous tick, with its timestamp zeroed for comparison.
    announced: Option<Status>,
    highest: Option<Status>,
    uplink: Uplink,
    syncing: bool,
    starting_height: u64,
    /// Whether the rules were applied since [`Self::changed_view`] was last called.
    is_view_stale: bool,
    out: Vec<SyncOutput>,
}

impl BlockSync {
    /// Creates the state machine of the node `own`, which knows no peers yet.
    pub fn new(own: NodeId, fault_model: FaultModel) -> Self {
        Self {
            own,
            fault_model,
            peers: SyncPeers::new(fault_model),
            received_ms: BTreeMap::new(),
            rejoin: Rejoin::new(own, fault_model),
            requests: Requests::default(),
            non_members: Throttle::new(NON_MEMBER_PAUSE_MS),
            may_begin: false,
            importing: false,
            fetch_ms: None,
            awaits_consensus: false,
            announced: None,
            highest: None,
            uplink: Uplink::default(),
            syncing: false,
            starting_height: 0,
            is_view_stale: true,
            out: Vec::new(),
        }
    }

    /// Handles a local event, and returns the actions for the host to carry out.
    pub fn step(&mut self, now: Now, host: &dyn SyncHost, event: SyncEvent) -> Vec<SyncOutput> {
        let local = host.local();
        match event {
            SyncEvent::Wake => {}
            SyncEvent::Tick => {
                self.forget_absent(host, &local.sealers);
                self.uplink
                    .judge(now.monotonic_ms, |ages_ms| host.has_own_waiting(ages_ms));
                // An unchanged status is repeated only at every second tick.
                if self.announced.take() != Some(self.status(&local, 0)) {
                    self.announce(now, &local);
                }
            }
            SyncEvent::Peer { id, up: true } => {
                if host.receives_status(&id) {
                    self.send(To::One(id), SyncMessage::Status(self.status(&local, now.unix_ms)));
                }
            }
            SyncEvent::Peer { id, up: false } => {
                self.received_ms.remove(&id);
                self.peers.lost(&id);
            }
            SyncEvent::Committed | SyncEvent::Determined => self.announce(now, &local),
            SyncEvent::Fetch => self.fetch_ms = Some(0),
            SyncEvent::Refused { peer } => {
                self.peers.failed(&peer, now.monotonic_ms);
                self.out.push(SyncOutput::Punish(peer));
            }
            SyncEvent::OtherBranch { peer } => self.peers.failed(&peer, now.monotonic_ms),
            SyncEvent::ImportDone => self.importing = false,
            SyncEvent::VotesLost => self.rejoin.votes_lost(),
            SyncEvent::BarrierSubmitted(hash) => self.rejoin.barrier_submitted(hash),
        }
        self.apply_rules(now.monotonic_ms, host, &local)
    }

    /// Handles an encoded sync message from a peer, which need not be a member, and returns the actions for the host to
    /// carry out.
    pub fn receive(&mut self, now: Now, host: &dyn SyncHost, peer: NodeId, payload: &[u8]) -> Vec<SyncOutput> {
        if !self.is_due(now.monotonic_ms, host, &peer, payload) {
            return vec![SyncOutput::NotDue];
        }
        match SyncMessage::decode(payload) {
            Ok(SyncMessage::Status(status)) => {
                let is_repeated = self.peers.is_repeated(&peer, status);
                self.received_ms.insert(peer, now.monotonic_ms);
                self.peers.announced(peer, status, now.unix_ms);
                if !host.receives_status(&peer) {
                    self.notify_removed(now, host, &peer, status.height);
                } else if is_repeated {
                    // Every member repeats its status each second, and the rules look at all statuses. Applying them here
                    // would cost each node the square of the group's size, so the next tick does it.
                    return Vec::new();
                }
            }
            Ok(SyncMessage::Request(request)) => self.requests.push(peer, request, now.monotonic_ms),
            Ok(SyncMessage::Blocks(blocks)) => {
                let heights: Vec<u64> = blocks.iter().map(|synced| synced.certificate.height).collect();
                if self.peers.answered(&peer, &heights, now.monotonic_ms) {
                    self.importing = true;
                    self.out.push(SyncOutput::Import { peer, blocks });
                }
            }
            Err(error) => self.out.push(SyncOutput::Malformed { peer, error }),
        }
        self.apply_rules(now.monotonic_ms, host, &host.local())
    }

    /// Answers one peer's request for blocks, if one is due. `elapsed` returns the time since `now_ms`, which counts
    /// against that peer's rate limit.
    pub fn serve(&mut self, now_ms: u64, host: &dyn SyncHost, elapsed: &dyn Fn() -> Duration) -> Option<SyncOutput> {
        let (peer, request) = self.requests.take_due(now_ms)?;
        let answer = serve::answer(host, &peer, request);
        let bytes = answer.as_ref().map_or(0, |(_, bytes)| *bytes);
        self.requests.charge(peer, bytes, elapsed(), now_ms);
        answer.map(|(blocks, _)| SyncOutput::Send {
            to: To::One(peer),
            message: SyncMessage::Blocks(blocks),
        })
    }

    /// Drops block requests that have waited too long. The host calls it instead of [`Self::serve`] while it has no
    /// bandwidth left, because a peer would discard a late answer.
    pub fn withhold(&mut self, now_ms: u64) {
        self.requests.drop_overdue(now_ms);
    }

    /// Returns when the host must next send [`SyncEvent::Wake`] and call [`Self::serve`], in addition to the periodic
    /// ticks.
    pub fn wake_ms(&self) -> Option<u64> {
        let fetch_ms = if self.awaits_consensus { self.fetch_ms } else { None };
        self.requests.next_due().into_iter().chain(fetch_ms).min()
    }

    /// Returns how many milliseconds the sealers' median clock is ahead of this node's.
    pub fn clock_offset_ms(&self, sealers: &SealerSet) -> i64 {
        self.peers.clock_offset_ms(sealers)
    }

    /// Returns the member through which this observer reaches the sealers, if any ([`SyncView::uplink`]).
    pub fn uplink(&self) -> Option<NodeId> {
        self.uplink.chosen().map(|(peer, _)| peer)
    }

    /// Returns a copy of the sync state, for RPC and readiness checks.
    pub fn view(&self) -> SyncView {
        let peers = self.peers.statuses().iter();
        SyncView {
            syncing: self.syncing,
            starting_height: self.starting_height,
            highest: self.highest,
            uplink: self.uplink(),
            group_has_begun: self.rejoin.group_has_begun(),
            peers: peers.map(|(peer, status)| (*peer, *status)).collect(),
            received_ms: self.received_ms.clone(),
        }
    }

    /// Returns [`Self::view`] if it may have changed since the last call. The time of a status that a member merely
    /// repeated counts as a change only at the next tick.
    pub fn changed_view(&mut self) -> Option<SyncView> {
        std::mem::take(&mut self.is_view_stale).then(|| self.view())
    }

    fn send(&mut self, to: To, message: SyncMessage) {
        self.out.push(SyncOutput::Send { to, message });
    }

    fn announce(&mut self, now: Now, local: &Local) {
        self.announced = Some(self.status(local, 0));
        self.send(To::All, SyncMessage::Status(self.status(local, now.unix_ms)));
    }

    fn status(&self, local: &Local, unix_ms: u64) -> Status {
        let height = local.head.height;
        let is_behind = local.is_below_checkpoint || self.highest.is_some_and(|it| it.height > height + LAG_BLOCKS_MAX);
        let distance = if local.hears_quorum {
            Some(1)
        } else {
            self.uplink.chosen().and_then(|(_, status)| Some(status.distance? + 1))
        };
        Status {
            height,
            hash: local.head.hash,
            begun: local.has_begun(),
            unix_ms,
            abstains_through: if local.is_below_checkpoint {
                u64::MAX
            } else {
                local.abstaining_through.unwrap_or(0)
            },
            can_sign: local.can_sign,
            available: local.available,
            distance: if is_behind || local.halted { None } else { distance },
        }
    }

    /// Drops the statuses of non-sealers that are no longer connected. A peer can send a status without announcing the
    /// group, and then no event reports its disconnection.
    fn forget_absent(&mut self, host: &dyn SyncHost, sealers: &SealerSet) {
        let connected = std::cell::LazyCell::new(|| host.connected());
        let stays = |peer: &NodeId| sealers.contains(peer) || connected.contains(peer);
        self.received_ms.retain(|peer, _| stays(peer));
        self.peers.retain(stays);
        self.uplink.retain(|peer| host.is_member(peer));
    }

    /// Returns whether a peer's message should be decoded at all. Blocks must have been requested from this peer.
    /// Non-members are rate-limited, because each response reads the ledger.
    fn is_due(&mut self, now_ms: u64, host: &dyn SyncHost, peer: &NodeId, payload: &[u8]) -> bool {
        if SyncMessage::is_blocks(payload) {
            return self.peers.is_asked(peer);
        }
        // Limited per kind, because an honest peer sends a status and a request back to back.
        host.is_member(peer) || self.non_members.admits((*peer, payload.first().copied()), now_ms)
    }

    /// Announces to a peer that was removed while offline the blocks up to its removal, and no later ones. It would otherwise wait forever.
    fn notify_removed(&mut self, now: Now, host: &dyn SyncHost, peer: &NodeId, its_height: u64) {
        let last = serve::readable(host, peer, its_height.saturating_add(1)).last();
        if let Some((height, hash)) = last.and_then(|height| Some((height, host.hash(height)?))) {
            let status = Status {
                height,
                hash,
                distance: None,
                ..self.status(&host.local(), now.unix_ms)
            };
            self.send(To::One(*peer), SyncMessage::Status(status));
        }
    }

    fn apply_rules(&mut self, now_ms: u64, host: &dyn SyncHost, local: &Local) -> Vec<SyncOutput> {
        self.is_view_stale = true;
        if !self.may_begin
            && !local.is_below_checkpoint
            && may_begin(&self.own, local, self.peers.statuses(), self.fault_model)
        {
            self.may_begin = true;
            self.out.push(SyncOutput::MayBegin);
        }
        self.catch_up(now_ms, host, local);
        self.choose_uplink(now_ms, host, local);
        self.measure_lag(local);
        self.determine_abstention(now_ms, host, local);
        std::mem::take(&mut self.out)
    }

    fn determine_abstention(&mut self, now_ms: u64, host: &dyn SyncHost, local: &Local) {
        let is_in_sync = self.highest.is_some()
            && !self.syncing
            && !local.halted
            && !local.is_below_checkpoint
            && host.is_member(&self.own);
        let output = self.rejoin.step(now_ms, host, local, self.peers.statuses(), is_in_sync);
        self.out.extend(output);
    }

    /// Requests blocks from a peer that is ahead. If only one block is missing and a quorum is connected, the consensus
    /// first gets a short time to commit that block itself.
    fn catch_up(&mut self, now_ms: u64, host: &dyn SyncHost, local: &Local) {
        let height = local.head.height;
        // Below the checkpoint, the ledger's sealers may be former ones, which must not be preferred to the present members.
        let nobody = SealerSet::new(Vec::new());
        let sealers = if local.is_below_checkpoint {
            &nobody
        } else {
            &local.sealers
        };
        let ahead = self.peers.ahead(height, sealers, now_ms);
        let Some(highest) = ahead.iter().map(|(_, status)| status.height).max() else {
            self.fetch_ms = None;
            return;
        };
        let fetch_ms = *self.fetch_ms.get_or_insert(now_ms + FETCH_DELAY_MS);
        self.awaits_consensus = local.hears_quorum && highest == height + 1 && now_ms < fetch_ms;
        if self.awaits_consensus || self.importing || host.holds_sync(highest) {
            return;
        }
        let received = |peer: &NodeId| host.received_bytes(peer);
        self.peers.measure(now_ms, received);
        if let Some((peer, request)) = self.peers.next_request(height, sealers, now_ms) {
            // Record the peer's byte count before the request is sent, as the baseline for its progress.
            self.peers.measure(now_ms, received);
            if self.starting_height == 0 {
                self.starting_height = height;
            }
            self.send(To::One(peer), SyncMessage::Request(request));
        }
    }

    fn choose_uplink(&mut self, now_ms: u64, host: &dyn SyncHost, local: &Local) {
        if local.sealers.contains(&self.own) {
            self.uplink = Uplink::default();
            return;
        }
        let is_recent = |peer: &NodeId| {
            let received_ms = self.received_ms.get(peer);
            received_ms.is_some_and(|at| now_ms.saturating_sub(*at) <= STATUS_AGE_MS_MAX)
        };
        let peers = self.peers.statuses().iter().map(|(peer, status)| (*peer, *status));
        let members = peers.filter(|(peer, _)| is_recent(peer) && host.is_member(peer));
        self.uplink.choose(members, local.head.height, &local.sealers, now_ms);
    }

    fn measure_lag(&mut self, local: &Local) {
        let height = local.head.height;
        // Too few sealers may be reachable to confirm a height. An observer then relies on its uplink's status alone.
        let of_uplink = if local.hears_quorum {
            None
        } else {
            self.uplink.chosen().map(|(_, status)| status)
        };
        self.highest = self.peers.highest(&local.sealers).or(of_uplink);
        let lag = self.highest.map(|status| status.height.saturating_sub(height));
        // Any peer can trigger an import, so an import counts as syncing only if the sealers' heights do not contradict it. An observer
        // behind an uplink imports every block.
        let imports_backlog = self.importing && of_uplink.is_none() && lag != Some(0);
        self.syncing = lag > Some(LAG_BLOCKS_MAX) || imports_backlog;
        if !self.syncing {
            self.starting_height = 0;
        }
    }
}
