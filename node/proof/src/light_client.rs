//! Follows a group's sealers from one change to the next, and verifies the blocks that they certify.

use althing_consensus::Domains;
use althing_consensus::pbft::verify_certificate;
use althing_crypto::Suite;
use althing_types::recovery::RecoveredHeight;
use althing_types::{B256, CommitCertificate, Recovery, SealerSet};

use crate::{Certified, Change, ProofError};

/// What a verifier knows about a group: who certifies its blocks from some height on, and in which signing domain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LightClient {
    /// The group's genesis hash.
    pub genesis: B256,
    /// The height above which `sealers` decide the blocks.
    pub height: u64,
    pub sealers: SealerSet,
    /// The last recovery from a lost quorum, which determines the signing domain.
    pub recovery: Option<RecoveredHeight>,
}

impl LightClient {
    /// Verifies that a quorum of the present sealers has committed `block`, and returns its certificate.
    ///
    /// Only PBFT's certificates are accepted, which Aura has too. Those of Raft prove nothing if one sealer is dishonest.
    ///
    /// # Errors
    ///
    /// Fails if the block is older than these sealers, or its certificate is invalid.
    pub fn verify(&self, block: &Certified, suite: &dyn Suite) -> Result<CommitCertificate, ProofError> {
        self.require_later(block.header.number)?;
        let certificate = block.matching_certificate(suite.hash_fn())?;
        let domains = Domains::new(self.genesis, self.recovery);
        verify_certificate(&certificate, suite, domains, &self.sealers)?;
        Ok(certificate)
    }

    /// Verifies the next change of the sealers, and returns the state after it. `confirmed` has the
    /// recoveries that the user accepts.
    ///
    /// # Errors
    ///
    /// Fails if the change is out of order, is not certified, or is a recovery that is not confirmed.
    pub fn follow(
        &self,
        change: &Change,
        confirmed: &[RecoveredHeight],
        suite: &dyn Suite,
    ) -> Result<Self, ProofError> {
        self.require_later(change.block.header.number)?;
        let new = change.new_sealers(suite.hash_fn())?;
        let next = Self {
            genesis: self.genesis,
            height: new.first - 1,
            sealers: new.sealers,
            recovery: new.recovery.or(self.recovery),
        };
        let Some(recovery) = new.recovery else {
            self.verify(&change.block, suite)?;
            return Ok(next);
        };
        // A digest that the user has confirmed for another group must not give that group's sealers a say in this one.
        if Recovery::decode(&change.recovery)?.genesis != self.genesis {
            return Err(ProofError::OtherRecovery(recovery.height));
        }
        next.verify(&change.block, suite)?;
        if !confirmed.contains(&recovery) {
            return Err(ProofError::UnconfirmedRecovery(recovery));
        }
        Ok(next)
    }

    const fn require_later(&self, height: u64) -> Result<(), ProofError> {
        if height <= self.height {
            return Err(ProofError::OutOfOrder(height));
        }
        Ok(())
    }
}
