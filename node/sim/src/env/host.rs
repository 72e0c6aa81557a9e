//! The environment of one simulated process. It answers the replica's questions, and collects its effects for the event loop.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{fmt, io};

use althing_consensus::{Evidence, Refusal};
use althing_replica::env::{Clock, CpuTimer, Host, Inbox, Listener, Metrics, Module, Network};
use althing_replica::folder::VOTES_FILE;
use althing_replica::task::{TaskFactory, TaskKind};
use althing_replication::retention::PeerAgency;
use althing_types::events::GroupEvent;
use althing_types::{Address, B256, Bytes, Lane, NodeId, SealerSet};
use parking_lot::Mutex;

use super::clock::Time;
use super::disk::{Disk, SyncedBytes};
use super::frame::Frame;
use super::lines::Lines;
use crate::random::Random;

/// The wall clock at the beginning of every run.
pub(crate) const BEGINNING_UNIX_MS: u64 = 1_800_000_000_000;

/// Something that a replica has done or reported.
pub(crate) enum Effect {
    Spawn(TaskKind, TaskFactory),
    Wake(TaskKind),
    /// `to` has the numbers of the connected recipients.
    Send {
        to: Vec<usize>,
        is_broadcast: bool,
        frame: Frame,
        /// The vote log at that moment, if the message is one of the consensus.
        vote_log: Option<SyncedBytes>,
    },
    Punish(NodeId),
    /// The replica has told its clients that the block of this height is durable.
    Committed(u64),
    Overlapped,
    Equivocation(NodeId),
    Refused(NodeId, Refusal),
    VotesLost(u64),
    FaultyTransaction {
        sender: Address,
    },
    Compact {
        hits: usize,
        misses: usize,
    },
}

/// Implements all traits of [`althing_replica::env`] for one process.
pub(crate) struct SimulatedHost {
    node: usize,
    time: Time,
    started_ms: u64,
    disk: Disk,
    lines: Arc<Mutex<Lines>>,
    random: Mutex<Random>,
    pub(crate) state: Mutex<HostState>,
}

#[derive(Default)]
pub(crate) struct HostState {
    pub(crate) effects: Vec<Effect>,
    /// The connected nodes, by their numbers.
    pub(crate) peers: BTreeMap<usize, NodeId>,
    /// How far the wall clock is ahead.
    pub(crate) clock_offset_ms: i64,
    /// Whether the next block that this node builds exceeds its time budget.
    pub(crate) times_out: bool,
    inboxes: BTreeMap<Module, Weak<MessageQueue>>,
}

impl fmt::Debug for SimulatedHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the host of node {}", self.node)
    }
}

impl SimulatedHost {
    pub(crate) fn new(node: usize, time: Time, disk: Disk, lines: Arc<Mutex<Lines>>, random: Random) -> Self {
        Self {
            node,
            started_ms: time.now_ms(),
            time,
            disk,
            lines,
            random: Mutex::new(random),
            state: Mutex::default(),
        }
    }

    /// Puts a message into its module's inbox, if the replica accepts it.
    pub(crate) fn deliver(&self, peer: NodeId, module: Module, bytes: Bytes) {
        let queue = self.state.lock().inboxes.get(&module).and_then(Weak::upgrade);
        if let Some(queue) = queue.filter(|queue| queue.listener.accepts(&peer)) {
            let mut messages = queue.messages.lock();
            messages.push_back((peer, bytes));
            if messages.len() == 1 {
                queue.listener.wake();
            }
        }
    }

    fn emit(&self, effect: Effect) {
        if !self.disk.state().has_no_power {
            self.state.lock().effects.push(effect);
        }
    }

    fn vote_log_for(&self, module: Module) -> Option<SyncedBytes> {
        (module == Module::Consensus).then(|| self.disk.synced(VOTES_FILE))?
    }

    /// The numbers of the connected nodes that `is_meant` selects. Twins have one ID and two numbers.
    pub(crate) fn connected(&self, is_meant: impl Fn(&NodeId) -> bool) -> Vec<usize> {
        self.state
            .lock()
            .peers
            .iter()
            .filter(|(_, id)| is_meant(id))
            .map(|(node, _)| *node)
            .collect()
    }
}

impl Host for SimulatedHost {
    fn spawn(&self, kind: TaskKind, create: TaskFactory) -> io::Result<()> {
        self.emit(Effect::Spawn(kind, create));
        Ok(())
    }

    fn wake(&self, kind: TaskKind) {
        self.emit(Effect::Wake(kind));
    }

    fn publish(&self, events: &mut dyn Iterator<Item = GroupEvent>) {
        for event in events {
            if let GroupEvent::Committed { height, .. } = event {
                self.emit(Effect::Committed(height));
            }
        }
    }

