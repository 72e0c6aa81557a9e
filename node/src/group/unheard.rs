//! Why a consensus message does not reach the consensus.

use althing_consensus::{Refused, WireError};

/// Why a consensus message does not reach the consensus.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unheard {
    /// One of the two follows a recovery that the other does not, or not yet.
    #[error("it is of the other side of a recovery")]
    OtherRecovery,
    /// Signatures of too many who do not seal: a liar's, or those of a time that this node has not reached.
    #[error("it is signed by many who do not seal")]
    Strangers,
    /// Another block of a member that does not seal, or whose last blocks took long and were not committed.
    #[error("its sender's last block was too recent")]
    Blocks,
    /// Somebody else's words.
    #[error("somebody else signed it")]
    Relayed,
    /// Bytes that are no message.
    #[error(transparent)]
    Malformed(#[from] WireError),
    /// A signature or a proof that does not hold.
    #[error(transparent)]
    Refused(#[from] Refused),
}

impl Unheard {
    /// A short fixed name, for metric labels.
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::OtherRecovery => "other_recovery",
            Self::Strangers => "strangers",
            Self::Blocks => "blocks",
            Self::Relayed => "relayed",
            Self::Malformed(_) => "malformed",
            Self::Refused(refused) => refused.name(),
        }
    }

    /// Itself, if no honest member sends such a message.
    pub(super) const fn lie(&self) -> Option<&Self> {
        match self {
            Self::OtherRecovery | Self::Strangers | Self::Blocks => None,
            Self::Relayed | Self::Malformed(_) | Self::Refused(_) => Some(self),
        }
    }
}
