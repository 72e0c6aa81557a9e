//! The records of the vote log (spec/ledger.md 3). Abstention and recovery work alike in every protocol; votes are opaque here.

use alloy_primitives::Bytes;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::{DecodeError, Recovery};

/// First bytes that a protocol must not use for its own records.
const KIND_ABSTAIN: u8 = 5;
const KIND_RECOVERED: u8 = 6;
const KIND_MARKED: u8 = 7;
const KIND_FORGOTTEN: u8 = 8;

/// How far a vote log in a store has come. Marks ascend, also across an abstention, after which the count may be lower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, RlpEncodable, RlpDecodable)]
pub struct VoteSequence {
    /// The greatest height at which a vote was recorded.
    pub height: u64,
    /// Raised by each vote.
    pub count: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// A statement that this node signed and must not contradict after a restart, in the protocol's encoding.
    Signed { height: u64, bytes: Bytes },
    /// No vote up to this height. Every log begins with one, because a new log looks like a lost one. The last such record applies, so
    /// that a node that crashes while it abstains goes on abstaining.
    Abstain {
        /// The last height without a vote; 0 for no abstention; `u64::MAX` while the height is undetermined.
        through: u64,
    },
    /// Written before the first vote at the height that a recovery decides. Earlier records from that height on were signed under
    /// another domain. From here on the node follows only this recovery at that height, or one that replaces it.
    Recovered(Box<Recovery>),
    /// Written with each vote of a node that has a store. Only a newer one replaces it.
    Marked(VoteSequence),
    /// Written before votes are dropped, because the ledger that stands for them may be lost or restored. Only a newer one replaces it.
    Forgotten {
        /// The last height whose votes may be gone.
        through: u64,
    },
}

impl Record {
    /// The height of a [`Self::Signed`] that binds at all heights, such as Raft's term. Only a newer one replaces it.
    pub const LASTING: u64 = u64::MAX - 1;
    /// The height of a [`Self::Marked`].
    pub const MARKED: u64 = u64::MAX - 2;
    /// The height of a [`Self::Forgotten`], and the lowest that is none of a block.
    pub const FORGOTTEN: u64 = u64::MAX - 3;

    /// The record may be dropped once the ledger has reached this height. An abstention is never dropped (`u64::MAX`), nor is a recovery,
    /// which voids votes above its height.
    pub const fn height(&self) -> u64 {
        match self {
            Self::Signed { height, .. } => *height,
            Self::Abstain { .. } | Self::Recovered(_) => u64::MAX,
            Self::Marked(_) => Self::MARKED,
            Self::Forgotten { .. } => Self::FORGOTTEN,
        }
    }

    pub const fn is_signed(&self) -> bool {
        matches!(self, Self::Signed { .. })
    }

    /// Returns the signed records that are still binding. From a recovered height on, these are the ones since the recovery was adopted.
    pub fn in_force(log: Vec<Self>) -> Vec<Self> {
        let mut signed: Vec<Self> = Vec::new();
        for record in log {
            match &record {
                Self::Signed { .. } => signed.push(record),
                Self::Recovered(recovery) => {
                    signed.retain(|before| before.height() <= recovery.height || before.height() == Self::LASTING);
                }
                Self::Abstain { .. } | Self::Marked(_) | Self::Forgotten { .. } => {}
            }
        }
        signed
    }

    /// The last recovery that the log records for this height.
    pub fn recovery(log: &[Self], height: u64) -> Option<&Recovery> {
        log.iter().rev().find_map(|record| match record {
            Self::Recovered(recovery) if recovery.recovered_height() == height => Some(recovery.as_ref()),
            _ => None,
        })
    }

    /// The height in the log's last abstention record.
    pub fn abstention(log: &[Self]) -> Option<u64> {
        log.iter().rev().find_map(|record| match record {
            Self::Abstain { through } => Some(*through),
            _ => None,
        })
    }

    /// The last height whose votes the log may have dropped.
    pub fn forgotten(log: &[Self]) -> u64 {
        let last = log.iter().rev().find_map(|record| match record {
            Self::Forgotten { through } => Some(*through),
            _ => None,
        });
        last.unwrap_or(0)
    }

    /// The log's last mark; the lowest if it has none.
    pub fn mark(log: &[Self]) -> VoteSequence {
        let last = log.iter().rev().find_map(|record| match record {
            Self::Marked(mark) => Some(*mark),
            _ => None,
        });
        last.unwrap_or_default()
    }

    pub fn encode(&self) -> Bytes {
        match self {
            Self::Signed { bytes, .. } => bytes.clone(),
            Self::Abstain { through } => [&[KIND_ABSTAIN], &alloy_rlp::encode(through)[..]].concat().into(),
            Self::Recovered(recovery) => [&[KIND_RECOVERED], &recovery.encode()[..]].concat().into(),
            Self::Marked(mark) => [&[KIND_MARKED], &alloy_rlp::encode(mark)[..]].concat().into(),
            Self::Forgotten { through } => [&[KIND_FORGOTTEN], &alloy_rlp::encode(through)[..]].concat().into(),
        }
    }

    /// `height_of` validates a record of the protocol.
    pub(crate) fn decode(
        bytes: &[u8],
        height_of: impl Fn(&[u8]) -> Result<u64, DecodeError>,
    ) -> Result<Self, DecodeError> {
        match bytes {
            [KIND_ABSTAIN, body @ ..] => alloy_rlp::decode_exact(body)
                .map(|through| Self::Abstain { through })
                .map_err(|error| DecodeError::malformed("an abstention record", error)),
            [KIND_RECOVERED, body @ ..] => Ok(Self::Recovered(Box::new(Recovery::decode(body)?))),
            [KIND_MARKED, body @ ..] => alloy_rlp::decode_exact(body)
                .map(Self::Marked)
                .map_err(|error| DecodeError::malformed("a mark", error)),
            [KIND_FORGOTTEN, body @ ..] => alloy_rlp::decode_exact(body)
                .map(|through| Self::Forgotten { through })
                .map_err(|error| DecodeError::malformed("a record of dropped votes", error)),
            _ => Ok(Self::Signed {
                height: height_of(bytes)?,
                bytes: Bytes::copy_from_slice(bytes),
            }),
        }
    }
}