    fn random(&self) -> io::Result<B256> {
        Ok(B256::left_padding_from(&self.random.lock().any().to_be_bytes()))
    }
}

impl Clock for SimulatedHost {
    fn monotonic(&self) -> Duration {
        Duration::from_millis(self.time.now_ms() - self.started_ms)
    }

    fn unix_ms(&self) -> u64 {
        (BEGINNING_UNIX_MS + self.time.now_ms()).saturating_add_signed(self.state.lock().clock_offset_ms)
    }

    fn cpu_timer(&self) -> CpuTimer {
        CpuTimer::start(|| Duration::ZERO)
    }

    fn run_with_timeout(&self, _: Duration, is_over: &AtomicBool, work: Box<dyn FnOnce() + '_>) {
        is_over.store(std::mem::take(&mut self.state.lock().times_out), Ordering::Relaxed);
        work();
    }
}

impl Metrics for SimulatedHost {
    fn consensus_refused(&self, sender: &NodeId, reason: Refusal) {
        self.emit(Effect::Refused(*sender, reason));
    }

    fn compact(&self, hits: usize, misses: usize) {
        self.emit(Effect::Compact { hits, misses });
    }

    fn overlapped(&self, blocks: u64) {
        (0..blocks).for_each(|_| self.emit(Effect::Overlapped));
    }

    fn evidence(&self, evidence: &Evidence) {
        self.emit(Effect::Equivocation(evidence.offender));
    }

    fn faulty_transaction(&self, _: &B256, sender: &Address, _: &'static str) {
        self.emit(Effect::FaultyTransaction { sender: *sender });
    }

    fn votes_lost(&self, height: u64) {
        self.emit(Effect::VotesLost(height));
    }
}

impl Network for SimulatedHost {
    fn listen(&self, module: Module, listener: Box<dyn Listener>) -> Box<dyn Inbox> {
        let queue = Arc::new(MessageQueue {
            listener,
            messages: Mutex::default(),
        });
        self.state.lock().inboxes.insert(module, Arc::downgrade(&queue));
        Box::new(SimulatedInbox(queue))
    }

    fn send(&self, peer: &NodeId, lane: Lane, module: Module, bytes: Bytes) {
        self.emit(Effect::Send {
            to: self.connected(|id| id == peer),
            is_broadcast: false,
            frame: Frame { lane, module, bytes },
            vote_log: self.vote_log_for(module),
        });
    }

    fn broadcast(&self, lane: Lane, module: Module, bytes: Bytes, is_recipient: &dyn Fn(&NodeId) -> bool) {
        self.emit(Effect::Send {
            to: self.connected(is_recipient),
            is_broadcast: true,
            frame: Frame { lane, module, bytes },
            vote_log: self.vote_log_for(module),
        });
    }

    fn punish(&self, peer: &NodeId) {
        self.emit(Effect::Punish(*peer));
    }

    fn reserve_connections(&self, _: &BTreeSet<NodeId>, _: &SealerSet) {}

    fn peers(&self) -> Vec<NodeId> {
        let mut peers: Vec<NodeId> = self.state.lock().peers.values().copied().collect();
        peers.sort_unstable();
        peers.dedup();
        peers
    }

    /// Every simulated node belongs to an agency of its own.
    fn agency_of(&self, peer: &NodeId) -> Option<PeerAgency> {
        Some(PeerAgency::Other(Address::new(*peer.as_bytes().first_chunk()?)))
    }

    fn describe(&self, peer: &NodeId) -> String {
        format!("node {:?}", self.connected(|id| id == peer))
    }

    fn received_bytes(&self, peer: &NodeId) -> u64 {
        let received = |from| self.lines.lock().progress(self.time.now_ms(), from, self.node).0;
        self.connected(|id| id == peer).into_iter().map(received).sum()
    }

    fn queued_bytes(&self, peer: &NodeId) -> usize {
        let queued = |to| self.lines.lock().progress(self.time.now_ms(), self.node, to).1 as usize;
        self.connected(|id| id == peer).into_iter().map(queued).sum()
    }

    fn bandwidth_debt(&self) -> Duration {
        Duration::ZERO
    }
}

struct MessageQueue {
    listener: Box<dyn Listener>,
    messages: Mutex<VecDeque<(NodeId, Bytes)>>,
}

struct SimulatedInbox(Arc<MessageQueue>);

impl Inbox for SimulatedInbox {
    fn is_empty(&self) -> bool {
        self.0.messages.lock().is_empty()
    }

    fn serve(&self, handle: &mut dyn FnMut(&NodeId, &Bytes)) -> bool {
        let next = self.0.messages.lock().pop_front();
        next.map(|(peer, bytes)| handle(&peer, &bytes)).is_some()
    }

    fn charge(&self, _: &NodeId, _: Duration) {}
}
