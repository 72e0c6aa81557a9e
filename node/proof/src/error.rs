//! The reasons why a proof is refused.

use althing_consensus::CertificateError;
use althing_types::recovery::RecoveredHeight;
use althing_types::{B256, DecodeError};

/// The reason why a proof is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    #[error("it is for the group with the genesis hash {found}, and the genesis or checkpoint is of {expected}")]
    OtherGroup { found: B256, expected: B256 },
    #[error("it is for another edition of cryptography than the genesis names")]
    OtherEdition,
    #[error("its block {height} is not after block {anchor}, from which the genesis or checkpoint applies")]
    TooOld { height: u64, anchor: u64 },
    #[error("its blocks are out of order at block {0}")]
    OutOfOrder(u64),
    #[error("its block {0} does not match its commit certificate")]
    OtherBlock(u64),
    #[error("the sealers have not certified its block: {0}")]
    Certificate(#[from] CertificateError),
    #[error("its sealers after block {0} are not those that the block names")]
    OtherSealers(u64),
    #[error("its recovery document does not belong to block {0}")]
    OtherRecovery(u64),
    /// This is no sign of a forgery. The committee's signatures on a recovery cannot be checked without the group's state.
    #[error("the group was restarted at block {} by the recovery {}, which is not confirmed", .0.height, .0.digest)]
    UnconfirmedRecovery(RecoveredHeight),
    #[error("the recovery at block {} has abandoned its block, so the ledger no longer contains this transaction", .0.height)]
    Abandoned(RecoveredHeight),
    #[error("it has a recovery at block {0}, which would have abandoned the block of the checkpoint")]
    AbandonedCheckpoint(u64),
    #[error("it does not have the parent of block {0}")]
    OtherParent(u64),
    #[error("it leaves out a change of the sealers before block {0}")]
    MissingChange(u64),
    #[error("block {height} does not contain its {item}")]
    NotInBlock { item: &'static str, height: u64 },
}
