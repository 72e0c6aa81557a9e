//! Sends a group's messages to its members, and filters incoming messages by sender.
//!
//! Each message has a *lane*, which sets its priority on the connection, and a *module*, which selects the task that
//! receives it. Sending never blocks: messages are dropped when a queue is full (spec/ledger.md 6).

use std::collections::BTreeSet;
use std::sync::Arc;

use althing_types::{Bytes, Lane, NodeId, SealerSet};

use crate::env::{Host, Inbox, Listener, Metrics, Module, Network};
use crate::members::Members;
use crate::task::TaskKind;

/// One group's handle to the network.
#[derive(Debug)]
pub(crate) struct GroupSender {
    network: Arc<dyn Network>,
    members: Members,
    host: Arc<dyn Host>,
    metrics: Arc<dyn Metrics>,
}

impl GroupSender {
    pub(crate) const fn new(
        network: Arc<dyn Network>,
        members: Members,
        host: Arc<dyn Host>,
        metrics: Arc<dyn Metrics>,
    ) -> Self {
        Self {
            network,
            members,
            host,
            metrics,
        }
    }

    pub(crate) fn network(&self) -> &dyn Network {
        &*self.network
    }

    /// Returns the set of peers that may receive this group's messages.
    pub(crate) const fn members(&self) -> &Members {
        &self.members
    }

    pub(crate) fn consensus_to_all(&self, message: Bytes) {
        self.to_members(Lane::Consensus, Module::Consensus, message);
    }

    pub(crate) fn consensus_to(&self, peer: &NodeId, message: Bytes) {
        self.to_member(peer, Lane::Consensus, Module::Consensus, message);
    }

    /// Starts to queue the peers' messages for `module`, and returns the queue. The task that reads it is woken when a
    /// message arrives.
    pub(crate) fn listen(&self, module: Module) -> Box<dyn Inbox> {
        let listener = ModuleListener {
            module,
            members: self.members.clone(),
            host: Arc::clone(&self.host),
            metrics: Arc::clone(&self.metrics),
        };
        self.network.listen(module, Box::new(listener))
    }

    /// Returns how many milliseconds the node must wait before it sends more blocks, to stay within
    /// `outgoing_bandwidth_limit`.
    pub(crate) fn bandwidth_debt_ms(&self) -> u64 {
        let micros = self.network.bandwidth_debt().as_micros();
        u64::try_from(micros.div_ceil(1_000)).unwrap_or(u64::MAX)
    }

    /// Announces the group to the current members and reserves connection slots for them. Among the members,
    /// `sealers` have precedence.
    pub(crate) fn reserve_connections(&self, sealers: &SealerSet) {
        self.network.reserve_connections(&self.members.ids(), sealers);
    }

    /// Releases the connection slots that were reserved for this group's members.
    pub(crate) fn release_connections(&self) {
        self.network
            .reserve_connections(&BTreeSet::new(), &SealerSet::new(Vec::new()));
    }

    /// Broadcasts this node's sync status. It uses the high-priority consensus connection, because a status that waited
    /// behind blocks would make this node appear to be down and its clock to be slow.
    pub(crate) fn status_to_all(&self, message: Bytes) {
        let is_recipient = |peer: &NodeId| self.members.receives_status(peer);
        self.network
            .broadcast(Lane::Consensus, Module::Sync, message, &is_recipient);
    }

    /// Sends this node's sync status to one peer. It uses the same connection as [`Self::status_to_all`], so that an
    /// older status never overtakes a newer one.
    pub(crate) fn status_to(&self, peer: &NodeId, message: Bytes) {
        self.to(peer, Lane::Consensus, Module::Sync, message);
    }

    pub(crate) fn sync_to(&self, peer: &NodeId, message: Bytes) {
        self.to(peer, Lane::Bulk, Module::Sync, message);
    }

    pub(crate) fn transactions_to_all(&self, message: Bytes) {
        self.to_members(Lane::Bulk, Module::Transactions, message);
    }

    pub(crate) fn transactions_to(&self, peer: &NodeId, message: Bytes) {
        self.to_member(peer, Lane::Bulk, Module::Transactions, message);
    }

    /// Sends a fork detection message to a peer, even if it is not a member. The caller decides what a non-member may
    /// learn.
    pub(crate) fn fork_to(&self, peer: &NodeId, message: Bytes) {
        self.to(peer, Lane::Bulk, Module::Forks, message);
    }

    /// Sends a snapshot request to a peer without checking its membership, because a joining node does not know the
    /// members yet.
    pub(crate) fn snapshot_ask(&self, peer: &NodeId, message: Bytes) {
        self.to(peer, Lane::Bulk, Module::SnapshotRequests, message);
    }

    pub(crate) fn snapshot_page(&self, peer: &NodeId, message: Bytes) {
        self.to_member(peer, Lane::Bulk, Module::SnapshotPages, message);
    }

    fn to_members(&self, lane: Lane, module: Module, message: Bytes) {
        let is_recipient = |peer: &NodeId| self.members.receives(peer);
        self.network.broadcast(lane, module, message, &is_recipient);
    }

    /// Sends a message to a peer only if it is a member. The check is needed because the consensus resends its proposal
    /// to every peer that connects, and any node of the consortium can connect.
    fn to_member(&self, peer: &NodeId, lane: Lane, module: Module, message: Bytes) {
        if self.members.receives(peer) {
            self.to(peer, lane, module, message);
        }
    }

    fn to(&self, peer: &NodeId, lane: Lane, module: Module, message: Bytes) {
        self.network.send(peer, lane, module, message);
    }
}

/// The network callbacks for one inbox. They decide whose messages are queued, and wake the task that reads them.
struct ModuleListener {
    module: Module,
    members: Members,
    host: Arc<dyn Host>,
    metrics: Arc<dyn Metrics>,
}

impl Listener for ModuleListener {
    fn accepts(&self, peer: &NodeId) -> bool {
        let is_accepted = self.module.is_open_to_non_members() || self.members.receives(peer);
        if !is_accepted {
            self.metrics.message_refused("no_member");
        }
        is_accepted
    }

    fn wake(&self) {
        self.host.wake(match self.module {
            Module::Consensus => TaskKind::Consensus,
            Module::Sync => TaskKind::Sync,
            Module::Transactions => TaskKind::Gossip,
            // The sync task reads these messages at its next tick.
            Module::Forks => return,
            Module::SnapshotRequests => TaskKind::SnapshotService,
            Module::SnapshotPages => TaskKind::Join,
        });
    }
}
