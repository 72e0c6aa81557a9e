//! Follows the sealers from the genesis, so that a certificate of any height can be judged without the blocks before it.

use std::sync::Arc;

use althing_consensus::{Domains, Protocol, RecoveredHeight};
use althing_crypto::Suite;
use althing_types::block::header_hash;
use althing_types::codec::SEALERS_MAX;
use althing_types::{B256, CommitCertificate, NodeId, Recovery, SealerSet, SnapshotMark};

use super::wire::{Certified, Change};

/// Former sealers can certify changes without end.
const SETS_MAX: usize = 20_000;

/// The sets of sealers that one peer has proved.
#[derive(Clone, Debug)]
pub struct Lineage {
    protocol: &'static dyn Protocol,
    suite: Arc<dyn Suite>,
    genesis: B256,
    initial: SealerSet,
    /// The recoveries that this node's administrator has installed: no others are crossed, and none is passed over (ADR 0056).
    vouched: Vec<RecoveredHeight>,
    sets: Vec<Set>,
}

#[derive(Clone, Debug)]
struct Set {
    first: u64,
    sealers: SealerSet,
    recovery: Option<B256>,
    proof: Vec<u8>,
}

impl Set {
    const fn is_recovery_at(&self, height: u64) -> bool {
        self.first == height && self.recovery.is_some()
    }
}

/// Why a peer's word is not taken. Only [`Unproven::False`] shows that it lies.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unproven {
    #[error("{0}")]
    False(String),
    #[error(
        "its block {} carries recovery {}, which is not installed on this node; if the other agencies confirm it, put the group's \
         newest document into spec.recovery", .0.height, .0.digest
    )]
    NotInstalled(RecoveredHeight),
    #[error(
        "its block {} does not carry recovery {}, which is installed on this node; compare spec.recovery with the other agencies",
        .0.height, .0.digest
    )]
    Without(RecoveredHeight),
}

fn lie(why: impl ToString) -> Unproven {
    Unproven::False(why.to_string())
}

impl Lineage {
    /// `genesis` is the genesis hash, and `installed` the node's recovery document for it.
    pub fn new(
        protocol: &'static dyn Protocol,
        suite: Arc<dyn Suite>,
        genesis: B256,
        initial: SealerSet,
        installed: Option<&Recovery>,
    ) -> Self {
        let mut vouched = installed.map(|it| it.earlier.clone()).unwrap_or_default();
        vouched.extend(installed.map(|it| RecoveredHeight {
            height: it.recovered_height(),
            digest: it.digest(suite.hash_fn()),
        }));
        Self {
            protocol,
            suite,
            genesis,
            initial,
            vouched,
            sets: Vec::new(),
        }
    }

    /// The height at which the last set begins; 0 without a change.
    pub fn last_change(&self) -> u64 {
        self.sets.last().map_or(0, |set| set.first)
    }

    /// The sets of the heights up to `height + 1`, as the block of `height` left them: the first height, the sealers and the encoded [`Change`].
    pub fn changes(&self, height: u64) -> impl Iterator<Item = (u64, &SealerSet, &[u8])> {
        let is_known = move |set: &&Set| set.first <= height + u64::from(set.recovery.is_none());
        let known = self.sets.iter().filter(is_known);
        known.map(|set| (set.first, &set.sealers, &set.proof[..]))
    }

    /// Whether the block of this height carries a proven recovery.
    pub fn has_recovery_at(&self, height: u64) -> bool {
        self.set_at(height).is_some_and(|set| set.is_recovery_at(height))
    }

    /// Adds the next change.
    pub fn follow(&mut self, change: &Change) -> Result<(), Unproven> {
        let set = if change.recovery.is_empty() {
            self.named(change)?
        } else {
            self.recovered(change)?
        };
        if set.first <= self.last_change() || self.sets.len() == SETS_MAX {
            return Err(lie("its changes of sealers do not ascend, or do not end"));
        }
        self.sets.push(set);
        Ok(())
    }

    fn named(&self, change: &Change) -> Result<Set, Unproven> {
        self.check(&change.block)?;
        let height = change.block.header.number;
        let nodes = change.sealers.as_chunks().0.iter().take(SEALERS_MAX);
        let sealers = SealerSet::new(nodes.copied().map(NodeId::new).collect());
        if sealers.hash(self.suite.hash_fn()) != change.block.section.next_sealers
            || change.sealers.len() != 64 * sealers.len()
        {
            return Err(lie(format!(
                "its sealers after block {height} are not those that the block names"
            )));
        }
        // Every certified block names its next sealers. A ledger lists a set again only after the block of its recovery.

        if sealers == *self.sealers_at(height) && !self.has_recovery_at(height) {
            return Err(lie(format!("its block {height} does not change the sealers")));
        }
        Ok(Set {
            first: height.saturating_add(1),
            sealers,
            recovery: None,
            proof: alloy_rlp::encode(change),
        })
    }

    /// The committee's signatures cannot be checked without the state before. The administrator's word stands for them.
    fn recovered(&self, change: &Change) -> Result<Set, Unproven> {
        let (document, header) = (Recovery::decode(&change.recovery).map_err(lie)?, &change.block.header);
        let recovered = RecoveredHeight {
            height: header.number,
            digest: document.digest(self.suite.hash_fn()),
        };
        if (document.recovered_height(), document.block) != (header.number, header.parent_hash)
            || !change.sealers.is_empty()
        {
            return Err(lie(format!("its recovery is not that of block {}", header.number)));
        }
        if !self.vouched.contains(&recovered) {
            return Err(Unproven::NotInstalled(recovered));
        }
        self.verify(&self.certificate(&change.block)?, &document.sealers, Some(recovered))?;
        Ok(Set {
            first: header.number,
            sealers: document.sealers,
            recovery: Some(recovered.digest),
            proof: alloy_rlp::encode(change),
        })
    }

