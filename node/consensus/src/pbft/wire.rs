//! The wire format of PBFT messages: one kind byte, followed by RLP. The encoding is canonical, so a resent message is
//! identical to the original.

use std::sync::Arc;

use alloy_primitives::{B256, B512, Bytes};
use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_crypto::Suite;
use althing_types::codec::SEALERS_MAX;
use althing_types::{DecodeError, NodeId, SealerSet};

use super::{
    Committed, Message, Phase, PreparedClaim, Proposal, RoundChange, RoundChangeMessage, SignedBy, Vote,
    VoteCertificate, verify_message,
};
use crate::{BlockDecoder, BlockRole, Candidate, Domains, Limits, MessageRefusal, Slot, Unverified, Verified};

/// An upper bound on the encoded size of a signer's nodeID and signature.
const SIGNED_BY_BYTES: usize = 160;
const ROUND_CHANGE_BYTES: usize = 256;

/// Returns the size in bytes of the longest acceptable message: a proposal with a block, round changes and a
/// certificate.
pub const fn message_bytes_max(limits: Limits) -> usize {
    limits.block_bytes + SEALERS_MAX * (ROUND_CHANGE_BYTES + SIGNED_BY_BYTES) + 1024
}

/// A message cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The kind byte is missing or unknown.
    #[error("consensus messages are of kind 1 (proposal), 2 (vote), 3 (round change) or 4 (committed), found {0:?}")]
    Kind(Option<u8>),
    /// The message is too long, or its body is not valid RLP for its kind.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// A vote or certificate has a phase other than PREPARE or COMMIT.
    #[error("{what} has phase {found}, accepted is {accepted}")]
    Phase {
        what: &'static str,
        found: u8,
        accepted: &'static str,
    },
    #[error("{what} has {found} parts, at most {SEALERS_MAX} are accepted")]
    TooMany { what: &'static str, found: usize },
    #[error("the block of the message is malformed")]
    Block,
    #[error("the block of the message hashes to {found}, the message is about {claimed}")]
    OtherBlock {
        /// The hash computed from the block's bytes.
        found: B256,
        /// The block hash that the message states.
        claimed: B256,
    },
}

const KIND_PROPOSAL: u8 = 1;
const KIND_VOTE: u8 = 2;
const KIND_ROUND_CHANGE: u8 = 3;
const KIND_COMMITTED: u8 = 4;

/// The RLP form of a signer's nodeID and its signature.
#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct WireSigned {
    sealer: B512,
    signature: B512,
}

/// The RLP form of a PREPARE or COMMIT vote.
#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct WireVote {
    height: u64,
    view: u64,
    phase: u8,
    block: B256,
    by: WireSigned,
}

/// The RLP form of a prepared or commit certificate.
#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct WireCertificate {
    height: u64,
    view: u64,
    phase: u8,
    block: B256,
    votes: Vec<WireSigned>,
}

/// The RLP form of the signed part of a round change. If the sender has no prepared block, `prepared_view` and
/// `prepared_block` are zero, which no real block hash is.
#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct WireRoundChange {
    height: u64,
    view: u64,
    prepared_view: u64,
    prepared_block: B256,
    by: WireSigned,
}

/// The RLP form of a round change with its attachments. `certificate` has at most one element, and `block` is empty if
/// none is attached.
#[derive(RlpEncodable, RlpDecodable)]
struct WireRoundChangeMessage {
    change: WireRoundChange,
    certificate: Vec<WireCertificate>,
    block: Bytes,
}

#[derive(RlpEncodable, RlpDecodable)]
struct WireProposal {
    view: u64,
    hash: B256,
    block: Bytes,
    by: WireSigned,
    round_changes: Vec<WireRoundChange>,
    certificate: Vec<WireCertificate>,
}

impl From<&SignedBy> for WireSigned {
    fn from(by: &SignedBy) -> Self {
        Self {
            sealer: B512::from(*by.sealer.as_bytes()),
            signature: B512::from(by.signature),
        }
    }
}

