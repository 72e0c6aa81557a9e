//! The roots of trust against which a node verifies a ledger, whether it comes from peers, a backup or an external
//! database (spec/ledger.md 10, ADR 0099).
//!
//! A ledger must contain the block of the node's *checkpoint*, a recent block that it is configured to trust, and
//! exactly the recoveries that its administrator has installed.

use std::sync::Arc;

use althing_consensus::{Domains, OtherBranch, Protocol, RecoveredHeight};
use althing_crypto::Suite;
use althing_types::{B256, Checkpoint, CommitCertificate, HashFn, Recovery, SealerSet};

/// What a node believes without proof: its genesis, its trusted checkpoint, and the quorum-recovery documents that its
/// administrator has installed.
#[derive(Clone, Debug)]
pub struct Trust {
    protocol: &'static dyn Protocol,
    suite: Arc<dyn Suite>,
    genesis: B256,
    genesis_height: u64,
    anchor: Option<Anchor>,
    recoveries: Vec<RecoveredHeight>,
}

/// The trusted block that a ledger must contain: the node's configured checkpoint or, if a recovery from quorum loss
/// has abandoned that block, the last block before the recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anchor {
    pub height: u64,
    pub hash: B256,
    /// The sealers of the next block.
    pub sealers: SealerSet,
}

/// The reason why a chain from a peer, a backup or an external database is not accepted. Only [`Unproven::False`] shows
/// that the source lies.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unproven {
    #[error("{0}")]
    False(String),
    #[error(
        "its block {} carries recovery {}, which is not installed on this node; if the other agencies confirm it, put the group's newest \
         recovery document into spec.recovery",
        .0.height, .0.digest
    )]
    NotInstalled(RecoveredHeight),
    #[error(
        "its block {} does not carry recovery {}, which is installed on this node; compare spec.recovery with the other agencies",
        .0.height, .0.digest
    )]
    Without(RecoveredHeight),
    #[error("its chain does not contain this node's checkpoint at block {0} (docs/guides/history.md)")]
    MissesCheckpoint(u64),
}

impl Trust {
    /// Combines a node's trusted checkpoint and its installed quorum-recovery document. Both must belong to the group
    /// whose genesis block has the hash `genesis` and the height `genesis_height`.
    pub fn new(
        protocol: &'static dyn Protocol,
        suite: Arc<dyn Suite>,
        genesis: B256,
        genesis_height: u64,
        checkpoint: Option<&Checkpoint>,
        installed: Option<&Recovery>,
    ) -> Self {
        let recoveries = installed.map(|it| it.vouched(suite.hash_fn())).unwrap_or_default();
        let anchor = checkpoint.map(|checkpoint| match installed {
            Some(recovery) if checkpoint.is_abandoned_by(&recoveries) => Anchor {
                height: recovery.height,
                hash: recovery.block,
                sealers: recovery.sealers.clone(),
            },
            _ => Anchor {
                height: checkpoint.height,
                hash: checkpoint.hash,
                sealers: checkpoint.sealers.clone(),
            },
        });
        Self {
            protocol,
            suite,
            genesis,
            genesis_height,
            anchor,
            recoveries,
        }
    }

    /// Returns the height of the first block that the sealers of the genesis decide.
    pub(crate) const fn first_sealed(&self) -> u64 {
        self.genesis_height + 1
    }

    /// Returns the block that a ledger must contain, or `None` if the node has only its genesis.
    pub const fn anchor(&self) -> Option<&Anchor> {
        self.anchor.as_ref()
    }

    /// Returns the height of the trusted checkpoint block, or that of the genesis block without one. Certificates up to
    /// that height prove nothing, because former sealers may have made them.
    pub fn height(&self) -> u64 {
        self.anchor.as_ref().map_or(self.genesis_height, |anchor| anchor.height)
    }

    /// Returns the installed quorum-recovery documents, oldest first. A chain must have these and no others (ADR 0016).
    pub fn recoveries(&self) -> &[RecoveredHeight] {
        &self.recoveries
    }

    pub(crate) fn hash_fn(&self) -> HashFn {
        self.suite.hash_fn()
    }

    /// Checks that the block at `height` carries the quorum-recovery document that is installed for that height, or
    /// none if none is. `carried` is the digest of the recovery in the block.
    pub fn check_recovery(&self, height: u64, carried: Option<B256>) -> Result<(), Unproven> {
        let installed = self.recoveries.iter().find(|it| it.height == height);
        OtherBranch::check(installed.map(|it| it.digest), carried).map_err(|other| match other {
            OtherBranch::Without(digest) => Unproven::Without(RecoveredHeight { height, digest }),
            OtherBranch::NotInstalled(digest) => Unproven::NotInstalled(RecoveredHeight { height, digest }),
        })
    }

    /// Verifies that a quorum of `sealers` has signed the certificate, and that it does not contradict the trusted
    /// checkpoint. `recovered` is the last recovery from quorum loss up to its height, which determines the signing
    /// domain.
    pub fn check_certificate(
        &self,
        certificate: &CommitCertificate,
        sealers: &SealerSet,
        recovered: Option<RecoveredHeight>,
    ) -> Result<(), Unproven> {
        let height = certificate.height;
        let domains = Domains::new(self.genesis, recovered);
        self.protocol
            .verify_certificate(certificate, &*self.suite, domains, sealers)
            .map_err(|error| Unproven::False(format!("the certificate of block {height}: {error}")))?;
        match &self.anchor {
            Some(anchor) if anchor.height == height && anchor.hash != certificate.block => {
                Err(Unproven::MissesCheckpoint(height))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_consensus::pbft::{PbftProtocol, Phase, Tag};
    use althing_crypto::StandardSuite;
    use althing_types::NodeId;
    use althing_types::certificate::SealerSignature;

    use super::*;

    #[test]
    fn valid_certificate_is_refused_if_it_contradicts_the_checkpoint() {
        let genesis = B256::repeat_byte(1);
        let key = StandardSuite.node_key_of(&[1; 32]).unwrap();
        let sealers = SealerSet::new(vec![NodeId::new(key.public_key())]);
        let checkpoint = Checkpoint {
            height: 7,
            hash: B256::repeat_byte(7),
            unix_ms: 0,
            sealers: sealers.clone(),
            recoveries: vec![],
        };
        let trust = Trust::new(
            &PbftProtocol,
            Arc::new(StandardSuite),
            genesis,
            0,
            Some(&checkpoint),
            None,
        );
        let check = |height, block| {
            let tag = Tag {
                genesis,
                height,
                view: 0,
                phase: Phase::Commit,
                subject: block,
            };
            let signature = key.sign(&tag.digest(trust.hash_fn())).to_vec().into();
            let certificate = CommitCertificate {
                height,
                view: 0,
                block,
                signatures: vec![SealerSignature { sealer: 0, signature }],
            };
            trust.check_certificate(&certificate, &sealers, None)
        };
        let other = B256::repeat_byte(8);
        assert_eq!(check(7, checkpoint.hash), Ok(()));
        assert_eq!(check(7, other), Err(Unproven::MissesCheckpoint(7)));
        assert_eq!(check(8, other), Ok(()));
    }
}
