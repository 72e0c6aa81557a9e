//! Verifies the changes of the sealer set from the genesis on, so that a commit certificate of any height can be
//! checked without the blocks before it. It also compares the peers' histories to choose a snapshot.

use althing_consensus::RecoveredHeight;
use althing_proof::{Certified, Change, NewSealers};
use althing_types::block::header_hash;
use althing_types::snapshot::sealer_history_hash;
use althing_types::{B256, CommitCertificate, NodeId, SealerSet, SnapshotCommitment, Snapshots};

use crate::trust::{Trust, Unproven};

/// The maximum number of sealer set changes accepted from one peer. Former sealers could otherwise certify an endless
/// series of them.
const SETS_MAX: usize = 20_000;

/// The sequence of sealer sets since the genesis, as far as one peer has proved it.
#[derive(Clone, Debug)]
pub struct SealerHistory {
    trust: Trust,
    initial: SealerSet,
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

fn lie(why: impl ToString) -> Unproven {
    Unproven::False(why.to_string())
}

impl SealerHistory {
    /// Creates a history that has only `initial`, the sealers of the genesis.
    pub const fn new(trust: Trust, initial: SealerSet) -> Self {
        Self {
            trust,
            initial,
            sets: Vec::new(),
        }
    }

    /// Verifies a block that a peer offers as proof of the snapshot at height `base`, and returns its snapshot
    /// commitment.
    ///
    /// # Errors
    ///
    /// Fails if the block is not certified, has no commitment, or commits to other sealer sets than this history has up
    /// to `base`.
    pub fn check_offer(&self, offer: &Certified, base: u64) -> Result<SnapshotCommitment, Unproven> {
        self.check(offer)?;
        let commitment = offer
            .section
            .snapshot
            .ok_or_else(|| lie("the block that it offers has no snapshot commitment (the hash of a snapshot)"))?;
        let sets = self
            .sets
            .iter()
            .filter(|set| set.first <= base)
            .map(|set| (set.first, &set.sealers));
        // Former sealers could otherwise invent a past that ends with the true sealers.
        let initial = (self.trust.first_sealed(), &self.initial);
        if sealer_history_hash([initial].into_iter().chain(sets), self.trust.hash_fn()) != commitment.sealers {
            return Err(lie(
                "its history of sealer changes does not match the hash in its snapshot",
            ));
        }
        Ok(commitment)
    }

    /// Returns the first height of the latest sealer set, or 0 if the sealers never changed.
    pub fn last_change(&self) -> u64 {
        self.sets.last().map_or(0, |set| set.first)
    }

    /// Returns the changes of sealers that are known once the block at `height` is committed, including one that it
    /// names for the next block. Each has its first height, the new sealers and the encoded [`Change`].
    pub fn changes(&self, height: u64) -> impl Iterator<Item = (u64, &SealerSet, &[u8])> {
        let is_known = move |set: &&Set| set.first <= height + u64::from(set.recovery.is_none());
        let known = self.sets.iter().filter(is_known);
        known.map(|set| (set.first, &set.sealers, &set.proof[..]))
    }

    /// Returns whether this history proves that the block at `height` carries a quorum-recovery document.
    fn has_recovery_at(&self, height: u64) -> bool {
        self.set_at(height).is_some_and(|set| set.is_recovery_at(height))
    }

    /// Verifies the next change of the sealer set and appends it. Fails if it is not proved, is out of order, or
    /// exceeds the limit on changes.
    pub fn follow(&mut self, change: &Change) -> Result<(), Unproven> {
        let NewSealers {
            first,
            sealers,
            recovery,
        } = change.new_sealers(self.trust.hash_fn()).map_err(lie)?;
        match recovery {
            None => self.check_named(&change.block, &sealers)?,
            Some(recovered) => self.check_recovered(&change.block, &sealers, recovered)?,
        }
        if first <= self.last_change() || self.sets.len() == SETS_MAX {
            return Err(lie("its sealer changes are not in ascending order, or are too many"));
        }
        self.sets.push(Set {
            first,
            sealers,
            recovery: recovery.map(|it| it.digest),
            proof: alloy_rlp::encode(change),
        });
        Ok(())
    }

