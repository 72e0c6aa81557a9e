//! The handle to a running group, through which the rest of the node reads its state and stops it.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use althing_crypto::SigningKey;
use althing_ledger::store::{MaintenanceThread, Monitor};
use althing_network::{NetworkHandle, ServedGroup};
use althing_replica::env::Network;
use althing_replica::{HaltReason, OpenReplica, Replica};
use althing_types::events::GroupEvent;
use althing_types::{B256, GroupId};
use anyhow::anyhow;
use parking_lot::Mutex;
use tokio::sync::broadcast;
use tracing::info;

use super::checkpoint::CheckpointWriter;
use super::clients::ClientRules;
use super::network::{GroupNetwork, NoPeers};
use super::status::unreadiness;
use super::threads::ThreadHost;
use crate::backup::Schedule;
use crate::metrics::Metrics;
use crate::os::clock::Clock;

/// A running group: its [`Replica`], to which it dereferences, and its threads, external database and backups.
///
/// Dropping it does not stop the threads; call [`Group::stop`].
pub struct Group {
    id: GroupId,
    genesis_block: B256,
    replica: Replica,
    clock: Clock,
    metrics: Metrics,
    /// A lock that is held during `stop`, so that a concurrent caller also waits until the group has stopped.
    stopping: Mutex<()>,
    settings_digest: Option<B256>,
    pub(crate) clients: ClientRules,
    /// The node's connections to its peers. A read-only node has none.
    pub(super) network: Option<NetworkHandle>,
    host: Arc<ThreadHost>,
    store: Option<Arc<Monitor>>,
    _maintenance: Option<MaintenanceThread>,
    backups: OnceLock<Schedule>,
    /// Why the genesis snapshot in the backup target could not be loaded at the last attempt.
    pub(crate) load_failure: Mutex<Option<String>>,
    checkpoint: Mutex<CheckpointWriter>,
}

impl std::fmt::Debug for Group {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Group").field("id", &self.id).finish_non_exhaustive()
    }
}

impl Deref for Group {
    type Target = Replica;

    fn deref(&self) -> &Replica {
        &self.replica
    }
}

impl Group {
    /// Connects an opened replica to the network and starts its threads. Fails if the replica or a thread cannot be
    /// started. Without a `network`, the replica never has a peer.
    pub fn start(
        mut open: OpenReplica,
        metrics: Metrics,
        key: Arc<dyn SigningKey>,
        network: Option<&NetworkHandle>,
        clock: Clock,
        checkpoint_file: std::path::PathBuf,
    ) -> std::io::Result<Arc<Self>> {
        let id = open.id();
        let settings_digest = open.spec().settings_digest;
        let clients = ClientRules::new(&open.spec().config);
        let peers: Arc<dyn Network> = match network.cloned() {
            Some(network) => {
                network.set_bandwidth(id, open.spec().config.flow.outgoing_bytes_per_second());
                network.set_public(id, open.spec().config.sync.allow_free_node);
                Arc::new(GroupNetwork { network, group: id })
            }
            None => Arc::new(NoPeers),
        };
        let store = open.spec().store.as_ref().map(|store| Arc::clone(&store.monitor));
        let maintenance = open
            .take_maintenance()
            .map(|maintenance| maintenance.spawn(format!("store-{id}")));
        let maintenance = maintenance.transpose()?;
        let host = Arc::new(ThreadHost::new(open.spec().node.chain.id, id, clock));
        let replica = open.start(key, peers, host.clone())?;
        let genesis_block = replica
            .ledger()
            .header(replica.ledger().genesis().height())
            .ok()
            .flatten();
        info!(group = %id, height = replica.ledger().head().height, "group started");
        Ok(Arc::new(Self {
            id,
            genesis_block: genesis_block.map_or(B256::ZERO, |header| header.hash),
            replica,
            clock,
            metrics,
            stopping: Mutex::default(),
            settings_digest,
            clients,
            network: network.cloned(),
            host,
            store,
            _maintenance: maintenance,
            backups: OnceLock::new(),
            load_failure: Mutex::default(),
            checkpoint: Mutex::new(CheckpointWriter::new(checkpoint_file)),
        }))
    }

