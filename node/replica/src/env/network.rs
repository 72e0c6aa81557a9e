//! A replica's access to its peers.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use althing_replication::retention::PeerAgency;
use althing_types::{Bytes, Lane, NodeId, SealerSet};

/// The part of a replica that a message is for. The numbers are those in the frames of the peer protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u16)]
pub enum Module {
    /// Consensus messages, such as proposals and votes.
    Consensus = 8,
    /// Block sync: announcements of a node's status, requests for blocks, and the blocks themselves.
    Sync = 9,
    /// Gossip of pending transactions.
    Transactions = 10,
    /// Fork detection: the search for the height at which two ledgers differ.
    Forks = 11,
    /// The requests of a node that joins from a snapshot.
    SnapshotRequests = 12,
    /// The responses to the requests of a node that joins from a snapshot.
    SnapshotPages = 13,
}

impl Module {
    /// Returns whether the module also reads the messages of peers that the ledger does not list. A node that is far
    /// behind, or on a false branch, does not know the current members, and must still be able to hear them.
    pub const fn is_open_to_non_members(self) -> bool {
        matches!(self, Self::Sync | Self::Forks | Self::SnapshotPages)
    }
}

/// The authenticated connections of one group. No method blocks, and any message may be lost.
pub trait Network: Debug + Send + Sync {
    /// Starts to queue the messages for one component, such as block sync, until the returned inbox is dropped.
    fn listen(&self, module: Module, listener: Box<dyn Listener>) -> Box<dyn Inbox>;

    /// Sends a message to a peer, or drops it if the peer is not connected.
    fn send(&self, peer: &NodeId, lane: Lane, module: Module, message: Bytes);

    /// Sends a message to those of [`Network::peers`] that `is_recipient` selects.
    fn broadcast(&self, lane: Lane, module: Module, message: Bytes, is_recipient: &dyn Fn(&NodeId) -> bool);

    /// Disconnects a peer for a message that no honest node sends.
    fn punish(&self, peer: &NodeId);

    /// Announces the group to its members, and gives them, and above all its sealers, priority over other peers when the
    /// connection limit is reached. It replaces the sets of the previous call.
    fn reserve_connections(&self, members: &BTreeSet<NodeId>, sealers: &SealerSet);

    /// Returns the connected peers that announce this group to this node, whether or not they are members. A peer does so
    /// if its ledger lists this node, or in reply to this node's announcement.
    fn peers(&self) -> Vec<NodeId>;

    /// Returns the agency with whose key the peer's certificate was issued, or `None` if the peer is not connected.
    fn agency_of(&self, peer: &NodeId) -> Option<PeerAgency>;

    /// Names a peer for a log message.
    fn describe(&self, peer: &NodeId) -> String;

    /// Returns the total number of bytes received from a peer on the low-priority connection for bulk data, for all
    /// groups.
    fn received_bytes(&self, peer: &NodeId) -> u64;

    /// Returns the number of bytes that wait to be sent to a peer on the low-priority connection for bulk data, for all
    /// groups.
    fn queued_bytes(&self, peer: &NodeId) -> usize;

    /// Returns how long the node must wait before it sends more blocks, to stay within `outgoing_bandwidth_limit`.
    fn bandwidth_debt(&self) -> Duration;
}

/// The callbacks with which the network fills an [`Inbox`].
pub trait Listener: Send + Sync {
    /// Returns whether a message from this peer should be queued.
    fn accepts(&self, peer: &NodeId) -> bool;

    /// Called when a message arrives in an empty inbox.
    fn wake(&self);
}

/// The queue of incoming peer messages for one module of a replica.
pub trait Inbox: Send + Sync {
    /// Returns whether the inbox is empty.
    fn is_empty(&self) -> bool;

    /// Passes the next message and its sender to `handle`, or returns `false` if the inbox is empty. The time that
    /// `handle` takes is charged to the sender, so that peers share the processing time fairly.
    fn serve(&self, handle: &mut dyn FnMut(&NodeId, &Bytes)) -> bool;

    /// Charges a sender for work on its messages that was done after [`Inbox::serve`] had returned.
    fn charge(&self, peer: &NodeId, cost: Duration);
}
