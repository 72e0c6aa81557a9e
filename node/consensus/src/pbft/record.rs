//! PBFT's records in the vote log: everything a node signed, and its lock. Each is durable before its message is sent (spec/ledger.md 3).

use std::sync::Arc;

use alloy_rlp::{Encodable, RlpDecodable, RlpEncodable};
use althing_types::DecodeError;

use super::wire::{WireCertificate, WireRoundChange, WireSigned, WireVote, at_most_one, decode_exact};
use super::{Proposal, RoundChange, Vote, VoteCertificate, WireError};
use crate::{Candidate, Record};

/// A vote log record of a PBFT message that this node signed. It holds the signature and the encoding is canonical, so
/// a message resent after a restart is identical to the original.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SignedRecord {
    /// This node's proposal, written before it is sent so that a restarted leader cannot contradict it.
    Proposed(Box<Proposal>),
    /// This node's PREPARE vote, written before it is sent.
    Prepare(Vote),
    /// This node's COMMIT vote with its prepared certificate and block, written before the vote is sent.
    Commit {
        vote: Vote,
        /// The quorum of PREPAREs that locks this node on the block.
        certificate: Arc<VoteCertificate>,
        /// The block; none when an earlier record of this height holds it.
        candidate: Option<Candidate>,
    },
    /// This node's ROUND-CHANGE, written before it is sent. The proof of the prepared block that it claims is in an
    /// earlier `Commit` record.
    RoundChange(RoundChange),
}

/// A record cannot be decoded. Only this node writes its vote log, so this indicates corruption.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The kind byte is missing or unknown.
    #[error("records of the vote log are of kind 1 to 8, found {0:?}")]
    Kind(Option<u8>),
    /// The record's body is not valid RLP for its kind.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The message inside the record is malformed.
    #[error("a record of the vote log contains a malformed message: {0}")]
    Message(#[from] WireError),
}

const KIND_PROPOSED: u8 = 1;
const KIND_PREPARE: u8 = 2;
const KIND_COMMIT: u8 = 3;
const KIND_ROUND_CHANGE: u8 = 4;

#[derive(RlpEncodable, RlpDecodable)]
struct StoredProposal {
    candidate: Candidate,
    view: u64,
    by: WireSigned,
    round_changes: Vec<WireRoundChange>,
    certificate: Vec<WireCertificate>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct StoredCommit {
    vote: WireVote,
    certificate: WireCertificate,
    candidate: Vec<Candidate>,
}

impl SignedRecord {
    /// Returns the height that the record belongs to. The record may be dropped once the ledger has reached that
    /// height.
    pub const fn height(&self) -> u64 {
        match self {
            Self::Proposed(proposal) => proposal.candidate.height,
            Self::Prepare(vote) | Self::Commit { vote, .. } => vote.slot.height,
            Self::RoundChange(change) => change.slot.height,
        }
    }

    /// Encodes the record as a kind byte followed by RLP.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(256);
        match self {
            Self::Proposed(proposal) => {
                out.push(KIND_PROPOSED);
                let Proposal {
                    view,
                    candidate,
                    by,
                    round_changes,
                    certificate,
                } = proposal.as_ref();
                let stored = StoredProposal {
                    candidate: candidate.clone(),
                    view: *view,
                    by: by.into(),
                    round_changes: round_changes.iter().map(Into::into).collect(),
                    certificate: certificate.iter().map(|c| c.as_ref().into()).collect(),
                };
                stored.encode(&mut out);
            }
            Self::Prepare(vote) => {
                out.push(KIND_PREPARE);
                WireVote::from(vote).encode(&mut out);
            }
            Self::Commit {
                vote,
                certificate,
                candidate,
            } => {
                out.push(KIND_COMMIT);
                let candidate = candidate.iter().cloned().collect();
                let certificate = certificate.as_ref().into();
                StoredCommit {
                    vote: vote.into(),
                    certificate,
                    candidate,
                }
                .encode(&mut out);
            }
            Self::RoundChange(change) => {
                out.push(KIND_ROUND_CHANGE);
                WireRoundChange::from(change).encode(&mut out);
            }
        }
        out
    }

    /// Decodes a record of the vote log. Fails if its kind is unknown or its body is malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let (kind, body) = bytes.split_first().ok_or(RecordError::Kind(None))?;
        match *kind {
            KIND_PROPOSED => {
                let stored: StoredProposal = decode_exact("a proposal record", body)?;
                Ok(Self::Proposed(Box::new(Proposal {
                    view: stored.view,
                    candidate: stored.candidate,
                    by: stored.by.into(),
                    round_changes: stored.round_changes.into_iter().map(Into::into).collect(),
                    certificate: at_most_one(stored.certificate)?,
                })))
            }
            KIND_PREPARE => Ok(Self::Prepare(
                decode_exact::<WireVote>("a prepare record", body)?.try_into()?,
            )),
            KIND_COMMIT => {
                let stored: StoredCommit = decode_exact("a commit record", body)?;
                Ok(Self::Commit {
                    vote: stored.vote.try_into()?,
                    certificate: Arc::new(stored.certificate.try_into()?),
                    candidate: stored.candidate.into_iter().next(),
                })
            }
            KIND_ROUND_CHANGE => Ok(Self::RoundChange(
                decode_exact::<WireRoundChange>("a round change record", body)?.into(),
            )),
            kind => Err(RecordError::Kind(Some(kind))),
        }
    }
}

impl From<SignedRecord> for Record {
    fn from(record: SignedRecord) -> Self {
        Self::Signed {
            height: record.height(),
            bytes: record.encode().into(),
        }
    }
}
