//! Sends a group's messages to its members, by lane and module. Never blocks: full queues drop (spec/ledger.md 6).

use std::collections::BTreeSet;

use althing_network::{Lane, Listener, NetworkHandle};
use althing_types::{Bytes, GroupId, NodeId, SealerSet};

use super::Audience;
use crate::metrics::Metrics;

/// The modules of a group on the network.
pub(crate) mod module {
    /// Proposals and votes.
    pub(crate) const CONSENSUS: u16 = 8;
    /// Statuses and blocks.
    pub(crate) const SYNC: u16 = 9;
    pub(crate) const TRANSACTIONS: u16 = 10;
    /// The search for the height at which two ledgers differ.
    pub(crate) const FORKS: u16 = 11;
    /// The requests of a node that joins from a snapshot, and their answers.
    pub(crate) const SNAPSHOT_ASKS: u16 = 12;
    pub(crate) const SNAPSHOT_PAGES: u16 = 13;
}

/// One group's handle to the network.
#[derive(Clone, Debug)]
pub(crate) struct Outlet {
    network: NetworkHandle,
    group: GroupId,
    audience: Audience,
}

impl Outlet {
    pub(crate) const fn new(network: NetworkHandle, group: GroupId, audience: Audience) -> Self {
        Self {
            network,
            group,
            audience,
        }
    }

    /// The peers that may receive this group's messages.
    pub(crate) const fn audience(&self) -> &Audience {
        &self.audience
    }

    pub(crate) fn consensus_to_all(&self, message: Bytes) {
        self.to_members(Lane::Consensus, module::CONSENSUS, message);
    }

    pub(crate) fn consensus_to(&self, peer: &NodeId, message: Bytes) {
        self.to_member(peer, Lane::Consensus, module::CONSENSUS, message);
    }

    /// Wraps a module's wake-up callback so that only members trigger it.
    pub(crate) fn members_only<F>(&self, metrics: &Metrics, wake: F) -> MembersOnly<F> {
        MembersOnly {
            audience: self.audience.clone(),
            metrics: metrics.clone(),
            wake,
        }
    }

    /// The connected peers that announce this group, members or not.
    pub(crate) fn peers(&self) -> Vec<NodeId> {
        self.network.peers_of(self.group)
    }

    /// By the key of the agency, because an agency writes its name itself.
    pub(crate) fn is_of_own_agency(&self, peer: &NodeId) -> bool {
        let key = self.network.identity_of(peer).and_then(|it| it.agency_key);
        key.is_some() && key == self.network.identity().agency_key
    }

    /// A running count of the bytes of blocks and transactions from a peer, for all groups.
    pub(crate) fn received_bytes(&self, peer: &NodeId) -> u64 {
        self.network.received_bytes(peer, Lane::Bulk)
    }

    /// The bytes of blocks and transactions, of any group, that still wait for the line to this peer.
    pub(crate) fn queued_bytes(&self, peer: &NodeId) -> usize {
        self.network.queued_bytes(peer, Lane::Bulk)
    }

    /// The milliseconds for which no blocks may be sent, because of `outgoing_bandwidth_limit`.
    pub(crate) fn bandwidth_debt_ms(&self) -> u64 {
        let micros = self.network.bandwidth_debt(self.group).as_micros();
        u64::try_from(micros.div_ceil(1_000)).unwrap_or(u64::MAX)
    }

    /// Reserves connection slots for the current members, of which `sealers` have precedence.
    pub(crate) fn reserve_connections(&self, sealers: &SealerSet) {
        self.network.set_members(self.group, &self.audience.members(), sealers);
    }

    /// Releases the reserved slots.
    pub(crate) fn release_connections(&self) {
        self.network
            .set_members(self.group, &BTreeSet::new(), &SealerSet::new(Vec::new()));
    }

    /// Not on the bulk lane: a status that waits behind blocks makes its sender look down, and its clock slow.
    pub(crate) fn status_to_all(&self, message: Bytes) {
        let is_recipient = |peer: &NodeId| self.audience.receives_status(peer);
        let _ = self
            .network
            .broadcast(self.group, Lane::Consensus, module::SYNC, &message.0, is_recipient);
    }

    /// On the lane of [`Self::status_to_all`], so that an older status never overtakes a newer one.
    pub(crate) fn status_to(&self, peer: &NodeId, message: Bytes) {
        self.to(peer, Lane::Consensus, module::SYNC, message);
    }

    pub(crate) fn sync_to(&self, peer: &NodeId, message: Bytes) {
        self.to(peer, Lane::Bulk, module::SYNC, message);
    }

    pub(crate) fn transactions_to_all(&self, message: Bytes) {
        self.to_members(Lane::Bulk, module::TRANSACTIONS, message);
    }

    pub(crate) fn transactions_to(&self, peer: &NodeId, message: Bytes) {
        self.to_member(peer, Lane::Bulk, module::TRANSACTIONS, message);
    }

    pub(crate) fn fork_to(&self, peer: &NodeId, message: Bytes) {
        self.to_member(peer, Lane::Bulk, module::FORKS, message);
    }

    /// To any peer: a node that joins does not know the members yet.
    pub(crate) fn snapshot_ask(&self, peer: &NodeId, message: Bytes) {
        self.to(peer, Lane::Bulk, module::SNAPSHOT_ASKS, message);
    }

    pub(crate) fn snapshot_page(&self, peer: &NodeId, message: Bytes) {
        self.to_member(peer, Lane::Bulk, module::SNAPSHOT_PAGES, message);
    }

    /// A peer's nodeID, with the names in its certificate while it is connected.
    pub(crate) fn describe(&self, peer: &NodeId) -> String {
        match self.network.identity_of(peer) {
            Some(identity) => format!("node {} ({:?} of {:?})", peer.short(), identity.name, identity.agency),
            None => format!("node {}", peer.short()),
        }
    }

    /// Disconnects a peer for a message that no honest node sends.
    pub(crate) fn punish(&self, peer: &NodeId) {
        self.network.punish(peer);
    }

    fn to_members(&self, lane: Lane, module: u16, message: Bytes) {
        let is_recipient = |peer: &NodeId| self.audience.receives(peer);
        let _ = self
            .network
            .broadcast(self.group, lane, module, &message.0, is_recipient);
    }

    /// The consensus sends its proposal again to every peer that connects, and any node of the consortium can connect.
    fn to_member(&self, peer: &NodeId, lane: Lane, module: u16, message: Bytes) {
        if self.audience.receives(peer) {
            self.to(peer, lane, module, message);
        }
    }

    fn to(&self, peer: &NodeId, lane: Lane, module: u16, message: Bytes) {
        let _ = self.network.send(peer, lane, self.group, module, message.0);
    }
}

/// A listener that accepts messages from members only.
pub(crate) struct MembersOnly<F> {
    pub(crate) audience: Audience,
    pub(crate) metrics: Metrics,
    pub(crate) wake: F,
}

impl<F: Fn() + Send + Sync + 'static> Listener for MembersOnly<F> {
    fn accepts(&self, peer: &NodeId) -> bool {
        let is_member = self.audience.receives(peer);
        if !is_member {
            self.metrics.message_refused("no_member");
        }
        is_member
    }

    fn wake(&self) {
        (self.wake)();
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn rules_and_network_agree_on_the_longest_message() {
        let carried = althing_network::Limits::default().payload_bytes;
        assert_eq!(althing_replication::MESSAGE_LIMIT_BYTES, carried);
    }
}