    pub const fn id(&self) -> GroupId {
        self.id
    }

    /// Returns the handle to the group's backup thread, or `None` if backups are disabled.
    pub(crate) fn backups(&self) -> Option<&Schedule> {
        self.backups.get()
    }

    pub(crate) fn set_backups(&self, schedule: Schedule) {
        let _ = self.backups.set(schedule);
    }

    /// Rewrites `group.N.checkpoint` if a newer checkpoint is due.
    pub(crate) fn refresh_checkpoint(&self) {
        self.checkpoint.lock().refresh(self, false);
    }

    /// Returns the group's id and the hash of its block 0, which the node announces to peers.
    pub const fn served(&self) -> ServedGroup {
        ServedGroup {
            group: self.id,
            genesis_hash: self.genesis_block,
        }
    }

    /// Subscribes to notifications of the group's new blocks and pending transactions.
    pub fn subscribe(&self) -> broadcast::Receiver<GroupEvent> {
        self.host.subscribers.subscribe()
    }

    /// Halts the group if its external database has failed or was taken over by another process. This is needed for
    /// idle groups; others notice at their next write.
    pub(crate) fn follow_store(&self) {
        if let Some(fault) = self.store.as_ref().and_then(|store| store.fault()) {
            self.halt(HaltReason::of_storage(&fault, &fault));
        }
    }

    /// Returns whether the last probe of the external database succeeded, or true if the group has none.
    pub(crate) fn store_answers(&self) -> bool {
        self.store.as_ref().is_none_or(|store| store.silence().is_none())
    }

    /// Returns the digest of the `group.N.ini` with which the group was started, or `None` if there was no such file.
    pub const fn settings_digest(&self) -> Option<B256> {
        self.settings_digest
    }

    pub(crate) fn clock(&self) -> Clock {
        self.clock
    }

    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// Checks that the group can serve clients: it is running, in sync and connected to a quorum (spec/ledger.md 8). A
    /// sealer without a vote log must also have learned from its peers whether the group is new, or whether it may have
    /// voted before. The error gives the reason.
    pub fn serves(&self) -> anyhow::Result<()> {
        let reason = match self.halted() {
            Some(reason) => Some(format!("has halted: {reason}")),
            None => self.join_progress().or_else(|| {
                let height = self.ledger().head().height;
                let has_blocks = height > self.ledger().genesis().height();
                let why = unreadiness(&self.own(), height, has_blocks, &self.sync(), &self.consensus())?;
                Some(match self.join_failure() {
                    Some(failure) => format!("{why}; it cannot join from a snapshot: {failure}"),
                    None => why,
                })
            }),
        };
        reason.map_or(Ok(()), |reason| Err(anyhow!("group {} {reason}", self.id)))
    }

    /// Notifies subscribers that no more blocks follow, so that they release the ledger.
    pub(crate) fn notify_stopped(&self) {
        self.host.subscribers.notify([GroupEvent::Stopped]);
    }

    /// Stops and joins the threads, which blocks until the current block is done. Committed blocks are already durable; pending
    /// transactions are saved, and the last blocks are backed up if the target answers within a few seconds.
    pub fn stop(&self) {
        let _stopping = self.stopping.lock();
        self.store.iter().for_each(|store| store.stop());
        self.request_stop();
        self.host.join();
        self.complete_stop();
        self.checkpoint.lock().refresh(self, true);
        // The backup comes last, because the process may be killed while it waits for the target. A group that has
        // halted or joined is about to be reopened, which must not wait.
        let is_orderly = self.halted().is_none() && !self.has_joined();
        let last_height = is_orderly.then(|| self.ledger().head().height);
        self.backups().iter().for_each(|schedule| schedule.stop(last_height));
        self.notify_stopped();
        info!(group = %self.id, height = self.ledger().head().height, "group stopped");
    }
}
