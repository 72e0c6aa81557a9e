//! Pure functions that find the height at which two ledgers diverge, and decide whether two blocks prove a fork.
//!
//! Blocks are best compared at the first height that differs, because there both have the same parent, which determines
//! their sealers. Above it, each branch may have its own sealers. A ledger that began with a snapshot may lack that
//! height, and its oldest block is compared instead.

use althing_consensus::{Domains, Protocol, RecoveredHeight};
use althing_crypto::Suite;
use althing_types::block::header_hash;
use althing_types::{B256, SealerSet};

use super::message::{BlockRef, Certified, PARTS};

/// The next step in the search for the height at which two ledgers diverge. It follows from the last message alone, so
/// a peer cannot make this node hold any state.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The ledgers diverge within the range that these sampled block hashes span, and the search continues there.
    Narrow(Vec<BlockRef>),
    /// The search has ended: this is the lowest height at which both ledgers have a block and the blocks differ.
    Parted(u64),
}

/// Returns the next search step for two ledgers that agree at height `agreed` and differ at height `differs`. `hash_at`
/// reads this node's ledger. Returns `None` if the range is invalid or a hash is unavailable.
pub(super) fn step(agreed: u64, differs: u64, hash_at: impl Fn(u64) -> Option<B256>) -> Option<Step> {
    let stride = match differs.checked_sub(agreed)? {
        0 | 1 => return (differs > 0).then_some(Step::Parted(differs)),
        distance => usize::try_from(distance.div_ceil(PARTS)).ok()?,
    };
    let heights = (agreed..differs).step_by(stride).chain([differs]);
    let block_refs = heights.map(|height| hash_at(height).map(|hash| BlockRef { height, hash }));
    block_refs.collect::<Option<_>>().map(Step::Narrow)
}

/// Compares a peer's sampled block hashes with this node's, and returns the next search step. Returns `None` if all
/// match or a local hash is unavailable.
pub(super) fn compare(block_refs: &[BlockRef], hash_at: impl Fn(u64) -> Option<B256>) -> Option<Step> {
    let mut agreed = None;
    for block_ref in block_refs {
        if hash_at(block_ref.height)? != block_ref.hash {
            return step(agreed.unwrap_or(block_ref.height), block_ref.height, hash_at);
        }
        agreed = Some(block_ref.height);
    }
    None
}

/// A certified block of this node's ledger, with the genesis hash, sealers and quorum-recovery document needed to
/// verify a certificate at its height.
#[derive(Debug)]
pub(super) struct Decided {
    pub(super) block: Certified,
    pub(super) genesis: B256,
    pub(super) sealers: SealerSet,
    /// The digest of the most recent quorum-recovery document at or below the block's height, if any.
    pub(super) recovery: Option<B256>,
}

impl Decided {
    pub(super) const fn height(&self) -> u64 {
        self.block.header.number
    }

