//! Messages, their ids, and the hash chains that announcements certify (spec/links.md 2).

use alloy_primitives::keccak256;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use alloy_sol_types::SolEvent;
use althing_types::{Address, B256, Bytes, HashFn, Log};

use crate::abi::{GATEWAY, Gateway};

/// The maximum size of a message's payload in bytes.
pub const PAYLOAD_BYTES_MAX: usize = 4_096;
/// The gas that a recipient gets if the message names none.
pub const MESSAGE_GAS_DEFAULT: u64 = 500_000;
/// The most gas that a message may name. The group's limit on a transaction's work applies too, which expensive precompiled
/// contracts reach with less gas.
pub const MESSAGE_GAS_MAX: u64 = 3_000_000;

/// One direction of one generation of a link. Its hash keeps a message or an announcement from counting anywhere else.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable)]
pub struct Route {
    pub source_chain_id: u64,
    pub source_genesis: B256,
    pub destination_chain_id: u64,
    pub destination_genesis: B256,
    pub generation: u32,
}

impl Route {
    /// Returns the route's hash. Like every hash of links, it is Keccak-256 in both editions.
    pub fn hash(&self) -> B256 {
        keccak256([b"althing/link-route/v1", &alloy_rlp::encode(self)[..]].concat())
    }
}

/// A message from an account of one group to a contract of another.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Message {
    /// The message's position on its route, from 1 on.
    pub sequence: u64,
    pub sender: Address,
    pub recipient: Address,
    /// The gas that the recipient gets.
    pub gas: u64,
    pub payload: Bytes,
}

impl Message {
    /// Returns the id that the message has on the route with this hash, in both groups.
    pub fn id(&self, route: B256) -> B256 {
        keccak256([route.as_slice(), &alloy_rlp::encode(self)].concat())
    }
}

/// The first messages of a route, summarised by a hash chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Stream {
    pub count: u64,
    /// The hash of the previous hash and the last message's id, or zero without messages.
    pub hash: B256,
}

impl Stream {
    /// Returns the stream after one more message, which has this `id`.
    #[must_use]
    pub fn with(self, id: B256) -> Self {
        Self {
            count: self.count + 1,
            hash: keccak256([self.hash, id].concat()),
        }
    }
}

/// What one end tells the other: messages that it has sent, and all that it has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Announcement {
    /// The hash of the route from the announcing group.
    pub route: B256,
    pub sent: Stream,
    pub received: Stream,
}

impl Announcement {
    pub const fn event(&self) -> Gateway::Announced {
        Gateway::Announced {
            route: self.route,
            sent: self.sent.count,
            sentHash: self.sent.hash,
            received: self.received.count,
            receivedHash: self.received.hash,
        }
    }

    /// Decodes an event of a group whose edition has the hash function `hash`. Returns `None` unless its gateway has announced this.
    pub fn of_log(log: &Log, hash: HashFn) -> Option<Self> {
        let [signature, route] = *log.topics() else {
            return None;
        };
        // The contracts of an SM group may use either function.
        let signatures = [
            Gateway::Announced::SIGNATURE_HASH,
            hash(Gateway::Announced::SIGNATURE.as_bytes()),
        ];
        if log.address != GATEWAY || !signatures.contains(&signature) {
            return None;
        }
        let (sent, sent_hash, received, received_hash) = Gateway::Announced::abi_decode_data(&log.data.data).ok()?;
        Some(Self {
            route,
            sent: Stream {
                count: sent,
                hash: sent_hash,
            },
            received: Stream {
                count: received,
                hash: received_hash,
            },
        })
    }
}