    /// Requires that the sealers of a block's height have certified it.
    pub fn check(&self, block: &Certified) -> Result<(), Unproven> {
        self.check_certificate(&self.certificate(block)?)
    }

    /// The same for a certificate alone. The caller compares the block that it names.
    pub fn check_certificate(&self, certificate: &CommitCertificate) -> Result<(), Unproven> {
        let height = certificate.height;
        if let Some(missed) = self.missed_recovery(height) {
            return Err(Unproven::Without(missed));
        }
        let recovered = self.vouched.iter().rfind(|it| it.height <= height).copied();
        self.verify(certificate, self.sealers_at(height), recovered)
    }

    /// The first installed recovery up to this height that the peer has not proved.
    fn missed_recovery(&self, height: u64) -> Option<RecoveredHeight> {
        let is_crossed = |it: &RecoveredHeight| {
            self.set_at(it.height)
                .is_some_and(|set| set.recovery == Some(it.digest))
        };
        self.vouched
            .iter()
            .find(|it| it.height <= height && !is_crossed(it))
            .copied()
    }

    fn sealers_at(&self, height: u64) -> &SealerSet {
        self.set_at(height).map_or(&self.initial, |set| &set.sealers)
    }

    fn set_at(&self, height: u64) -> Option<&Set> {
        let begun = self.sets.partition_point(|set| set.first <= height);
        self.sets.get(begun.checked_sub(1)?)
    }

    /// The certificate, if it names this header and section.
    fn certificate(&self, block: &Certified) -> Result<CommitCertificate, Unproven> {
        let (hash, height) = (self.suite.hash_fn(), block.header.number);
        let certificate = CommitCertificate::decode(&block.certificate).map_err(lie)?;
        if (certificate.height, certificate.block) != (height, header_hash(&block.header, hash))
            || block.header.extra_data[..] != block.section.hash(hash)[..]
        {
            return Err(lie(format!("its block {height} is not the one of its certificate")));
        }
        Ok(certificate)
    }

    fn verify(
        &self,
        certificate: &CommitCertificate,
        sealers: &SealerSet,
        recovered: Option<RecoveredHeight>,
    ) -> Result<(), Unproven> {
        let domains = Domains::new(self.genesis, recovered);
        let verified = self
            .protocol
            .verify_certificate(certificate, &*self.suite, domains, sealers);
        verified.map_err(lie)
    }

    /// Whether all that `other` has proved is true according to this. The heights of the changes may differ: where two sets share
    /// a quorum, any peer can pass a later block off as the change.
    fn includes(&self, other: &Self) -> bool {
        let has = |set: &Set| {
            let own = self.set_at(set.first).filter(|own| own.is_recovery_at(set.first));
            match own {
                // A recovery replaces the set that the block before it has named.
                Some(own) => set.recovery.is_none() || set.recovery == own.recovery,
                None => set.recovery.is_none() && *self.sealers_at(set.first) == set.sealers,
            }
        };
        other.sets.iter().all(has)
    }
}

/// All that one peer has proved.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub peer: NodeId,
    pub lineage: Lineage,
    /// The block that marks its snapshot. Without one, or if its changes break off, the peer only judges the offers of others.
    pub offer: Option<Certified>,
}

/// The snapshot to fetch.
#[derive(Clone, Debug)]
pub struct Choice {
    pub lineage: Lineage,
    /// The height of the block with the mark.
    pub marked_at: u64,
    pub mark: SnapshotMark,
}

type Failed = Vec<(NodeId, Unproven)>;

/// Takes the newest offer that the sealers of its height have certified, according to the lineage that has the changes of all others.
/// Former sealers keep their keys, so one peer that proves their removal outweighs any number that leave it out.
///
/// Also returns the peers whose offers fail. The error names two peers that have proved different chains.
pub fn choose(candidates: &[Candidate]) -> Result<(Option<Choice>, Failed), Box<[NodeId; 2]>> {
    // Of two that include each other, the longer has the set that a ledger lists again after a recovery.
    let mut ascending = Vec::from_iter(candidates);
    ascending.sort_by_key(|it| it.lineage.sets.len());
    let fullest = ascending
        .into_iter()
        .reduce(|best, it| if it.lineage.includes(&best.lineage) { it } else { best });
    let Some(fullest) = fullest else {
        return Ok((None, Vec::new()));
    };
    if let Some(other) = candidates.iter().find(|it| !fullest.lineage.includes(&it.lineage)) {
        return Err(Box::new([fullest.peer, other.peer]));
    }
    let (mut proven, mut failed) = (Vec::new(), Vec::new());
    for Candidate { peer, offer, lineage } in candidates {
        let Some(offer) = offer else { continue };
        // A peer on an abandoned branch may be honest, although its offer fails under the recovery that the others prove.
        if let Some(missed) = lineage.missed_recovery(offer.header.number) {
            failed.push((*peer, Unproven::Without(missed)));
            continue;
        }
        let mark = offer.section.snapshot.ok_or_else(|| lie("its offer marks no snapshot"));
        match fullest.lineage.check(offer).and(mark) {
            Ok(mark) => proven.push((offer.header.number, mark, *peer)),
            Err(why) => failed.push((*peer, why)),
        }
    }
    let Some(&(marked_at, mark, peer)) = proven.iter().max_by_key(|(height, ..)| *height) else {
        return Ok((None, failed));
    };
    if let Some((.., other)) = proven.iter().find(|it| it.0 == marked_at && it.1 != mark) {
        return Err(Box::new([peer, *other]));
    }
    let choice = Choice {
        lineage: fullest.lineage.clone(),
        marked_at,
        mark,
    };
    Ok((Some(choice), failed))
}
