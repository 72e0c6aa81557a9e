//! The stages through which a peer's message passes before it reaches the state machine. They let the host refuse a
//! message before spending time on decoding its block and verifying its signatures.
//!
//! ```text
//! bytes ──Protocol::read_message──▶ Unverified ──the host's checks, verify──▶ Verified ──▶ Consensus::step
//! ```

use std::any::Any;
use std::error::Error;
use std::sync::Arc;

use alloy_primitives::{B256, Bytes};
use althing_crypto::Suite;
use althing_types::{NodeId, SealerSet};

use crate::{BlockDecoder, Domains};

/// How many heights ahead of this node a message may be and still be buffered without penalty. Honest peers may commit
/// a moment earlier than this node.
pub const FUTURE_HEIGHTS: u64 = 2;

/// Limits that are checked before anything is allocated for a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum size of an encoded block in bytes: the limit from the genesis, plus room for the block's framing.
    pub block_bytes: usize,
}

/// The reason why a consensus message carries a block: as a proposal, or as a handover to the next leader. Block
/// decoding is rate-limited separately for each role, because a new leader sends the same block in both.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BlockRole {
    Proposal,
    /// The block of an earlier round, handed to the next leader.
    Handover,
}

/// A peer's consensus message that has been parsed, but whose block is not decoded and whose signatures are not
/// verified yet.
pub trait Unverified: Any {
    /// Returns the claimed author, which is the only peer that may send this message, or `None` for a certificate that
    /// any member may relay. The host must compare it with the actual sender, because not every message is signed.
    fn signer(&self) -> Option<NodeId>;

    /// Counts the signatures in the message's embedded proofs whose signers are not in `sealers`.
    fn foreign_signatures(&self, sealers: &SealerSet) -> usize;

    /// Returns the greatest height for which the message's embedded proofs hold a signature of `node`. The result
    /// cannot be trusted until [`Self::verify`] has passed.
    fn height_signed_by(&self, node: &NodeId) -> Option<u64>;

    /// Returns why the message carries a block, or `None` if it has none. It is `Some` whenever [`Self::verify`] would
    /// decode a block.
    fn block_role(&self) -> Option<BlockRole>;

    /// Returns the claimed hash and the bytes of the block that the message carries, if any. The encoded message
    /// contains those bytes verbatim.
    fn block(&self) -> Option<(B256, &Bytes)>;

    /// Decodes the message's block and verifies every signature. `recovery` is the quorum-recovery digest that the
    /// sender prefixed ([`crate::open_envelope`]).
    ///
    /// # Errors
    ///
    /// Returns [`MessageRefusal::OtherRecovery`] if `domains` has a different recovery for the message's height. Also
    /// fails if the message is malformed, or a signature or proof is invalid.
    fn verify(
        self: Box<Self>,
        recovery: Option<B256>,
        blocks: &dyn BlockDecoder,
        suite: &dyn Suite,
        domains: Domains,
    ) -> Result<Verified, MessageRefusal>;
}

/// A message whose signatures, if it has any, are valid. Only the protocols of this crate can create or open one.
#[derive(Clone, Debug)]
pub struct Verified(Arc<dyn Any + Send + Sync>);

impl Verified {
    pub(crate) fn new(message: impl Any + Send + Sync) -> Self {
        Self(Arc::new(message))
    }

    /// Returns the message as the protocol's own type `M`, or `None` if it belongs to another protocol.
    pub(crate) fn open<M: Any + Clone + Send + Sync>(self) -> Option<M> {
        self.0.downcast().ok().map(Arc::unwrap_or_clone)
    }
}

/// The reason why a message does not reach the state machine.
#[derive(Debug, thiserror::Error)]
pub enum MessageRefusal {
    /// Sender and receiver follow different recoveries from quorum loss, or only one of them follows any.
    #[error("the sender follows a different recovery than this node")]
    OtherRecovery,
    /// Too many signatures in the message are from nodes that are not current sealers. The sender may be honest,
    /// because those signers may be the sealers of a height that this node has not reached.
    #[error("too many of its signers are not sealers")]
    ForeignSigners,
    /// The sender has used up its share of the time for decoding blocks.
    #[error("its sender has sent blocks faster than this node accepts them")]
    BlockBudget,
    #[error("it was sent by a node other than the one that signed it")]
    Relayed,
    #[error(transparent)]
    Malformed(Box<dyn Error + Send + Sync>),
    /// A signature or a proof is wrong.
    #[error("{error}")]
    Invalid {
        /// The protocol's metric label for the error.
        name: &'static str,
        error: Box<dyn Error + Send + Sync>,
    },
}

impl MessageRefusal {
    /// Returns a stable identifier of the reason, for metric labels.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::OtherRecovery => "other_recovery",
            Self::ForeignSigners => "foreign_signers",
            Self::BlockBudget => "block_budget",
            Self::Relayed => "relayed",
            Self::Malformed(_) => "malformed",
            Self::Invalid { name, .. } => name,
        }
    }

    /// Returns whether the refusal proves misbehaviour, because no honest member sends such a message.
    pub const fn is_malice(&self) -> bool {
        match self {
            Self::OtherRecovery | Self::ForeignSigners | Self::BlockBudget => false,
            Self::Relayed | Self::Malformed(_) | Self::Invalid { .. } => true,
        }
    }
}