impl From<WireSigned> for SignedBy {
    fn from(by: WireSigned) -> Self {
        Self {
            sealer: NodeId::new(by.sealer.0),
            signature: by.signature.0,
        }
    }
}

impl From<&Vote> for WireVote {
    fn from(vote: &Vote) -> Self {
        let Slot { height, view } = vote.slot;
        Self {
            height,
            view,
            phase: vote.phase as u8,
            block: vote.block,
            by: (&vote.by).into(),
        }
    }
}

fn vote_phase(what: &'static str, number: u8) -> Result<Phase, WireError> {
    match Phase::from_number(number) {
        Some(phase @ (Phase::Prepare | Phase::Commit)) => Ok(phase),
        _ => Err(WireError::Phase {
            what,
            found: number,
            accepted: "1 (prepare) or 2 (commit)",
        }),
    }
}

impl TryFrom<WireVote> for Vote {
    type Error = WireError;

    fn try_from(vote: WireVote) -> Result<Self, WireError> {
        let slot = Slot {
            height: vote.height,
            view: vote.view,
        };
        Ok(Self {
            slot,
            phase: vote_phase("a vote", vote.phase)?,
            block: vote.block,
            by: vote.by.into(),
        })
    }
}

impl From<&VoteCertificate> for WireCertificate {
    fn from(certificate: &VoteCertificate) -> Self {
        let VoteCertificate {
            slot: Slot { height, view },
            phase,
            block,
            votes,
        } = certificate;
        let votes = votes.iter().map(Into::into).collect();
        Self {
            height: *height,
            view: *view,
            phase: *phase as u8,
            block: *block,
            votes,
        }
    }
}

impl TryFrom<WireCertificate> for VoteCertificate {
    type Error = WireError;

    fn try_from(certificate: WireCertificate) -> Result<Self, WireError> {
        let WireCertificate {
            height,
            view,
            phase,
            block,
            votes,
        } = certificate;
        check_count("a certificate", votes.len())?;
        let votes = votes.into_iter().map(Into::into).collect();
        Ok(Self {
            slot: Slot { height, view },
            phase: vote_phase("a certificate", phase)?,
            block,
            votes,
        })
    }
}

impl From<&RoundChange> for WireRoundChange {
    fn from(change: &RoundChange) -> Self {
        let claim = change.claim.unwrap_or(PreparedClaim {
            view: 0,
            block: B256::ZERO,
        });
        let Slot { height, view } = change.slot;
        Self {
            height,
            view,
            prepared_view: claim.view,
            prepared_block: claim.block,
            by: (&change.by).into(),
        }
    }
}

impl From<WireRoundChange> for RoundChange {
    fn from(wire: WireRoundChange) -> Self {
        let claim = PreparedClaim {
            view: wire.prepared_view,
            block: wire.prepared_block,
        };
        Self {
            slot: Slot {
                height: wire.height,
                view: wire.view,
            },
            claim: (claim.block != B256::ZERO).then_some(claim),
            by: wire.by.into(),
        }
    }
}

impl From<&Proposal> for WireProposal {
    fn from(proposal: &Proposal) -> Self {
        Self {
            view: proposal.view,
            hash: proposal.candidate.hash,
            block: proposal.candidate.bytes.clone(),
            by: (&proposal.by).into(),
            round_changes: proposal.round_changes.iter().map(Into::into).collect(),
            certificate: proposal.certificate.iter().map(|c| c.as_ref().into()).collect(),
        }
    }
}

fn check_count(what: &'static str, found: usize) -> Result<(), WireError> {
    if found > SEALERS_MAX {
        Err(WireError::TooMany { what, found })
    } else {
        Ok(())
    }
}

pub(super) fn at_most_one(certificates: Vec<WireCertificate>) -> Result<Option<Arc<VoteCertificate>>, WireError> {
    if certificates.len() > 1 {
        return Err(WireError::TooMany {
            what: "a proof",
            found: certificates.len(),
        });
    }
    certificates
        .into_iter()
        .next()
        .map(|c| VoteCertificate::try_from(c).map(Arc::new))
        .transpose()
}

