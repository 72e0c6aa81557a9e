//! A block's header with its commit certificate, and the change of sealers that such a block can prove. Proofs and joining
//! nodes use the same encoding and the same checks.

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::block::header_hash;
use althing_types::codec::SEALERS_MAX;
use althing_types::recovery::RecoveredHeight;
use althing_types::{B256, Bytes, CommitCertificate, HashFn, Header, NodeId, Recovery, SealerSet, Section};

use crate::ProofError;

/// A block's header and extra header fields (its section) with its commit certificate, but without its transactions.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Certified {
    pub header: Header,
    pub section: Section,
    /// The block's commit certificate. It stays encoded here, because only its own decoder enforces its size limits.
    pub certificate: Bytes,
}

impl Certified {
    /// Decodes the commit certificate, without verifying its signatures.
    ///
    /// # Errors
    ///
    /// Fails if the certificate is malformed or names another block, or if the header does not have the hash of the section.
    pub fn matching_certificate(&self, hash: HashFn) -> Result<CommitCertificate, ProofError> {
        let height = self.header.number;
        let certificate = CommitCertificate::decode(&self.certificate)?;
        if (certificate.height, certificate.block) != (height, header_hash(&self.header, hash))
            || self.header.extra_data[..] != self.section.hash(hash)[..]
        {
            return Err(ProofError::OtherBlock(height));
        }
        Ok(certificate)
    }
}

/// The proof that the sealer set changed at a certified block.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Change {
    /// The block that names the new sealers for the next height, or that carries the quorum-recovery document which
    /// appoints them.
    pub block: Certified,
    /// The concatenated nodeIDs of the new sealers; empty if a quorum-recovery document names them.
    pub sealers: Bytes,
    /// The encoded quorum-recovery document that changed the sealers; empty for an ordinary change.
    pub recovery: Bytes,
}

/// The sealers that a [`Change`] claims to put into office.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewSealers {
    /// The height of the first block that they decide.
    pub first: u64,
    pub sealers: SealerSet,
    /// The recovery that has appointed them. They then certify the change's own block, which the former sealers do otherwise.
    pub recovery: Option<RecoveredHeight>,
}

/// Decodes joined nodeIDs. Returns `None` unless they are a sealer set in its order, and have the hash `expected`.
pub fn sealers_with_hash(joined: &[u8], expected: B256, hash: HashFn) -> Option<SealerSet> {
    let nodes = joined.as_chunks().0.iter().take(SEALERS_MAX);
    let sealers = SealerSet::new(nodes.copied().map(NodeId::new).collect());
    // The second hash rules out another order, repeats and further bytes.
    (!sealers.is_empty() && sealers.hash(hash) == expected && hash(joined) == expected).then_some(sealers)
}

impl Change {
    /// Decodes the new sealers, without verifying the certificate of the block.
    ///
    /// # Errors
    ///
    /// Fails if the block does not name those sealers, or does not follow the block that the recovery document names.
    pub fn new_sealers(&self, hash: HashFn) -> Result<NewSealers, ProofError> {
        let header = &self.block.header;
        if self.recovery.is_empty() {
            let sealers = sealers_with_hash(&self.sealers, self.block.section.next_sealers, hash);
            let sealers = sealers.ok_or(ProofError::OtherSealers(header.number))?;
            return Ok(NewSealers {
                first: header.number.saturating_add(1),
                sealers,
                recovery: None,
            });
        }
        let document = Recovery::decode(&self.recovery)?;
        if (document.height.checked_add(1), document.block) != (Some(header.number), header.parent_hash)
            || !self.sealers.is_empty()
        {
            return Err(ProofError::OtherRecovery(header.number));
        }
        let recovery = RecoveredHeight {
            height: header.number,
            digest: document.digest(hash),
        };
        Ok(NewSealers {
            first: header.number,
            sealers: document.sealers,
            recovery: Some(recovery),
        })
    }
}