    /// Verifies a `block` that names other `sealers` for the next height.
    fn check_named(&self, block: &Certified, sealers: &SealerSet) -> Result<(), Unproven> {
        self.check(block)?;
        let height = block.header.number;
        // Every certified block names its next sealers. A ledger lists a set again only after the block of its recovery.
        if sealers == self.sealers_at(height) && !self.has_recovery_at(height) {
            return Err(lie(format!("its block {height} does not change the sealers")));
        }
        Ok(())
    }

    /// Verifies the first `block` of the `sealers` that a quorum-recovery document has appointed. The committee's
    /// signatures cannot be checked without the preceding state, so the recovery is accepted only if the administrator
    /// has installed it.
    fn check_recovered(
        &self,
        block: &Certified,
        sealers: &SealerSet,
        recovered: RecoveredHeight,
    ) -> Result<(), Unproven> {
        self.trust.check_recovery(recovered.height, Some(recovered.digest))?;
        self.trust
            .check_certificate(&self.certificate(block)?, sealers, Some(recovered))
    }

    /// Verifies that the block's certificate matches its header, and is signed by a quorum of the sealers that this
    /// history has at its height.
    pub fn check(&self, block: &Certified) -> Result<(), Unproven> {
        self.check_certificate(&self.certificate(block)?)
    }

    /// Verifies a commit certificate against the sealers that this history has at its height. The caller compares the
    /// block that it names.
    ///
    /// # Errors
    ///
    /// Fails if the signatures are invalid, or the history lacks an installed quorum-recovery document or contradicts
    /// the trusted checkpoint.
    pub fn check_certificate(&self, certificate: &CommitCertificate) -> Result<(), Unproven> {
        let height = certificate.height;
        if let Some(missed) = self.missed_recovery(height) {
            return Err(Unproven::Without(missed));
        }
        let recovered = self.trust.recoveries().iter().rfind(|it| it.height <= height).copied();
        // A later recovery names its own sealers, so those of the checkpoint do not matter above it.
        if let Some(anchor) = self.trust.anchor()
            && height > anchor.height
            && recovered.is_none_or(|it| it.height <= anchor.height)
            && *self.sealers_at(anchor.height + 1) != anchor.sealers
        {
            return Err(Unproven::MissesCheckpoint(anchor.height));
        }
        self.trust
            .check_certificate(certificate, self.sealers_at(height), recovered)
    }