    /// Returns whether `other` is a different block that the same sealers have validly certified at this height. A
    /// quorum-recovery document changes the signing domain, so a block that was certified under a different document
    /// does not count.
    pub(super) fn conflicts_with(&self, other: &Certified, protocol: &dyn Protocol, suite: &dyn Suite) -> bool {
        let Certified { header, certificate } = other;
        let height = self.height();
        let recovered = self.recovery.map(|digest| RecoveredHeight { height, digest });
        let domains = Domains::new(self.genesis, recovered);
        certificate.height == height
            && certificate.block != self.block.certificate.block
            && certificate.block == header_hash(header, suite.hash_fn())
            && (protocol.verify_certificate(certificate, suite, domains, &self.sealers)).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use althing_consensus::pbft::{Phase, Tag};
    use althing_consensus::protocol_of;
    use althing_crypto::{NodeKey, StandardSuite};
    use althing_types::certificate::SealerSignature;
    use althing_types::genesis::ConsensusKind;
    use althing_types::{CommitCertificate, Header, NodeId, U256};

    use super::*;

    const GENESIS: B256 = B256::repeat_byte(1);
    const PARENT: B256 = B256::repeat_byte(2);
    const RECOVERY: Option<B256> = Some(B256::repeat_byte(3));
    const HEIGHT: u64 = 6;

    /// The hashes of a ledger that is on its own branch from the height `parted`.
    fn ledger(branch: u64, parted: u64, head: u64) -> impl Fn(u64) -> Option<B256> + Copy {
        move |height| {
            let branch = if height < parted { 0 } else { branch };
            (height <= head).then(|| U256::from_limbs([height, branch, 0, 0]).into())
        }
    }

    #[test]
    fn search_ends_at_the_first_height_that_differs() {
        let short = (1..=40).flat_map(|head| (1..=head).map(move |parted| (parted, head)));
        for (parted, head) in short.chain([(1, 1 << 24), (7_654_321, 1 << 24), (1 << 24, 1 << 24)]) {
            let ledgers = [ledger(1, parted, head + 5), ledger(2, parted, head)];
            let mut next = step(0, head, ledgers[0]);
            let mut messages = 0;
            while let Some(Step::Narrow(block_refs)) = next {
                messages += 1;
                assert!(
                    block_refs.len() as u64 <= PARTS + 1 && messages <= 6,
                    "{parted} of {head}"
                );
                next = compare(&block_refs, ledgers[messages % 2]);
            }
            assert_eq!(next, Some(Step::Parted(parted)));
        }
    }

    #[test]
    fn block_refs_lead_nowhere_unless_one_differs() {
        let own = ledger(1, 5, 9);
        let block_refs = |heights: &[u64], of: &dyn Fn(u64) -> Option<B256>| -> Vec<BlockRef> {
            let block_ref = |&height| BlockRef {
                height,
                hash: of(height).unwrap(),
            };
            heights.iter().map(block_ref).collect()
        };
        let other = ledger(2, 5, u64::MAX);
        for block_refs in [vec![], block_refs(&[0, 9], &own), block_refs(&[0, u64::MAX], &other)] {
            assert_eq!(compare(&block_refs, own), None, "{block_refs:?}");
        }
        assert_eq!(step(0, 0, own), None);
        // A ledger from a snapshot may have no block on which the two agree.
        assert_eq!(compare(&block_refs(&[7, 9], &other), own), Some(Step::Parted(7)));
    }

    /// Four keys, in the order of their nodeIDs.
    fn keys(first: u8) -> Vec<Arc<dyn NodeKey>> {
        let keys = (first..first + 4).map(|byte| StandardSuite.node_key_of(&[byte; 32]).unwrap());
        let mut keys: Vec<_> = keys.collect();
        keys.sort_by_key(|key| key.public_key());
        keys
    }

    /// A block that the first three keys have certified. `content` tells blocks apart.
    fn certified(content: u64, parent_hash: B256, recovery: Option<B256>, keys: &[Arc<dyn NodeKey>]) -> Certified {
        let hash = StandardSuite.hash_fn();
        let height = HEIGHT;
        let header = Header {
            number: height,
            parent_hash,
            gas_used: content,
            ..Header::default()
        };
        let recovered = recovery.map(|digest| RecoveredHeight { height, digest });
        let tag = Tag {
            genesis: Domains::new(GENESIS, recovered).at(height, hash),
            height,
            view: 0,
            phase: Phase::Commit,
            subject: header_hash(&header, hash),
        };
        let signatures = (0..3).zip(keys).map(|(sealer, key)| SealerSignature {
            sealer,
            signature: key.sign(&tag.digest(hash)).to_vec().into(),
        });
        let certificate = CommitCertificate {
            height,
            view: 0,
            block: tag.subject,
            signatures: signatures.collect(),
        };
        Certified { header, certificate }
    }

    fn is_fork(recovery: Option<B256>, other: &Certified) -> bool {
        let own = Decided {
            block: certified(1, PARENT, recovery, &keys(1)),
            genesis: GENESIS,
            sealers: SealerSet::new(keys(1).iter().map(|key| NodeId::new(key.public_key())).collect()),
            recovery,
        };
        own.conflicts_with(other, protocol_of(ConsensusKind::Pbft), &StandardSuite)
    }

    #[test]
    fn only_a_quorum_s_other_block_is_a_fork() {
        let other = certified(2, PARENT, None, &keys(1));
        assert!(is_fork(None, &other));
        let own = certified(1, PARENT, None, &keys(1));
        let elsewhere = certified(2, B256::ZERO, None, &keys(1));
        assert!(is_fork(None, &elsewhere), "the branches have parted earlier");
        let mut relabelled = other.clone();
        relabelled
            .certificate
            .signatures
            .clone_from(&own.certificate.signatures);
        let with_false_header = Certified {
            certificate: elsewhere.certificate,
            ..other
        };
        for (name, claim) in [
            ("the same block", own),
            ("too few", certified(2, PARENT, None, &keys(1)[..2])),
            ("strangers", certified(2, PARENT, None, &keys(11))),
            ("signatures of the own block", relabelled),
            ("a header that is not the certified one", with_false_header),
        ] {
            assert!(!is_fork(None, &claim), "{name}");
        }
    }

    #[test]
    fn two_sides_of_a_recovery_are_no_fork() {
        let of = |recovery| certified(2, PARENT, recovery, &keys(1));
        assert!(!is_fork(None, &of(RECOVERY)) && !is_fork(RECOVERY, &of(None)));
        assert!(!is_fork(RECOVERY, &of(Some(B256::ZERO))));
        assert!(is_fork(RECOVERY, &of(RECOVERY)), "two blocks under one recovery are");
    }
}
