//! The records of the vote log, in which a node durably stores what it signs so that it never contradicts itself
//! (spec/ledger.md 3).
//!
//! Votes are opaque here, because each protocol has its own encoding. The other records, such as abstentions and
//! recoveries, are common to all protocols.

use alloy_primitives::Bytes;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::{DecodeError, Recovery};

/// The first byte of an encoded `Record::Abstain` in the vote log. A protocol must not begin its own records with any
/// of the kind bytes 5 to 8.
const KIND_ABSTAIN: u8 = 5;
const KIND_RECOVERED: u8 = 6;
const KIND_SEQUENCE: u8 = 7;
const KIND_FORGOTTEN: u8 = 8;

/// The position of a vote log that is kept in an external database, used to detect that the database was rolled back.
/// Values are ordered by height first, so they still ascend when a node that has lost votes resumes at a later height
/// with a lower count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, RlpEncodable, RlpDecodable)]
pub struct VoteSequence {
    /// The greatest height at which a vote was recorded.
    pub height: u64,
    /// A counter that increases with each vote written to the log.
    pub count: u64,
}

/// An entry of the vote log, the durable record of what this node has signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// A statement that this node signed and must not contradict after a restart, in the protocol's encoding.
    Signed { height: u64, bytes: Bytes },
    /// The node must not vote up to the height `through`. Every vote log begins with such a record, because a new log
    /// looks like a lost one. The last one applies, so a node that crashes while it abstains continues to abstain.
    Abstain {
        /// The last height at which the node must not vote; 0 if it may vote at all heights; `u64::MAX` while the
        /// height is undetermined.
        through: u64,
    },
    /// The node has adopted this recovery document, which restarts the group after a loss of quorum. The record is
    /// written before the first vote on the restarted chain, and voids earlier votes from that height on, which belong
    /// to the abandoned branch. The node then follows only this recovery at that height, or one that replaces it.
    Recovered(Box<Recovery>),
    /// The log's current vote sequence (running vote count). A node with an external database writes it with each vote,
    /// to detect a rollback later. It is kept until a newer one replaces it.
    Sequence(VoteSequence),
    /// Records how far the log has been pruned. It is written before votes are dropped, because the ledger that makes
    /// them unnecessary may later be lost or restored. It is kept until a newer one replaces it.
    Forgotten {
        /// The last height whose votes may have been pruned from the log.
        through: u64,
    },
}

impl Record {
    /// The pseudo-height of a [`Self::Signed`] record that applies at all heights, such as Raft's term. Such a record
    /// is kept until a newer one replaces it.
    pub const LASTING: u64 = u64::MAX - 1;
    /// The pseudo-height under which the vote sequence record, [`Self::Sequence`], is stored so that pruning by height
    /// keeps it.
    pub const SEQUENCE: u64 = u64::MAX - 2;
    /// The pseudo-height under which the record of pruned votes, [`Self::Forgotten`], is stored. It is the lowest value
    /// that is not a block's height.
    pub const FORGOTTEN: u64 = u64::MAX - 3;

    /// Returns the height that the ledger must reach before the record may be pruned from the vote log. It is
    /// `u64::MAX` (never) for `Abstain`, and for `Recovered`, which must keep voiding the earlier votes above its
    /// height.
    pub const fn height(&self) -> u64 {
        match self {
            Self::Signed { height, .. } => *height,
            Self::Abstain { .. } | Self::Recovered(_) => u64::MAX,
            Self::Sequence(_) => Self::SEQUENCE,
            Self::Forgotten { .. } => Self::FORGOTTEN,
        }
    }

    /// Returns whether this is a protocol's own record, such as a vote.
    pub const fn is_signed(&self) -> bool {
        matches!(self, Self::Signed { .. })
    }

    /// Returns the signed records of `log` that still bind the node. A quorum-recovery record voids the earlier votes
    /// above the block from which it restarts the chain.
    pub fn in_force(log: Vec<Self>) -> Vec<Self> {
        let mut signed: Vec<Self> = Vec::new();
        for record in log {
            match &record {
                Self::Signed { .. } => signed.push(record),
                Self::Recovered(recovery) => {
                    signed.retain(|before| before.height() <= recovery.height || before.height() == Self::LASTING);
                }
                Self::Abstain { .. } | Self::Sequence(_) | Self::Forgotten { .. } => {}
            }
        }
        signed
    }

    /// Returns the last recovery from quorum loss in `log` whose first new block has this height.
    pub fn recovery(log: &[Self], height: u64) -> Option<&Recovery> {
        log.iter().rev().find_map(|record| match record {
            Self::Recovered(recovery) if recovery.recovered_height() == height => Some(recovery.as_ref()),
            _ => None,
        })
    }

    /// Returns the heights of the blocks from which the recoveries in `log` restart the chain, in ascending order. A
    /// recovery is left out if a later one has abandoned its branch.
    pub fn recovery_bases(log: &[Self]) -> Vec<u64> {
        let mut bases = Vec::new();
        for record in log {
            if let Self::Recovered(recovery) = record {
                bases.retain(|base| *base < recovery.height);
                bases.push(recovery.height);
            }
        }
        bases
    }

    /// Returns the height through which the node must not vote according to the log's last `Abstain` record, if it has
    /// one.
    pub fn abstention(log: &[Self]) -> Option<u64> {
        log.iter().rev().find_map(|record| match record {
            Self::Abstain { through } => Some(*through),
            _ => None,
        })
    }

    /// Returns the last height whose votes may have been pruned from the log, or 0 if none were.
    pub fn forgotten(log: &[Self]) -> u64 {
        let last = log.iter().rev().find_map(|record| match record {
            Self::Forgotten { through } => Some(*through),
            _ => None,
        });
        last.unwrap_or(0)
    }

    /// Returns the last vote sequence recorded in the log, or zero if there is none.
    pub fn sequence(log: &[Self]) -> VoteSequence {
        let last = log.iter().rev().find_map(|record| match record {
            Self::Sequence(sequence) => Some(*sequence),
            _ => None,
        });
        last.unwrap_or_default()
    }

    /// Encodes the record for the vote log. The first byte identifies its kind.
    pub fn encode(&self) -> Bytes {
        match self {
            Self::Signed { bytes, .. } => bytes.clone(),
            Self::Abstain { through } => [&[KIND_ABSTAIN], &alloy_rlp::encode(through)[..]].concat().into(),
            Self::Recovered(recovery) => [&[KIND_RECOVERED], &recovery.encode()[..]].concat().into(),
            Self::Sequence(sequence) => [&[KIND_SEQUENCE], &alloy_rlp::encode(sequence)[..]].concat().into(),
            Self::Forgotten { through } => [&[KIND_FORGOTTEN], &alloy_rlp::encode(through)[..]].concat().into(),
        }
    }

    /// Decodes a record of the vote log. A protocol's own record is passed to `height_of`, which validates it and
    /// returns its height.
    pub(crate) fn decode(
        bytes: &[u8],
        height_of: impl Fn(&[u8]) -> Result<u64, DecodeError>,
    ) -> Result<Self, DecodeError> {
        match bytes {
            [KIND_ABSTAIN, body @ ..] => alloy_rlp::decode_exact(body)
                .map(|through| Self::Abstain { through })
                .map_err(|error| DecodeError::malformed("an abstention record", error)),
            [KIND_RECOVERED, body @ ..] => Ok(Self::Recovered(Box::new(Recovery::decode(body)?))),
            [KIND_SEQUENCE, body @ ..] => alloy_rlp::decode_exact(body)
                .map(Self::Sequence)
                .map_err(|error| DecodeError::malformed("a vote sequence", error)),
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
