//! Connects a replica to the node's peer network.

use std::collections::BTreeSet;
use std::time::Duration;

use althing_network::NetworkHandle;
use althing_replica::env::{Inbox, Listener, Module, Network};
use althing_replication::retention::PeerAgency;
use althing_types::{Bytes, GroupId, Lane, NodeId, SealerSet};

/// Implements the replica's `Network` trait for one group, on top of the node's shared peer connections.
#[derive(Debug)]
pub(super) struct GroupNetwork {
    pub(super) network: NetworkHandle,
    pub(super) group: GroupId,
}

impl Network for GroupNetwork {
    fn listen(&self, module: Module, listener: Box<dyn Listener>) -> Box<dyn Inbox> {
        let listener = GroupListener {
            network: self.network.clone(),
            group: self.group,
            module,
            replica: listener,
        };
        let inbox = self.network.register(self.group, module as u16, listener);
        Box::new(GroupInbox(inbox))
    }

    fn send(&self, peer: &NodeId, lane: Lane, module: Module, message: Bytes) {
        let _ = self.network.send(peer, lane, self.group, module as u16, message.0);
    }

    fn broadcast(&self, lane: Lane, module: Module, message: Bytes, is_recipient: &dyn Fn(&NodeId) -> bool) {
        let _ = self
            .network
            .broadcast(self.group, lane, module as u16, &message.0, is_recipient);
    }

    fn punish(&self, peer: &NodeId) {
        self.network.punish(peer);
    }

    fn reserve_connections(&self, members: &BTreeSet<NodeId>, sealers: &SealerSet) {
        self.network.set_members(self.group, members, sealers);
    }

    fn peers(&self) -> Vec<NodeId> {
        self.network.peers_of(self.group)
    }

    fn agency_of(&self, peer: &NodeId) -> Option<PeerAgency> {
        // Compare keys rather than names, because an agency can put any name into the certificates that it issues.
        let key = self.network.identity_of(peer)?.agency_key;
        Some(if key == self.network.identity().agency_key {
            PeerAgency::Own
        } else {
            let account = self.network.account_of(&key);
            account.map_or(PeerAgency::Unknown, PeerAgency::Other)
        })
    }

    fn describe(&self, peer: &NodeId) -> String {
        match self.network.identity_of(peer) {
            Some(identity) => format!("node {} ({:?} of {:?})", peer.short(), identity.name, identity.agency),
            None => format!("node {}", peer.short()),
        }
    }

    fn received_bytes(&self, peer: &NodeId) -> u64 {
        self.network.received_bytes(peer, Lane::Bulk)
    }

    fn queued_bytes(&self, peer: &NodeId) -> usize {
        self.network.queued_bytes(peer, Lane::Bulk)
    }

    fn bandwidth_debt(&self) -> Duration {
        self.network.bandwidth_debt(self.group)
    }
}

/// Decides whose frames are queued for one module of a replica, and wakes the task that reads them.
struct GroupListener {
    network: NetworkHandle,
    group: GroupId,
    module: Module,
    replica: Box<dyn Listener>,
}

impl althing_network::Listener for GroupListener {
    fn accepts(&self, peer: &NodeId) -> bool {
        // The replica answers some messages of non-members. An outsider could find this node's groups by trying every
        // number, so it must first have shown that it knows the group.
        self.replica.accepts(peer)
            && (!self.module.is_open_to_non_members() || self.network.is_announced_to(self.group, peer))
    }

    fn wake(&self) {
        self.replica.wake();
    }
}

struct GroupInbox(althing_network::Inbox);

impl Inbox for GroupInbox {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn serve(&self, handle: &mut dyn FnMut(&NodeId, &Bytes)) -> bool {
        self.0.serve(|inbound| handle(&inbound.peer, &inbound.payload.into()))
    }

    fn charge(&self, peer: &NodeId, cost: Duration) {
        self.0.charge(peer, cost);
    }
}

/// The network of a read-only node, and its inboxes: nothing is sent, and nothing arrives.
#[derive(Debug)]
pub(super) struct NoPeers;

impl Network for NoPeers {
    fn listen(&self, _: Module, _: Box<dyn Listener>) -> Box<dyn Inbox> {
        Box::new(Self)
    }

    fn send(&self, _: &NodeId, _: Lane, _: Module, _: Bytes) {}

    fn broadcast(&self, _: Lane, _: Module, _: Bytes, _: &dyn Fn(&NodeId) -> bool) {}

    fn punish(&self, _: &NodeId) {}

    fn reserve_connections(&self, _: &BTreeSet<NodeId>, _: &SealerSet) {}

    fn peers(&self) -> Vec<NodeId> {
        Vec::new()
    }

    fn agency_of(&self, _: &NodeId) -> Option<PeerAgency> {
        None
    }

    fn describe(&self, peer: &NodeId) -> String {
        format!("node {}", peer.short())
    }

    fn received_bytes(&self, _: &NodeId) -> u64 {
        0
    }

    fn queued_bytes(&self, _: &NodeId) -> usize {
        0
    }

    fn bandwidth_debt(&self) -> Duration {
        Duration::ZERO
    }
}

impl Inbox for NoPeers {
    fn is_empty(&self) -> bool {
        true
    }

    fn serve(&self, _: &mut dyn FnMut(&NodeId, &Bytes)) -> bool {
        false
    }

    fn charge(&self, _: &NodeId, _: Duration) {}
}

#[cfg(test)]
mod tests {
    #[test]
    fn rules_and_network_agree_on_the_longest_message() {
        let carried = althing_network::Limits::default().payload_bytes;
        assert_eq!(althing_replication::MESSAGE_LIMIT_BYTES, carried);
    }
}