fn claimed_block(bytes: Bytes, claimed: B256, blocks: &dyn BlockDecoder) -> Result<Candidate, WireError> {
    let candidate = Candidate::describe(bytes, blocks).ok_or(WireError::Block)?;
    match candidate.hash {
        found if found != claimed => Err(WireError::OtherBlock { found, claimed }),
        _ => Ok(candidate),
    }
}

/// Encodes a message for the network as a kind byte followed by RLP.
pub fn encode_message(message: &Message) -> Bytes {
    match message {
        Message::Proposal(proposal) => tagged(KIND_PROPOSAL, &WireProposal::from(proposal.as_ref())),
        Message::Vote(vote) => tagged(KIND_VOTE, &WireVote::from(vote)),
        Message::RoundChange(message) => {
            let wire = WireRoundChangeMessage {
                change: (&message.change).into(),
                certificate: message.certificate.iter().map(|c| c.as_ref().into()).collect(),
                block: message.candidate.as_ref().map(|c| c.bytes.clone()).unwrap_or_default(),
            };
            tagged(KIND_ROUND_CHANGE, &wire)
        }
        Message::Committed(committed) => tagged(KIND_COMMITTED, &WireCertificate::from(committed.certificate.as_ref())),
    }
}

fn tagged(kind: u8, body: &impl Encodable) -> Bytes {
    let mut out = Vec::with_capacity(1 + body.length());
    out.push(kind);
    body.encode(&mut out);
    out.into()
}

/// An untrusted message whose block is not decoded yet, so that refusing it is cheap.
pub(super) struct ParsedMessage(Wire);

enum Wire {
    Proposal(WireProposal),
    Vote(WireVote),
    RoundChange(WireRoundChangeMessage),
    Committed(WireCertificate),
}

/// Checks the size and parses everything except the block.
pub(super) fn read_message(bytes: &[u8], limits: Limits) -> Result<ParsedMessage, WireError> {
    althing_types::codec::bounded("a consensus message", bytes, message_bytes_max(limits))?;
    let (kind, body) = bytes.split_first().ok_or(WireError::Kind(None))?;
    Ok(ParsedMessage(match *kind {
        KIND_PROPOSAL => Wire::Proposal(decode_exact("a proposal", body)?),
        KIND_VOTE => Wire::Vote(decode_exact("a vote", body)?),
        KIND_ROUND_CHANGE => Wire::RoundChange(decode_exact("a round change", body)?),
        KIND_COMMITTED => Wire::Committed(decode_exact("a commit certificate", body)?),
        kind => return Err(WireError::Kind(Some(kind))),
    }))
}

impl Unverified for ParsedMessage {
    fn signer(&self) -> Option<NodeId> {
        let by = match &self.0 {
            Wire::Proposal(proposal) => &proposal.by,
            Wire::Vote(vote) => &vote.by,
            Wire::RoundChange(message) => &message.change.by,
            Wire::Committed(_) => return None,
        };
        Some(NodeId::new(by.sealer.0))
    }

    fn block_role(&self) -> Option<BlockRole> {
        match &self.0 {
            Wire::Proposal(_) => Some(BlockRole::Proposal),
            Wire::RoundChange(message) => (!message.block.is_empty()).then_some(BlockRole::Handover),
            Wire::Vote(_) | Wire::Committed(_) => None,
        }
    }

    fn block(&self) -> Option<(B256, &Bytes)> {
        match &self.0 {
            Wire::Proposal(proposal) => Some((proposal.hash, &proposal.block)),
            Wire::RoundChange(message) if !message.block.is_empty() => {
                Some((message.change.prepared_block, &message.block))
            }
            Wire::RoundChange(_) | Wire::Vote(_) | Wire::Committed(_) => None,
        }
    }

    fn foreign_signatures(&self, sealers: &SealerSet) -> usize {
        self.proofs().filter(|(_, signer)| !sealers.contains(signer)).count()
    }

    fn height_signed_by(&self, node: &NodeId) -> Option<u64> {
        let signed = self.proofs().filter(|(_, signer)| signer == node);
        signed.map(|(height, _)| height).max()
    }

