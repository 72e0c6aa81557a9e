//! The messages that PBFT sealers exchange. Each is signed by its sender, except [`Committed`], which consists of other
//! sealers' signatures.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_crypto::HashFn;
use althing_types::NodeId;

use super::{Phase, VoteCertificate};
use crate::{Candidate, Slot};

/// One sealer's signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignedBy {
    pub sealer: NodeId,
    /// The signature as `r` followed by `s`, 32 bytes each.
    pub signature: [u8; 64],
}

/// A sealer's signed PREPARE or COMMIT vote for a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote {
    pub slot: Slot,
    /// The kind of vote: [`Phase::Prepare`] or [`Phase::Commit`].
    pub phase: Phase,
    /// The block voted for.
    pub block: B256,
    /// The voter and its signature.
    pub by: SignedBy,
}

/// A sealer's statement, in a round change, of the block that it is locked on: the last one for which it saw a quorum
/// of PREPAREs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PreparedClaim {
    /// The view of the prepared certificate.
    pub view: u64,
    /// The hash of the prepared block.
    pub block: B256,
}

/// The signed part of a ROUND-CHANGE message, by which a sealer announces that it has left all views below `slot.view`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoundChange {
    /// The height and view that the sender enters.
    pub slot: Slot,
    /// The last block of this height for which the sender saw a quorum of PREPAREs, if any.
    pub claim: Option<PreparedClaim>,
    /// The sender and its signature.
    pub by: SignedBy,
}

/// A ROUND-CHANGE message with its attachments. The new view's leader also receives the sender's prepared block and its
/// certificate. Other nodes receive only the signed part, which is enough to move to the view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoundChangeMessage {
    /// The part of the message that the sender signs.
    pub change: RoundChange,
    /// The quorum of PREPAREs that proves `change.claim`. It is sent only to the new leader.
    pub certificate: Option<Arc<VoteCertificate>>,
    /// The prepared block that `change.claim` names. It is sent only to the new leader.
    pub candidate: Option<Candidate>,
}

/// A leader's proposal of a block (PRE-PREPARE in the PBFT paper). Above view 0 it includes the round changes that
/// justify the view and the choice of block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    pub view: u64,
    /// The proposed block, which also gives the proposal's height.
    pub candidate: Candidate,
    /// The leader and its signature.
    pub by: SignedBy,
    /// A quorum of round changes for this view, ascending by sealer; empty in view 0.
    pub round_changes: Vec<RoundChange>,
    /// The prepared certificate for the highest view that any of `round_changes` claims, or `None` if none claims a
    /// prepared block.
    pub certificate: Option<Arc<VoteCertificate>>,
}

/// A commit certificate, relayed to a peer whose messages show that it is behind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// A quorum of COMMITs.
    pub certificate: Arc<VoteCertificate>,
}

/// A decoded PBFT message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// A leader proposes a block (PRE-PREPARE).
    Proposal(Box<Proposal>),
    /// A sealer votes for a block (PREPARE or COMMIT).
    Vote(Vote),
    /// A sealer asks to move to a later view (ROUND-CHANGE).
    RoundChange(Box<RoundChangeMessage>),
    /// A peer relays the commit certificate of a decided block.
    Committed(Committed),
}

impl RoundChange {
    /// Returns the hash that stands for this round change in its signed [`super::Tag`]: the hash of the view and block
    /// that the sender last prepared, or zero if it has prepared none.
    pub fn subject(&self, hash: HashFn) -> B256 {
        match self.claim {
            None => B256::ZERO,
            Some(PreparedClaim { view, block }) => {
                let mut bytes = Vec::with_capacity(40);
                bytes.extend_from_slice(&view.to_be_bytes());
                bytes.extend_from_slice(block.as_slice());
                hash(&bytes)
            }
        }
    }
}

impl Proposal {
    /// Returns the height and view of the proposal.
    pub const fn slot(&self) -> Slot {
        Slot {
            height: self.candidate.height,
            view: self.view,
        }
    }
}

impl Message {
    /// Returns the height and view that the message belongs to.
    pub fn slot(&self) -> Slot {
        match self {
            Self::Proposal(proposal) => proposal.slot(),
            Self::Vote(vote) => vote.slot,
            Self::RoundChange(message) => message.change.slot,
            Self::Committed(committed) => committed.certificate.slot,
        }
    }

    /// Returns the message's signer, or `None` for a relayed certificate.
    pub fn sender(&self) -> Option<NodeId> {
        match self {
            Self::Proposal(proposal) => Some(proposal.by.sealer),
            Self::Vote(vote) => Some(vote.by.sealer),
            Self::RoundChange(message) => Some(message.change.by.sealer),
            Self::Committed(_) => None,
        }
    }
}
