//! A running group: exposes its state and stops it.

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use althing_consensus::ConsensusStatus;
use althing_crypto::NodeKey;
use althing_ledger::Ledger;
use althing_ledger::copy::{KeeperThread, Monitor};
use althing_network::{NetworkHandle, ServedGroup};
use althing_replication::gossip::GossipEvent;
use althing_rpc::backend::GroupEvent;
use althing_types::{B256, GroupId, HashFn, NodeId};
use tokio::sync::broadcast;
use tracing::info;

use super::assemble::Assembler;
use super::clients::ClientRules;
use super::context::Context;
use super::event::DriverEvent;
use super::job::Job;
use super::open::OpenGroup;
use super::recovery::RecoveryFile;
use super::start::{POOL_FILE, start};
use super::status::unreadiness;
use super::sync::{SyncEvent, SyncView};
use super::threads::Threads;
use super::txpool::TxPool;
use crate::backup::Schedule;
use crate::clock::Clock;
use crate::halt_reason::HaltReason;
use crate::metrics::Metrics;

/// A running group. Dropping it does not stop it; [`Group::stop`] does.
pub struct Group {
    id: GroupId,
    genesis_block: B256,
    context: Arc<Context>,
    pool_file: PathBuf,
    cipher: Option<althing_ledger::Cipher>,
    settings_digest: Option<B256>,
    pub(crate) clients: ClientRules,
    pub(super) network: NetworkHandle,
    threads: Threads,
    store: Option<Arc<Monitor>>,
    _keeper: Option<KeeperThread>,
    backups: OnceLock<Schedule>,
}

impl std::fmt::Debug for Group {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Group").field("id", &self.id).finish_non_exhaustive()
    }
}

impl Group {
    /// Starts the threads of an open group.
    pub fn start(
        mut open: OpenGroup,
        key: Arc<dyn NodeKey>,
        network: &NetworkHandle,
        clock: Clock,
    ) -> std::io::Result<Arc<Self>> {
        let (id, settings_digest) = (open.id(), open.spec.settings_digest);
        let pool_file = open.spec.folder.join(POOL_FILE);
        let cipher = open.cipher.clone();
        let clients = ClientRules::new(&open.spec.config);
        network.set_bandwidth(id, open.spec.config.flow.outgoing_bytes_per_second());
        let store = open.spec.store.as_ref().map(|store| Arc::clone(&store.monitor));
        let keeper = open.keeper.take().map(|keeper| keeper.spawn(format!("store-{id}")));
        let keeper = keeper.transpose()?;
        let (context, threads) = start(open, key, network, clock)?;
        let genesis_block = context.ledger.header(0).ok().flatten();
        info!(group = %id, height = context.ledger.head().height, "group started");
        Ok(Arc::new(Self {
            id,
            genesis_block: genesis_block.map_or(B256::ZERO, |header| header.hash),
            context,
            pool_file,
            cipher,
            settings_digest,
            clients,
            network: network.clone(),
            threads,
            store,
            _keeper: keeper,
            backups: OnceLock::new(),
        }))
    }

    /// Reports that a peer of this group connected or disconnected.
    pub fn peer(&self, id: NodeId, up: bool) {
        let _ = self.context.driver.send(DriverEvent::Peer { id, up });
        let _ = self.context.sync.send(SyncEvent::Peer { id, up });
        if up {
            let _ = self.context.gossip.send(GossipEvent::Connected(id));
        }
    }

    /// Passes the current contents of `group.N.recovery` to the consensus thread.
    pub(crate) fn install(&self, installed: RecoveryFile) {
        self.context.joining.install(installed.clone());
        let _ = self.context.driver.send(DriverEvent::Install(installed));
    }

    pub const fn id(&self) -> GroupId {
        self.id
    }

    /// This node.
    pub fn own(&self) -> NodeId {
        self.context.own
    }

    /// Whether this node gets the group's blocks.
    pub fn is_member(&self) -> bool {
        self.context.outlet.audience().includes_own()
    }

    /// Whether its ledger lists this node as a sealer or an observer.
    pub(super) fn is_listed(&self) -> bool {
        self.context.outlet.audience().members().contains(&self.own())
    }

    /// Whether a ledger from a snapshot waits for the group to be opened again.
    pub(crate) fn has_joined(&self) -> bool {
        self.context.joining.is_done()
    }

    /// The height at which two blocks are certified, until that is settled.
    pub fn forked_at(&self) -> Option<u64> {
        self.context.forks.height()
    }

