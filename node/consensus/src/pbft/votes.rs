//! Collects and counts the PREPARE or COMMIT votes of one height, and detects a sealer that votes twice in a view.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_types::NodeId;

use super::{Phase, SignedBy, VoteCertificate};
use crate::{SignedTag, Slot};

/// The number of views for which each sealer's votes are kept; the lowest view is evicted first. An honest sealer votes
/// in one view at a time, and a lagging node needs its latest vote. A Byzantine sealer can evict only its own votes.
const VIEWS_MAX: usize = 8;

/// The result of adding a vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Insertion {
    New,
    /// The vote was ignored, because it is a duplicate or older than the retained views.
    Old,
    /// The sender has equivocated. Holds its earlier vote for another block in the same view, which still counts.
    Conflict(SignedTag),
}

/// The votes of one phase: each sealer's first vote in each view.
#[derive(Debug, Default)]
pub(super) struct Votes {
    by_sealer: BTreeMap<NodeId, BTreeMap<u64, SignedTag>>,
    counts: BTreeMap<(u64, B256), usize>,
}

impl Votes {
    /// Records a vote for `block` in `view`. The caller must have checked that the voter is a sealer of this height.
    pub(super) fn add(&mut self, view: u64, block: B256, by: &SignedBy) -> Insertion {
        let views = self.by_sealer.entry(by.sealer).or_default();
        if let Some(first) = views.get(&view) {
            return if first.subject == block {
                Insertion::Old
            } else {
                Insertion::Conflict(*first)
            };
        }
        if views.len() >= VIEWS_MAX {
            match views.first_key_value() {
                Some((&lowest, tag)) if lowest < view => {
                    let key = (lowest, tag.subject);
                    views.remove(&lowest);
                    if let Some(count) = self.counts.get_mut(&key) {
                        *count -= 1;
                        if *count == 0 {
                            self.counts.remove(&key);
                        }
                    }
                }
                _ => return Insertion::Old,
            }
        }
        views.insert(
            view,
            SignedTag {
                subject: block,
                signature: by.signature,
            },
        );
        *self.counts.entry((view, block)).or_default() += 1;
        Insertion::New
    }

    /// Returns the sealers that voted in `view` or a later one.
    pub(super) fn senders_from(&self, view: u64) -> impl Iterator<Item = NodeId> + '_ {
        let has_reached =
            move |views: &BTreeMap<u64, SignedTag>| views.last_key_value().is_some_and(|(last, _)| *last >= view);
        self.by_sealer
            .iter()
            .filter(move |(_, views)| has_reached(views))
            .map(|(sealer, _)| *sealer)
    }

    /// Counts the sealers that voted for `block` in `view`.
    pub(super) fn count(&self, view: u64, block: B256) -> usize {
        self.counts.get(&(view, block)).copied().unwrap_or_default()
    }

    /// Returns the lowest view in which one block has at least `quorum` votes, and that block's hash.
    pub(super) fn quorum(&self, quorum: usize) -> Option<(u64, B256)> {
        self.counts
            .iter()
            .find(|(_, count)| **count >= quorum)
            .map(|(key, _)| *key)
    }

    /// Builds a certificate from the votes for `block` in the view of `slot`.
    pub(super) fn certificate(&self, slot: Slot, phase: Phase, block: B256) -> VoteCertificate {
        let vote = |(sealer, views): (&NodeId, &BTreeMap<u64, SignedTag>)| {
            let tag = views.get(&slot.view).filter(|tag| tag.subject == block)?;
            Some(SignedBy {
                sealer: *sealer,
                signature: tag.signature,
            })
        };
        VoteCertificate {
            slot,
            phase,
            block,
            votes: self.by_sealer.iter().filter_map(vote).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn by(sealer: u8) -> SignedBy {
        SignedBy {
            sealer: NodeId::new([sealer; 64]),
            signature: [sealer; 64],
        }
    }

    #[test]
    fn first_vote_in_a_view_counts_and_second_conflicts() {
        let a = B256::repeat_byte(1);
        let b = B256::repeat_byte(2);
        let mut votes = Votes::default();
        assert_eq!(votes.add(0, a, &by(1)), Insertion::New);
        assert_eq!(votes.add(0, a, &by(1)), Insertion::Old);
        assert_eq!(
            votes.add(0, b, &by(1)),
            Insertion::Conflict(SignedTag {
                subject: a,
                signature: [1; 64]
            })
        );
        assert_eq!((votes.count(0, a), votes.count(0, b)), (1, 0));
    }

    #[test]
    fn sealer_evicts_only_its_own_votes_when_views_rise() {
        let block = B256::repeat_byte(1);
        let mut votes = Votes::default();
        votes.add(0, block, &by(2));
        for view in 0..1_000 {
            votes.add(view, block, &by(1));
        }
        assert_eq!(votes.count(0, block), 1, "the other sealer's vote stands");
        assert_eq!(votes.counts.len(), VIEWS_MAX + 1);
        assert_eq!(votes.add(1, block, &by(1)), Insertion::Old, "too old to be kept");
    }

    #[test]
    fn certificate_holds_sorted_votes_of_one_view_and_block() {
        let a = B256::repeat_byte(1);
        let b = B256::repeat_byte(2);
        let mut votes = Votes::default();
        for (view, block, sealer) in [(1, a, 3), (1, a, 1), (1, b, 2), (2, a, 4)] {
            votes.add(view, block, &by(sealer));
        }
        assert_eq!(votes.quorum(2), Some((1, a)));
        assert_eq!(votes.quorum(3), None);
        let certificate = votes.certificate(Slot { height: 1, view: 1 }, Phase::Commit, a);
        assert_eq!(certificate.votes, [by(1), by(3)]);
        assert!(certificate.is_ordered());
    }
}
