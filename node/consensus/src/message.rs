//! A peer's message as the host sees it. The stages let the host refuse a message before paying for its block and signatures.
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

/// Messages up to this many heights ahead are buffered without penalty, because peers may commit a moment earlier.
pub const FUTURE_HEIGHTS: u64 = 2;

/// Limits that are checked before anything is allocated for a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Bytes of a block (genesis), with room for its envelope.
    pub block_bytes: usize,
}

/// The purpose of a block inside a message. A new leader sends the same block for both, so each has its own budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BlockRole {
    Proposal,
    /// The block of an earlier round, handed to the next leader.
    Handover,
}

/// A message that has been parsed up to its block.
pub trait Unverified {
    /// The only peer that may send it; `None` for a proof that any member may relay. The host must check it: not every message is signed.
    fn signer(&self) -> Option<NodeId>;

    /// Counts the signatures in its proofs that are not of `sealers`.
    fn foreign_signatures(&self, sealers: &SealerSet) -> usize;

    /// The greatest height for which its proofs hold a signature of this node. It proves nothing until [`Self::verify`] has passed.
    fn height_signed_by(&self, node: &NodeId) -> Option<u64>;

    /// `Some` whenever [`Self::verify`] would decode a block.
    fn block_role(&self) -> Option<BlockRole>;

    /// The hash that it states for that block, and the block's bytes, which the message contains unchanged.
    fn block(&self) -> Option<(B256, &Bytes)>;

    /// Decodes the block and verifies every signature. `recovery` is the digest of the envelope ([`crate::open_envelope`]); if `domains`
    /// has another for the message's height, the result is [`MessageRefusal::OtherRecovery`].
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

    /// `None` for a message of another protocol.
    pub(crate) fn open<M: Any + Clone + Send + Sync>(self) -> Option<M> {
        self.0.downcast().ok().map(Arc::unwrap_or_clone)
    }
}

/// The reason why a message does not reach the state machine.
#[derive(Debug, thiserror::Error)]
pub enum MessageRefusal {
    /// Sender and receiver follow different recoveries, or only one of them follows any.
    #[error("it belongs to another recovery")]
    OtherRecovery,
    /// They may be the sealers of a height that this node has not reached.
    #[error("too many of its signers are not sealers")]
    ForeignSigners,
    /// The sender has used up its share of the time for decoding blocks.
    #[error("its sender's last block was too recent")]
    BlockBudget,
    #[error("its sender is not its signer")]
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
    /// A stable identifier for metric labels.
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

    /// Whether no honest member sends such a message.
    pub const fn is_malice(&self) -> bool {
        match self {
            Self::OtherRecovery | Self::ForeignSigners | Self::BlockBudget => false,
            Self::Relayed | Self::Malformed(_) | Self::Invalid { .. } => true,
        }
    }
}
