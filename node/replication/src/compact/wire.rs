//! The wire format of compact blocks: one kind byte, followed by RLP. These messages use the same network module as the
//! consensus, whose own kind bytes are lower.

use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_consensus::{BlockRole, FUTURE_HEIGHTS};
use althing_types::codec::{BLOCK_TRANSACTIONS_MAX, bounded};
use althing_types::{B256, Bytes, DecodeError, HashFn};

const COMPACT: u8 = 0x11;
const REQUEST: u8 = 0x12;
const ANSWER: u8 = 0x13;
pub(super) const WHAT: &str = "a compact message";
pub(super) const ID_BYTES: usize = 8;

/// The first eight bytes of a transaction's hash, which stand for the transaction in a compact-block message.
pub type ShortId = [u8; ID_BYTES];

/// A consensus message in which the trailing transactions of the block are replaced with short ids.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Compact {
    pub(super) is_handover: bool,
    pub(super) height: u64,
    /// The block's hash.
    pub block: B256,
    /// The [`digest`] of the omitted transactions, with which the receiver verifies that it found the right ones.
    pub(super) digest: B256,
    /// The total encoded size of the omitted transactions.
    pub bytes: usize,
    pub(super) before: Bytes,
    pub(super) ids: Bytes,
    pub(super) after: Bytes,
}

/// A request for those transactions of a compact-block message that the receiver lacks.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Request {
    pub(super) digest: B256,
    /// A bitmap of the requested transactions: one bit for each short id in the compact message, the lowest bit of a
    /// byte first.
    pub(super) wanted: Bytes,
}

/// The transactions that the receiver of a compact-block message requested, with a copy of its request.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Answer {
    pub(super) request: Request,
    /// The requested transactions as concatenated RLP strings. A list would have to be allocated before the receiver
    /// knows that it asked for this answer.
    pub transactions: Bytes,
}

/// A message of the compact block protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    Compact(Compact),
    Request(Request),
    Answer(Answer),
}

impl Message {
    pub(super) fn encode(&self) -> Bytes {
        let (kind, body): (u8, &dyn Encodable) = match self {
            Self::Compact(compact) => (COMPACT, compact),
            Self::Request(request) => (REQUEST, request),
            Self::Answer(answer) => (ANSWER, answer),
        };
        let mut out = vec![kind];
        body.encode(&mut out);
        out.into()
    }

    /// Decodes a message of the compact block protocol. Returns `None` if the kind byte belongs to another protocol,
    /// and fails if the message is malformed or too large.
    pub fn decode(payload: &[u8]) -> Result<Option<Self>, DecodeError> {
        let message = match payload.split_first() {
            Some((&COMPACT, body)) => Self::Compact(exact(body)?),
            Some((&REQUEST, body)) => Self::Request(exact(body)?),
            Some((&ANSWER, body)) => Self::Answer(exact(body)?),
            _ => return Ok(None),
        };
        let most = BLOCK_TRANSACTIONS_MAX as usize;
        match &message {
            Self::Compact(compact) if !compact.ids.len().is_multiple_of(ID_BYTES) => {
                Err(DecodeError::malformed(WHAT, "its last id is cut short"))
            }
            Self::Compact(compact) => bounded("a list of short ids", &compact.ids, most * ID_BYTES),
            Self::Request(request) | Self::Answer(Answer { request, .. }) => {
                bounded("a list of wanted transactions", &request.wanted, most.div_ceil(8))
            }
        }?;
        Ok(Some(message))
    }
}

fn exact<T: Decodable>(body: &[u8]) -> Result<T, DecodeError> {
    alloy_rlp::decode_exact(body).map_err(|error| DecodeError::malformed(WHAT, error))
}

impl Compact {
    /// Returns whether the block is a proposal, or an earlier round's block that is handed to the next leader.
    pub const fn role(&self) -> BlockRole {
        if self.is_handover {
            BlockRole::Handover
        } else {
            BlockRole::Proposal
        }
    }

    /// Returns whether a node that is deciding `height` should rebuild this message. It must not request the
    /// transactions of a decided block, which have left the pool, nor those of a message too far ahead for the
    /// consensus to keep.
    pub fn is_of_use_at(&self, height: u64) -> bool {
        (height..=height + FUTURE_HEIGHTS).contains(&self.height)
    }

    pub(super) fn ids(&self) -> &[ShortId] {
        self.ids.as_chunks().0
    }
}

impl Request {
    /// Creates a request for the compact message with this digest. `wanted` has one flag for each short id, set if that
    /// transaction is missing.
    pub(super) fn new(digest: B256, wanted: &[bool]) -> Self {
        let byte = |bits: &[bool]| bits.iter().rev().fold(0_u8, |byte, bit| (byte << 1) | u8::from(*bit));
        let wanted = wanted.chunks(8).map(byte).collect();
        Self { digest, wanted }
    }

    /// Returns the positions of the requested transactions that are below `count`, in ascending order.
    pub(super) fn positions(&self, count: usize) -> impl Iterator<Item = usize> {
        (0..count.min(8 * self.wanted.len())).filter(|position| self.wanted[position / 8] & (1 << (position % 8)) != 0)
    }
}

/// Computes the digest of a list of transactions: the hash of their concatenated hashes, which the receiver already
/// has.
pub(super) fn digest(hashes: impl Iterator<Item = B256>, hash_fn: HashFn) -> B256 {
    hash_fn(hashes.map(|hash| hash.0).collect::<Vec<_>>().as_flattened())
}
