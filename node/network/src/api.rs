//! The types that callers exchange with the network: lanes, received frames, outcomes, peers, events.

use std::net::SocketAddr;

pub use althing_types::Lane;
use althing_types::{AgencyKeyHash, B256, GroupId, NodeId};
use bytes::Bytes;

use crate::lists::Serial;

/// The maximum length, in bytes, of the software version string that nodes exchange.
pub const MAX_SOFTWARE_BYTES: usize = 64;

/// The maximum number of groups that a node may announce to its peers.
pub const MAX_GROUPS: usize = 1_024;

/// A peer's identity, taken from its verified certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerIdentity {
    /// The peer's nodeID, which is the public key in its certificate.
    pub node_id: NodeId,
    /// The name of the peer's agency: the common name of the intermediate certificate directly below the root, or of
    /// the root if there is no intermediate. It is only for display.
    pub agency: String,
    /// The common name of the node's own certificate; not unique, and chosen freely by the agency.
    pub name: String,
    /// The serial of the node's certificate.
    pub serial: Serial,
    /// The expiry time of the peer's certificate, in seconds since the Unix epoch.
    pub not_after: u64,
    /// The SHA-256 hash of the issuer's DER certificate as the peer presented it, or `None` if a root certificate is
    /// the issuer.
    pub issuer: Option<[u8; 32]>,
    /// The key of the peer's agency: that of the intermediate certificate directly below the root, or of the root if
    /// there is no intermediate.
    ///
    /// Quotas are keyed by this value, because an agency can vary its certificates but needs the root's signature for a
    /// new key.
    pub agency_key: AgencyKeyHash,
}

/// A group that a node runs, identified by its number and its genesis hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ServedGroup {
    /// The group's number.
    pub group: GroupId,
    /// The hash of the group's genesis. It distinguishes unrelated ledgers that use the same group number.
    pub genesis_hash: B256,
}

/// A message received from a peer for one module (a component such as consensus or block sync) of a group.
#[derive(Debug)]
pub struct Inbound {
    /// The authenticated sender.
    pub peer: NodeId,
    /// The connection on which the frame arrived. Each peer has two: one for consensus messages and one for bulk data.
    pub lane: Lane,
    /// The frame's sequence number on its connection. A gap means that the sender dropped frames because its queue was
    /// full.
    pub sequence: u32,
    pub payload: Bytes,
}

/// The result of passing a frame to [`NetworkHandle::send`](crate::NetworkHandle::send).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum SendOutcome {
    /// The frame was queued for sending.
    Queued,
    /// The frame was queued, and older frames were dropped from the full consensus queue to make room.
    QueuedDroppingOldest,
    /// The frame was dropped because the send queue has no room for it.
    Full,
    /// The frame was dropped because there is no connection to the peer for the requested kind of traffic (consensus or
    /// bulk data).
    NotConnected,
    /// The frame was dropped because its payload exceeds the size limit of the component (module) that it is addressed
    /// to.
    TooLong,
    /// The application (AMOP) message was dropped because the node is over its `outgoing_bandwidth_limit`.
    OverBandwidth,
}

impl SendOutcome {
    /// Returns whether the frame was queued for sending.
    pub const fn is_queued(self) -> bool {
        matches!(self, Self::Queued | Self::QueuedDroppingOldest)
    }
}

/// Information about a connected peer, for status reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerInfo {
    pub node_id: NodeId,
    /// The name of the agency that issued the peer's certificate.
    pub agency: String,
    /// The common name in the peer's certificate.
    pub name: String,
    /// The expiry time of the peer's certificate, in seconds since the Unix epoch.
    pub not_after: u64,
    /// The SHA-256 hash of the issuer's DER certificate as the peer last presented it, or `None` if a root certificate
    /// is the issuer.
    pub issuer: Option<[u8; 32]>,
    /// The remote address of the oldest open connection to the peer. The port is ephemeral if the peer dialled.
    pub address: SocketAddr,
    /// The connections that are open to the peer: the one for consensus messages, the one for bulk data, or both.
    pub lanes: Vec<Lane>,
    /// The groups that the peer has announced to this node. It may run others that this node is not to know of.
    pub groups: Vec<ServedGroup>,
    /// The software version that the peer reported in its handshake.
    pub software: String,
    /// The version of the peer protocol that was negotiated with this peer. Messages from later versions must not be
    /// sent to it.
    pub protocol: u16,
    /// The SHA-256 hash of the root certificates that the peer trusts. It should differ from this node's only while a
    /// root is being rotated.
    pub trust_hash: [u8; 32],
    /// The time since which the peer has been connected, in milliseconds since the Unix epoch.
    pub since_unix_ms: u64,
}

/// A change in a peer's state. A lagging receiver resynchronises with [`NetworkHandle::peers`](crate::NetworkHandle::peers).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NetworkEvent {
    /// Both connections to the peer (consensus and bulk) are established. Frames sent before this event may be lost,
    /// and the peer's frames may arrive before it.
    PeerUp {
        node_id: NodeId,
        /// The groups that the peer has announced so far. More can follow in `GroupsChanged`.
        groups: Vec<ServedGroup>,
    },
    /// One of the two connections to a fully connected peer was lost or replaced. After a replacement, `PeerUp` follows
    /// at once.
    PeerDown { node_id: NodeId },
    /// A connected peer has announced a different list of groups.
    GroupsChanged {
        node_id: NodeId,
        /// The complete list of groups that the peer now announces to this node.
        groups: Vec<ServedGroup>,
    },
}

/// The numbers of peers for which a broadcast frame was queued or dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BroadcastOutcome {
    /// The number of peers for which the frame was queued.
    pub queued: usize,
    /// The number of peers for which the frame was dropped, because of a full queue, a missing connection or an
    /// oversized payload.
    pub dropped: usize,
}
