//! Decides the current height and moves on to the next. The decision comes from a quorum of COMMIT votes, from a
//! certificate that a peer relays, or from a block that sync has imported.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_types::{CommitCertificate, NodeId, SealerSet};

use super::candidates::State;
use super::{Pbft, Phase, VoteCertificate};
use crate::{Head, Output, Slot};

impl Pbft {
    /// Handles a commit certificate for the current height that a peer relayed. One without a quorum is dropped
    /// silently, because the message does not identify the peer to blame.
    pub(super) fn on_committed(&mut self, certificate: Arc<VoteCertificate>) {
        if self.is_quorum_certificate(&certificate, Phase::Commit) {
            self.round.decided.get_or_insert(certificate);
        }
    }

    /// Commits the block that has a quorum of COMMITs in any one view, once it has been executed. A missing block is
    /// fetched, and a different execution result halts the group on this node. Returns whether a block was committed.
    pub(super) fn rule_decide(&mut self) -> bool {
        // A sealer that has left the view, or never voted in it, still accepts its decision.
        if self.round.decided.is_none() {
            let Some((view, block)) = self.round.commits.quorum(self.quorum()) else {
                return false;
            };
            let slot = Slot {
                height: self.round.slot.height,
                view,
            };
            self.round.decided = Some(Arc::new(self.round.commits.certificate(slot, Phase::Commit, block)));
        }
        let Some(certificate) = self.round.decided.clone() else {
            return false;
        };
        match self.round.candidates.state(&certificate.block).cloned() {
            Some(State::Valid(next_sealers)) => self.commit(certificate, next_sealers),
            Some(State::Invalid(reason)) => self.halt(&certificate, reason),
            Some(State::Held) => {
                self.execute(certificate.block);
                false
            }
            Some(State::Executing) => false,
            None => {
                self.fetch_decided(&certificate);
                false
            }
        }
    }

    fn fetch_decided(&mut self, certificate: &VoteCertificate) {
        if !self.round.fetched {
            self.round.fetched = true;
            let height = certificate.slot.height;
            self.out.push(Output::Fetch {
                height,
                hash: Some(certificate.block),
                from: self.holders(certificate),
            });
        }
    }

    /// Returns the other sealers that signed the certificate, and so should have its block.
    pub(super) fn holders(&self, certificate: &VoteCertificate) -> Vec<NodeId> {
        certificate
            .votes
            .iter()
            .map(|vote| vote.sealer)
            .filter(|sealer| *sealer != self.me)
            .collect()
    }

    fn halt(&mut self, certificate: &VoteCertificate, reason: String) -> bool {
        let height = certificate.slot.height;
        let hash = certificate.block;
        self.halted = true;
        self.timers.end_height(&mut self.out);
        self.out.push(Output::Halt { height, hash, reason });
        false
    }

    fn commit(&mut self, certificate: Arc<VoteCertificate>, next_sealers: SealerSet) -> bool {
        let hash = certificate.block;
        let Some(candidate) = self.round.candidates.get(&hash).cloned() else {
            return false;
        };
        let head = Head {
            height: candidate.height,
            hash,
            unix_ms: candidate.unix_ms,
        };
        self.discard_all_but(Some(hash));
        let stored = certificate.to_commit_certificate(&self.sealers);
        self.out.push(Output::Commit {
            hash,
            candidate,
            certificate: stored,
        });
        // The minimum block interval counts from the proposal, so that it overlaps with the round instead of adding to
        // it (ADR 0040).
        let began_ms = self.round.began_ms.unwrap_or(self.now.monotonic_ms);
        self.pace.count(began_ms, &self.settings);
        self.head_certificate = Some(certificate);
        self.enter_height(head, next_sealers);
        true
    }

    fn discard_all_but(&mut self, kept: Option<B256>) {
        let obsolete: Vec<_> = self
            .round
            .candidates
            .hashes()
            .filter(|hash| Some(*hash) != kept)
            .collect();
        self.out.extend(obsolete.into_iter().map(Output::Discard));
    }

    /// Moves to the height after `head`, which block sync has written to the ledger. Importing a block that is already
    /// committed has no effect; a different block at the same height proves a fork and halts the group.
    pub(super) fn on_imported(
        &mut self,
        head: Head,
        certificate: &CommitCertificate,
        sealers: &SealerSet,
        next_sealers: SealerSet,
    ) {
        let certificate = VoteCertificate::from_commit_certificate(certificate, sealers);
        if head.height == self.head.height && head.hash != self.head.hash {
            self.halt(&certificate, format!("this node has committed {}", self.head.hash));
        }
        if head.height <= self.head.height {
            return;
        }
        // The height may be decided but not committed, while its block is being fetched or executed.
        let other = self
            .round
            .decided
            .clone()
            .filter(|d| d.slot.height == head.height && d.block != head.hash);
        if let Some(decided) = other {
            self.halt(&decided, format!("sync imported {}", head.hash));
            return;
        }
        self.discard_all_but(None);
        self.pace.count(self.now.monotonic_ms, &self.settings);
        self.head_certificate = Some(Arc::new(certificate));
        self.enter_height(head, next_sealers);
    }
}
