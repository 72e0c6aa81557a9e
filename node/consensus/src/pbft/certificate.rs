//! Certificates, which collect a quorum's votes for one block. A certificate of PREPAREs proves a lock during view
//! changes. A certificate of COMMITs proves the decision, and is stored with the block.

use alloy_primitives::{B256, Bytes};
use althing_crypto::Suite;
use althing_types::{CommitCertificate, SealerSet, certificate::SealerSignature};

use super::{FAULT_MODEL, Phase, SignedBy, Tag};
use crate::certificate::verify_quorum;
use crate::{CertificateError, Domains, Slot};

/// PREPARE or COMMIT signatures for one block of one round, ascending by sealer and each sealer at most once.
///
/// It names its sealers by nodeID, so that signatures can be checked before the set of its height is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoteCertificate {
    pub slot: Slot,
    /// The kind of the collected votes: [`Phase::Prepare`] or [`Phase::Commit`].
    pub phase: Phase,
    pub block: B256,
    pub votes: Vec<SignedBy>,
}

impl VoteCertificate {
    /// Returns whether the votes are sorted by sealer, with no sealer repeated.
    pub fn is_ordered(&self) -> bool {
        self.votes.is_sorted_by(|a, b| a.sealer < b.sealer)
    }

    /// Counts the certificate's votes whose signers are in `sealers`.
    pub fn signers_in(&self, sealers: &SealerSet) -> usize {
        self.votes.iter().filter(|vote| sealers.contains(&vote.sealer)).count()
    }

    /// Converts the certificate to the form that is stored with the block, which names signers by their index in
    /// `sealers`. Signers outside the set are left out.
    pub fn to_commit_certificate(&self, sealers: &SealerSet) -> CommitCertificate {
        let signature = |vote: &SignedBy| {
            let sealer = u64::try_from(sealers.index_of(&vote.sealer)?).ok()?;
            Some(SealerSignature {
                sealer,
                signature: Bytes::copy_from_slice(&vote.signature),
            })
        };
        let signatures = self.votes.iter().filter_map(signature).collect();
        CommitCertificate {
            height: self.slot.height,
            view: self.slot.view,
            block: self.block,
            signatures,
        }
    }

    /// Converts a stored certificate, given the sealers of its height. Signatures with an invalid index or length are left out.
    pub fn from_commit_certificate(certificate: &CommitCertificate, sealers: &SealerSet) -> Self {
        let vote = |signature: &SealerSignature| {
            let sealer = *sealers.get(usize::try_from(signature.sealer).ok()?)?;
            Some(SignedBy {
                sealer,
                signature: signature.signature[..].try_into().ok()?,
            })
        };
        Self {
            slot: Slot {
                height: certificate.height,
                view: certificate.view,
            },
            phase: Phase::Commit,
            block: certificate.block,
            votes: certificate.signatures.iter().filter_map(vote).collect(),
        }
    }
}

/// Verifies that a quorum of `sealers` committed the block that the certificate names. The caller compares that block
/// with its own.
///
/// The result depends only on the certificate, the signing domain and the sealers of that height, and never on expiry
/// dates, revocation lists or the clock (spec/ledger.md 3).
///
/// # Errors
///
/// Fails if there are too few signatures, the signers are unordered or unknown, or any signature is invalid, even one
/// beyond the quorum.
pub fn verify_certificate(
    certificate: &CommitCertificate,
    suite: &dyn Suite,
    domains: impl Into<Domains>,
    sealers: &SealerSet,
) -> Result<(), CertificateError> {
    let CommitCertificate {
        height, view, block, ..
    } = *certificate;
    let digest = Tag {
        genesis: domains.into().at(height, suite.hash_fn()),
        height,
        view,
        phase: Phase::Commit,
        subject: block,
    }
    .digest(suite.hash_fn());
    verify_quorum(certificate, &digest, suite, sealers, FAULT_MODEL)
}
