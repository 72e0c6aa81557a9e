//! Collects the ROUND-CHANGE messages of one height, and selects those that justify a new leader's proposal.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_primitives::B256;
use althing_types::NodeId;

use super::candidates::Candidates;
use super::{PreparedClaim, RoundChange, VoteCertificate};

/// The result of adding a round change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Insertion {
    /// The round change is stored. If it was known already, a missing certificate has been added to it.
    Kept,
    /// The round change was ignored, because its sender has already sent one for a higher view.
    Old,
    /// The sender has equivocated. Holds its earlier, different round change for the same view, which remains stored.
    Conflict(RoundChange),
}

#[derive(Debug)]
struct Entry {
    change: RoundChange,
    /// The prepared certificate for the block that the round change claims, already checked against the sealers of the
    /// height.
    proof: Option<Arc<VoteCertificate>>,
}

/// Each sealer's round change with the highest view at the current height. Keeping only one per sender bounds the
/// memory, and a Byzantine sealer can displace only its own entry.
#[derive(Debug, Default)]
pub(super) struct RoundChanges(BTreeMap<NodeId, Entry>);

/// A quorum of round changes that justifies a proposal.
#[derive(Debug)]
pub(super) struct Justification {
    pub(super) changes: Vec<RoundChange>,
    /// The prepared block of the highest view among the round changes, with its certificate. The leader must propose
    /// this block again.
    pub(super) highest: Option<(PreparedClaim, Arc<VoteCertificate>)>,
}

impl RoundChanges {
    pub(super) fn add(&mut self, change: RoundChange, proof: Option<Arc<VoteCertificate>>) -> Insertion {
        match self.0.get_mut(&change.by.sealer) {
            Some(entry) if entry.change.slot.view > change.slot.view => Insertion::Old,
            Some(entry) if entry.change.slot.view == change.slot.view => {
                if entry.change.claim != change.claim {
                    return Insertion::Conflict(entry.change);
                }
                // The leader receives a claim twice: in the broadcast without its proof, and directly with it.
                if entry.proof.is_none() {
                    entry.proof = proof;
                }
                Insertion::Kept
            }
            _ => {
                self.0.insert(change.by.sealer, Entry { change, proof });
                Insertion::Kept
            }
        }
    }

    /// Counts the sealers that have sent a round change for `view` or a later one.
    pub(super) fn count_from(&self, view: u64) -> usize {
        self.0.values().filter(|entry| entry.change.slot.view >= view).count()
    }

    /// Returns the sealers that have sent a round change for `view` or a later one.
    pub(super) fn senders_from(&self, view: u64) -> impl Iterator<Item = NodeId> + '_ {
        let has_reached = move |entry: &Entry| entry.change.slot.view >= view;
        self.0
            .iter()
            .filter(move |(_, entry)| has_reached(entry))
            .map(|(sealer, _)| *sealer)
    }

    /// Returns the highest view that at least `sealers` sealers have entered or passed, or `None` if fewer have sent a
    /// round change.
    pub(super) fn view_reached_by(&self, sealers: usize) -> Option<u64> {
        let mut views: Vec<u64> = self.0.values().map(|entry| entry.change.slot.view).collect();
        views.sort_unstable_by(|a, b| b.cmp(a));
        views.get(sealers.checked_sub(1)?).copied()
    }

    /// Collects the round changes for `view` that justify the new leader's proposal, or returns `None` if fewer than
    /// `quorum` are usable. One is usable if it names no prepared block, or if this node has both that block and its
    /// prepared certificate.
    pub(super) fn justify(&self, view: u64, quorum: usize, candidates: &Candidates) -> Option<Justification> {
        let is_available = |block: &B256| candidates.get(block).is_some();
        // Unproven claims are skipped, not awaited: a Byzantine sealer could otherwise stall the view by withholding a proof.
        let usable = |entry: &&Entry| match entry.change.claim {
            _ if entry.change.slot.view != view => false,
            None => true,
            Some(claim) => entry.proof.is_some() && is_available(&claim.block),
        };
        let entries: Vec<&Entry> = self.0.values().filter(usable).collect();
        if entries.len() < quorum {
            return None;
        }
        let claims = entries
            .iter()
            .filter_map(|entry| Some((entry.change.claim?, entry.proof.clone()?)));
        let highest = claims.max_by_key(|(claim, _)| claim.view);
        Some(Justification {
            changes: entries.iter().map(|entry| entry.change).collect(),
            highest,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Slot;
    use crate::pbft::SignedBy;

    fn change(sealer: u8, view: u64) -> RoundChange {
        let by = SignedBy {
            sealer: NodeId::new([sealer; 64]),
            signature: [0; 64],
        };
        RoundChange {
            slot: Slot { height: 1, view },
            claim: None,
            by,
        }
    }

    #[test]
    fn a_jump_goes_to_the_view_that_f_plus_one_sealers_have_reached() {
        let mut changes = RoundChanges::default();
        changes.add(change(1, u64::MAX), None);
        assert_eq!(changes.view_reached_by(2), None, "one liar alone moves nobody");
        changes.add(change(2, 3), None);
        changes.add(change(3, 2), None);
        assert_eq!(changes.view_reached_by(2), Some(3));
        assert_eq!(changes.count_from(3), 2);
    }

    #[test]
    fn a_claim_without_proof_or_block_justifies_nothing() {
        let mut changes = RoundChanges::default();
        let claim = PreparedClaim {
            view: 0,
            block: B256::repeat_byte(9),
        };
        changes.add(change(1, 1), None);
        changes.add(change(2, 1), None);
        changes.add(
            RoundChange {
                claim: Some(claim),
                ..change(3, 1)
            },
            None,
        );
        assert!(changes.justify(1, 3, &Candidates::default()).is_none());
        let justified = changes.justify(1, 2, &Candidates::default()).unwrap();
        assert_eq!(justified.changes.len(), 2);
        assert!(justified.highest.is_none());
    }
}
