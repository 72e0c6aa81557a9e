//! Verification of commit certificates: the signatures by which a quorum of sealers committed a block. All protocols
//! use the same format, and differ in the signed digest and the size of the quorum.

use alloy_primitives::B256;
use althing_crypto::Suite;
use althing_types::{CommitCertificate, FaultModel, SealerSet};

use crate::CertificateError;

/// Verifies that a quorum of `sealers` signed `digest`. Every signature must be valid, also beyond quorum.
pub(crate) fn verify_quorum(
    certificate: &CommitCertificate,
    digest: &B256,
    suite: &dyn Suite,
    sealers: &SealerSet,
    model: FaultModel,
) -> Result<(), CertificateError> {
    let height = certificate.height;
    let found = certificate.signatures.len();
    let quorum = model.quorum(sealers.len());
    if found < quorum {
        return Err(CertificateError::TooFew { height, found, quorum });
    }
    // Strictly ascending indices rule out duplicates, so the length above counted distinct sealers.
    let mut previous = None;
    let mut signers = Vec::new();
    for sealer in certificate.signatures.iter().map(|signature| signature.sealer) {
        if previous.replace(sealer) >= Some(sealer) {
            return Err(CertificateError::Unordered { height, sealer });
        }
        let node = usize::try_from(sealer).ok().and_then(|index| sealers.get(index));
        signers.push(node.ok_or(CertificateError::NoSuchSealer {
            height,
            sealer,
            sealers: sealers.len(),
        })?);
    }
    for (node, signature) in signers.into_iter().zip(&certificate.signatures) {
        suite
            .verify_node(node.as_bytes(), digest, &signature.signature)
            .map_err(|_| CertificateError::Signature {
                height,
                node: Box::new(*node),
            })?;
    }
    Ok(())
}
