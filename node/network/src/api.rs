//! The types that callers exchange with the network: lanes, received frames, outcomes, peers, events.

use std::net::SocketAddr;

pub use althing_types::Lane;
use althing_types::{B256, GroupId, NodeId};
use bytes::Bytes;

use crate::lists::Serial;

/// The longest software version sent to or accepted from a peer, bytes.
pub const MAX_SOFTWARE_BYTES: usize = 64;

/// The most groups a node may announce.
pub const MAX_GROUPS: usize = 1_024;

/// A peer's identity, taken from its verified certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerIdentity {
    /// The key.
    pub node_id: NodeId,
    /// The common name of the certificate right under the chain certificate; of the chain certificate if there is none.
    pub agency: String,
    /// The common name of the node's own certificate; not unique, and chosen freely by the agency.
    pub name: String,
    /// The serial of the node's certificate.
    pub serial: Serial,
    /// The last second (since 1970) of the certificate's validity.
    pub not_after: u64,
    /// SHA-256 of the certificate that issued it (DER), as it was shown; none when a chain certificate did.
    pub issuer: Option<[u8; 32]>,
    /// SHA-256 of the key that the chain certificate vouches for. Quotas are keyed by it, since an agency can vary its certificates without the registrar.
    pub agency_key: Option<[u8; 32]>,
}

/// A group a node serves: its number and the hash of its genesis block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ServedGroup {
    /// The group's number.
    pub group: GroupId,
    /// The hash of its block 0: two ledgers under one number are not one group.
    pub genesis_hash: B256,
}

/// A frame that arrived for a registered module of a group.
#[derive(Debug)]
pub struct Inbound {
    /// The authenticated sender.
    pub peer: NodeId,
    /// On which lane.
    pub lane: Lane,
    /// Counts the frames its sender meant for us on this lane; a gap is what the sender's full queue dropped.
    pub sequence: u32,
    pub payload: Bytes,
}

/// The result of passing a frame to [`NetworkHandle::send`](crate::NetworkHandle::send).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum SendOutcome {
    /// It waits to be written.
    Queued,
    /// It waits to be written; older frames of the full consensus queue were dropped for it.
    QueuedDroppingOldest,
    /// The bulk queue is full: it was dropped.
    Full,
    /// There is no live connection of this lane to that peer.
    NotConnected,
    /// It is longer than the module's limit: it was not sent.
    TooLong,
    /// It is a message of applications, and the node is above its `outgoing_bandwidth_limit`: it was not sent.
    OverBandwidth,
}

impl SendOutcome {
    /// Whether the frame is on its way.
    pub const fn is_queued(self) -> bool {
        matches!(self, Self::Queued | Self::QueuedDroppingOldest)
    }
}

/// A connected peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerInfo {
    pub node_id: NodeId,
    /// Its agency's name.
    pub agency: String,
    /// Its certificate's name.
    pub name: String,
    /// The last second (since 1970) of its certificate's validity.
    pub not_after: u64,
    /// SHA-256 of the certificate that issued its certificate (DER), as it was shown last; none when a chain certificate did.
    pub issuer: Option<[u8; 32]>,
    /// The far end of its oldest live connection; the port is ephemeral when the peer dialled.
    pub address: SocketAddr,
    /// Which lanes are up.
    pub lanes: Vec<Lane>,
    /// The groups that it announced.
    pub groups: Vec<ServedGroup>,
    /// The software version it gave.
    pub software: String,
    /// The peer protocol of its connections. A message of a later one must not be sent to it.
    pub protocol: u16,
    /// SHA-256 of its set of chain certificates: a difference is expected only while a chain certificate rolls over.
    pub trust_hash: [u8; 32],
    /// Milliseconds since 1970 when its first live connection came up.
    pub since_unix_ms: u64,
}

/// A change in a peer's state. A lagging receiver resynchronises with [`NetworkHandle::peers`](crate::NetworkHandle::peers).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NetworkEvent {
    /// Both lanes are up. Frames sent before this event may be lost; the peer's frames may arrive before it.
    PeerUp {
        node_id: NodeId,
        /// The groups that it announced.
        groups: Vec<ServedGroup>,
    },
    /// A lane of a peer that was up is gone or was replaced (then an up follows at once).
    PeerDown { node_id: NodeId },
    /// A peer that is up serves other groups than before.
    GroupsChanged {
        node_id: NodeId,
        /// The complete new list.
        groups: Vec<ServedGroup>,
    },
}

/// How many peers a broadcast went to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BroadcastOutcome {
    /// Peers it waits to be written to.
    pub queued: usize,
    /// Peers whose full queue or missing lane lost it.
    pub dropped: usize,
}
