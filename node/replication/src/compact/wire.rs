//! The messages of compact blocks: one kind byte, then RLP. They share the consensus's module, whose own kinds are lower.

use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_consensus::{BlockRole, FUTURE_HEIGHTS};
use althing_types::codec::{BLOCK_TRANSACTIONS_MAX, bounded};
use althing_types::{B256, Bytes, DecodeError, HashFn};

const COMPACT: u8 = 0x11;
const REQUEST: u8 = 0x12;
const ANSWER: u8 = 0x13;
pub(super) const WHAT: &str = "a compact message";
pub(super) const ID_BYTES: usize = 8;

/// The first bytes of a transaction's hash.
pub type ShortId = [u8; ID_BYTES];

/// A message without the last transactions of its block.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Compact {
    pub(super) is_handover: bool,
    pub(super) height: u64,
    /// The block's hash.
    pub block: B256,
    /// The [`digest`] of the transactions that were cut out.
    pub(super) digest: B256,
    /// The bytes that were cut out.
    pub bytes: usize,
    pub(super) before: Bytes,
    pub(super) ids: Bytes,
    pub(super) after: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Request {
    pub(super) digest: B256,
    /// One bit for each id, the lowest bit of a byte first.
    pub(super) wanted: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Answer {
    pub(super) request: Request,
    /// An RLP string for each wanted transaction. Not a list, which would be allocated before it is known to be wanted.
    pub transactions: Bytes,
}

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

    /// `None` for a message of the consensus itself.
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
    pub const fn role(&self) -> BlockRole {
        if self.is_handover {
            BlockRole::Handover
        } else {
            BlockRole::Proposal
        }
    }

    /// Whether a node that decides this height keeps it. The transactions of a decided block have left the pool and must not be
    /// requested, nor those of a message that the consensus would drop.
    pub fn is_of_use_at(&self, height: u64) -> bool {
        (height..=height + FUTURE_HEIGHTS).contains(&self.height)
    }

    pub(super) fn ids(&self) -> &[ShortId] {
        self.ids.as_chunks().0
    }
}

impl Request {
    /// `wanted` has one item for each id.
    pub(super) fn new(digest: B256, wanted: &[bool]) -> Self {
        let byte = |bits: &[bool]| bits.iter().rev().fold(0_u8, |byte, bit| (byte << 1) | u8::from(*bit));
        let wanted = wanted.chunks(8).map(byte).collect();
        Self { digest, wanted }
    }

    /// The wanted positions below `count`, ascending.
    pub(super) fn positions(&self, count: usize) -> impl Iterator<Item = usize> {
        (0..count.min(8 * self.wanted.len())).filter(|position| self.wanted[position / 8] & (1 << (position % 8)) != 0)
    }
}

/// The hash of the transactions' hashes, which the receiver has at hand.
pub(super) fn digest(hashes: impl Iterator<Item = B256>, hash_fn: HashFn) -> B256 {
    hash_fn(hashes.map(|hash| hash.0).collect::<Vec<_>>().as_flattened())
}