    fn verify(
        self: Box<Self>,
        recovery: Option<B256>,
        blocks: &dyn BlockDecoder,
        suite: &dyn Suite,
        domains: Domains,
    ) -> Result<Verified, MessageRefusal> {
        let message = self.describe(blocks)?;
        // Compare the recoveries first: under another recovery, the signatures of an honest sender would look forged.
        if domains.recovery_of(message.slot().height) != recovery {
            return Err(MessageRefusal::OtherRecovery);
        }
        verify_message(message, suite, domains).map_err(|error| MessageRefusal::Invalid {
            name: error.name(),
            error: error.into(),
        })
    }
}

impl From<WireError> for MessageRefusal {
    fn from(error: WireError) -> Self {
        Self::Malformed(error.into())
    }
}

impl ParsedMessage {
    /// Returns the slot, the phase and the block of a vote, or `None` for any other message.
    pub(super) fn vote(&self) -> Option<(Slot, Phase, B256)> {
        let Wire::Vote(WireVote {
            height,
            view,
            phase,
            block,
            ..
        }) = self.0
        else {
            return None;
        };
        Some((Slot { height, view }, vote_phase("a vote", phase).ok()?, block))
    }

    /// Returns the height and the signer of each signature in the message's embedded round changes and certificates.
    fn proofs(&self) -> impl Iterator<Item = (u64, NodeId)> {
        let (changes, certificates): (&[WireRoundChange], &[WireCertificate]) = match &self.0 {
            Wire::Proposal(proposal) => (&proposal.round_changes, &proposal.certificate),
            Wire::Vote(_) => (&[], &[]),
            Wire::RoundChange(message) => (&[], &message.certificate),
            Wire::Committed(certificate) => (&[], std::slice::from_ref(certificate)),
        };
        let of_changes = changes.iter().map(|change| (change.height, &change.by));
        let of_certificates = certificates
            .iter()
            .flat_map(|certificate| certificate.votes.iter().map(|by| (certificate.height, by)));
        of_changes
            .chain(of_certificates)
            .map(|(height, by)| (height, NodeId::new(by.sealer.0)))
    }

    /// Decodes the block and compares it with the hash in the message.
    fn describe(self, blocks: &dyn BlockDecoder) -> Result<Message, WireError> {
        match self.0 {
            Wire::Proposal(wire) => {
                check_count("a proposal", wire.round_changes.len())?;
                Ok(Message::Proposal(Box::new(Proposal {
                    view: wire.view,
                    candidate: claimed_block(wire.block, wire.hash, blocks)?,
                    by: wire.by.into(),
                    round_changes: wire.round_changes.into_iter().map(Into::into).collect(),
                    certificate: at_most_one(wire.certificate)?,
                })))
            }
            Wire::Vote(wire) => Ok(Message::Vote(wire.try_into()?)),
            Wire::RoundChange(wire) => {
                let change = RoundChange::from(wire.change);
                let candidate = match change.claim {
                    Some(claim) if !wire.block.is_empty() => Some(claimed_block(wire.block, claim.block, blocks)?),
                    _ => None,
                };
                Ok(Message::RoundChange(Box::new(RoundChangeMessage {
                    change,
                    certificate: at_most_one(wire.certificate)?,
                    candidate,
                })))
            }
            Wire::Committed(wire) => Ok(Message::Committed(Committed {
                certificate: Arc::new(wire.try_into()?),
            })),
        }
    }
}

/// Decodes a message and its block without verifying signatures. Fails if either is malformed, or the message exceeds
/// `limits`.
pub fn decode_message(bytes: &[u8], limits: Limits, blocks: &dyn BlockDecoder) -> Result<Message, WireError> {
    read_message(bytes, limits)?.describe(blocks)
}

pub(super) fn decode_exact<T: Decodable>(what: &'static str, bytes: &[u8]) -> Result<T, DecodeError> {
    alloy_rlp::decode_exact(bytes).map_err(|e| DecodeError::malformed(what, e))
}