    pub(super) fn past(&self) -> Option<althing_types::holdings::PastStatus> {
        self.context.past()
    }

    /// The connected members that say that they have this part of a block.
    pub(crate) fn holders(&self, part: althing_types::Part, height: u64) -> Vec<NodeId> {
        self.context.holders(part, height)
    }

    pub(super) fn ticket(&self) -> B256 {
        self.context.ticket.get()
    }

    /// None if the node makes no backups.
    pub(crate) fn backups(&self) -> Option<&Schedule> {
        self.backups.get()
    }

    pub(crate) fn set_backups(&self, schedule: Schedule) {
        let _ = self.backups.set(schedule);
    }

    /// The group as announced to peers.
    pub const fn served(&self) -> ServedGroup {
        ServedGroup {
            group: self.id,
            genesis_hash: self.genesis_block,
        }
    }

    /// The edition's hash.
    pub fn hash_fn(&self) -> HashFn {
        self.context.suite.hash_fn()
    }

    pub fn ledger(&self) -> &Ledger {
        &self.context.ledger
    }

    pub fn pool(&self) -> &Arc<TxPool> {
        &self.context.pool
    }

    /// The rules and limits in force.
    pub fn assembler(&self) -> &Arc<Assembler> {
        &self.context.assembler
    }

    pub fn consensus(&self) -> Arc<ConsensusStatus> {
        self.context.consensus.load()
    }

    pub fn sync(&self) -> Arc<SyncView> {
        self.context.view.load()
    }

    /// The group's events from now on.
    pub fn subscribe(&self) -> broadcast::Receiver<GroupEvent> {
        self.context.subscribers.subscribe()
    }

    /// Why the group halted; none while it runs.
    pub fn halted(&self) -> Option<&HaltReason> {
        self.context.halt.reason()
    }

    /// Halts the group if its store has failed or has another owner. A group that writes notices that by itself.
    pub(crate) fn follow_store(&self) {
        if let Some(fault) = self.store.as_ref().and_then(|store| store.fault()) {
            self.context.halt.halt(HaltReason::of_storage(&fault, &fault));
            let _ = self.context.driver.try_send(DriverEvent::Halted);
        }
    }

    /// Whether the last probe of its store succeeded; true without a store.
    pub(crate) fn store_answers(&self) -> bool {
        self.store.as_ref().is_none_or(|store| store.silence().is_none())
    }

    /// Keccak-256 of the text of the `group.N.ini` it runs with; none when there was no such file at its start.
    pub const fn settings_digest(&self) -> Option<B256> {
        self.settings_digest
    }

    pub(crate) fn clock(&self) -> Clock {
        self.context.clock
    }

    pub fn metrics(&self) -> &Metrics {
        &self.context.metrics
    }

    /// Whether clients are served: the group runs, is in sync and reaches a quorum (spec/ledger.md 8). A sealer without a vote log must
    /// also know whether the group is new.
    pub fn serves(&self) -> Result<(), String> {
        let reason = match self.halted() {
            Some(reason) => Some(format!("has halted: {reason}")),
            None => self.context.joining.unreadiness().or_else(|| {
                let height = self.context.ledger.head().height;
                let why = unreadiness(&self.own(), height, &self.sync(), &self.consensus())?;
                Some(match self.context.joining.failure() {
                    Some(failure) => format!("{why}; it takes no snapshot: {failure}"),
                    None => why,
                })
            }),
        };
        reason.map_or(Ok(()), |reason| Err(format!("group {} {reason}", self.id)))
    }

    /// Notifies subscribers that no more blocks follow, so that they release the ledger.
    pub(crate) fn notify_stopped(&self) {
        self.context.subscribers.notify([GroupEvent::Stopped]);
    }

    /// Stops and joins the threads, which blocks until the current block is done. Committed blocks are already durable; pending
    /// transactions are saved.
    pub fn stop(&self) {
        self.context.stopping.store(true, Ordering::Relaxed);
        self.store.iter().for_each(|store| store.stop());
        let _ = self.context.driver.send(DriverEvent::Stop);
        let _ = self.context.sync.send(SyncEvent::Wake);
        let _ = self.context.gossip.send(GossipEvent::Wake);
        self.context.joining.wake();
        self.threads.join(|| drop(self.context.jobs.send(Job::Stop)));
        self.backups().iter().for_each(|schedule| schedule.stop());
        self.context.pool.save(&self.pool_file, self.cipher.as_ref());
        self.notify_stopped();
        info!(group = %self.id, height = self.context.ledger.head().height, "group stopped");
    }
}