    /// Returns the first installed quorum-recovery document up to `height` that this history does not contain.
    fn missed_recovery(&self, height: u64) -> Option<RecoveredHeight> {
        let is_crossed = |it: &RecoveredHeight| {
            self.set_at(it.height)
                .is_some_and(|set| set.recovery == Some(it.digest))
        };
        self.trust
            .recoveries()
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

    fn certificate(&self, block: &Certified) -> Result<CommitCertificate, Unproven> {
        block.matching_certificate(self.trust.hash_fn()).map_err(lie)
    }

    /// Returns whether this history agrees with every sealer set that `other` has proved above the trusted checkpoint.
    /// The heights of the changes may differ: where two sets share a quorum, any peer can pass a later block off as the
    /// change.
    fn includes(&self, other: &Self) -> bool {
        let has = |set: &Set| {
            let own = self.set_at(set.first).filter(|own| own.is_recovery_at(set.first));
            match own {
                // A recovery replaces the set that the block before it has named.
                Some(own) => set.recovery.is_none() || set.recovery == own.recovery,
                None => set.recovery.is_none() && *self.sealers_at(set.first) == set.sealers,
            }
        };
        other.sets_above_checkpoint().all(has)
    }

    fn sets_above_checkpoint(&self) -> impl Iterator<Item = &Set> {
        self.sets.iter().filter(|set| set.first > self.trust.height() + 1)
    }
}

/// One peer's input to the choice of a snapshot: the sealer changes that it has proved, and the snapshot that it
/// offers.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub peer: NodeId,
    pub sealer_history: SealerHistory,
    /// The block that commits to the peer's snapshot. It is `None` if the peer offered none or its sealer changes were
    /// incomplete; its history then serves only to check the offers of others.
    pub offer: Option<Certified>,
}

/// A snapshot whose commitment has been verified, with the peer that offered it.
#[derive(Clone, Debug)]
pub struct Choice {
    pub peer: NodeId,
    pub sealer_history: SealerHistory,
    /// The height of the block whose state is the snapshot.
    pub height: u64,
    /// The height of the block that contains the snapshot's commitment.
    pub commitment_height: u64,
    /// The hash of the block that contains the snapshot's commitment. Below the trusted checkpoint, the caller must
    /// still compare it with the checkpoint's ancestor.
    pub commitment_block: B256,
    pub commitment: SnapshotCommitment,
}

type Failed = Vec<(NodeId, Unproven)>;

/// Verifies the peers' snapshot offers. Returns the valid ones, newest first, and the peers whose offers failed, with
/// the reasons. `snapshots` is the schedule of the genesis.
///
/// Sealers that have left since the trusted checkpoint keep their keys, so one peer that proves their removal outweighs
/// any number that leave it out.
///
/// # Errors
///
/// Returns two peers that have proved different chains above the checkpoint.
pub fn choose(candidates: &[Candidate], snapshots: Snapshots) -> Result<(Vec<Choice>, Failed), Box<[NodeId; 2]>> {
    let judges = || {
        candidates
            .iter()
            .filter(|it| it.sealer_history.sets_above_checkpoint().next().is_some())
    };
    let fullest = judges().reduce(|best, it| {
        if it.sealer_history.includes(&best.sealer_history) {
            it
        } else {
            best
        }
    });
    if let Some(fullest) = fullest
        && let Some(other) = judges().find(|it| !fullest.sealer_history.includes(&it.sealer_history))
    {
        return Err(Box::new([fullest.peer, other.peer]));
    }
    let mut choices: Vec<Choice> = Vec::new();
    let mut failed = Vec::new();
    for Candidate {
        peer,
        offer,
        sealer_history,
    } in candidates
    {
        let Some(offer) = offer else { continue };
        let commitment_height = offer.header.number;
        let is_above_checkpoint = commitment_height > sealer_history.trust.height();
        let judged = match fullest {
            Some(fullest) if is_above_checkpoint => fullest.sealer_history.check(offer),
            _ => Ok(()),
        };
        let base = (offer.section.snapshot_schedule.unwrap_or(snapshots))
            .committed_by(commitment_height)
            .ok_or_else(|| lie("the block that it offers has no snapshot commitment (the hash of a snapshot)"));
        let (height, commitment) = match base
            .and_then(|base| Ok((base, sealer_history.check_offer(offer, base)?)))
            .and_then(|checked| judged.map(|()| checked))
        {
            Ok(checked) => checked,
            Err(why) => {
                failed.push((*peer, why));
                continue;
            }
        };
        if let Some(other) = choices
            .iter()
            .find(|it| is_above_checkpoint && it.commitment_height == commitment_height && it.commitment != commitment)
        {
            return Err(Box::new([*peer, other.peer]));
        }
        let commitment_block = header_hash(&offer.header, sealer_history.trust.hash_fn());
        choices.push(Choice {
            peer: *peer,
            sealer_history: sealer_history.clone(),
            height,
            commitment_height,
            commitment_block,
            commitment,
        });
    }
    choices.sort_by_key(|choice| std::cmp::Reverse(choice.commitment_height));
    Ok((choices, failed))
}
