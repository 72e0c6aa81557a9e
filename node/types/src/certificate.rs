//! The commit certificate, which proves that a quorum of sealers committed a block. It is stored beside the block and
//! is not covered by the block hash (spec/ledger.md 2, 3).

use alloy_rlp::{RlpDecodable, RlpEncodable};

use crate::codec::{SEALERS_MAX, bounded};
use crate::{B256, Bytes, DecodeError};

/// The maximum length of a sealer's signature in bytes (r‖s, for P-256 or SM2).
pub const SIGNATURE_BYTES_MAX: usize = 64;

/// One sealer's signature over a vote.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct SealerSignature {
    /// The signer's index in the sealer set of the height that is voted on.
    pub sealer: u64,
    /// The signature, as the concatenation of r and s.
    pub signature: Bytes,
}

/// Proof that a block is final: the COMMIT signatures of a quorum of sealers from one view, sorted by sealer index.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct CommitCertificate {
    /// The block's height.
    pub height: u64,
    /// The consensus view (in Raft, the term) in which the block was committed.
    pub view: u64,
    /// The block's hash.
    pub block: B256,
    /// The sealers' signatures, at most one from each sealer.
    pub signatures: Vec<SealerSignature>,
}

impl CommitCertificate {
    /// Encodes the certificate as RLP.
    pub fn encode(&self) -> Vec<u8> {
        alloy_rlp::encode(self)
    }

    /// Decodes a certificate without verifying its signatures.
    ///
    /// # Errors
    ///
    /// Fails if the input is malformed, or longer than a certificate of the largest possible group.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        bounded(
            "a commit certificate",
            bytes,
            SEALERS_MAX * (SIGNATURE_BYTES_MAX + 16) + 128,
        )?;
        alloy_rlp::decode_exact(bytes).map_err(|e| DecodeError::malformed("a commit certificate", e))
    }
}
