//! The checks on a fetched block before it is executed. [`althing_consensus::Protocol::verify_certificate`] checks the signatures.

use althing_consensus::BlockSummary;
use althing_types::{B256, CommitCertificate, NodeId, SealerSet};

/// The reason why a fetched block cannot be the next block of this node's ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Misplaced {
    #[error("block {height} does not follow block {head}")]
    Height { height: u64, head: u64 },
    /// The block's parent is not this node's last block. This is the only error that an honest peer can cause, by being
    /// on another branch.
    #[error("block {height} has another parent")]
    Parent { height: u64 },
    #[error("the certificate of block {height} is another block's")]
    Certificate { height: u64 },
}

/// Checks that a block extends the head with this height and hash, and that the certificate names it.
pub fn check_place(
    (head, head_hash): (u64, B256),
    block: &BlockSummary,
    certificate: &CommitCertificate,
) -> Result<(), Misplaced> {
    let height = block.height;
    if height != head + 1 {
        return Err(Misplaced::Height { height, head });
    }
    if block.parent != head_hash {
        return Err(Misplaced::Parent { height });
    }
    if certificate.block != block.hash || certificate.height != height {
        return Err(Misplaced::Certificate { height });
    }
    Ok(())
}

/// Returns the height of a verified certificate if `node` is among its signers. [`crate::Abstention::cited`] uses it to
/// detect lost votes.
pub fn height_signed_by(node: &NodeId, certificate: &CommitCertificate, sealers: &SealerSet) -> Option<u64> {
    let own = sealers.index_of(node)? as u64;
    let is_signed = certificate.signatures.iter().any(|signature| signature.sealer == own);
    is_signed.then_some(certificate.height)
}

#[cfg(test)]
mod tests {
    use althing_types::certificate::SealerSignature;

    use super::*;

    #[test]
    fn certificate_cites_only_the_sealers_that_signed_it() {
        let nodes = [1, 2, 3, 4, 5].map(|number| NodeId::new([number; 64]));
        let sealers = SealerSet::new(nodes[..4].to_vec());
        let signatures = [0, 1, 3].map(|sealer| SealerSignature {
            sealer,
            signature: vec![].into(),
        });
        let certificate = CommitCertificate {
            height: 7,
            view: 0,
            block: B256::ZERO,
            signatures: signatures.into(),
        };
        let cited = nodes.map(|node| height_signed_by(&node, &certificate, &sealers));
        assert_eq!(cited, [Some(7), Some(7), None, Some(7), None]);
    }
}
