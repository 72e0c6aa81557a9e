//! Moves Raft from height to height: restores the state from the vote log at the start, commits a block that a majority
//! has acknowledged, and follows blocks that sync imports.

use std::mem::take;

use alloy_primitives::{B256, Bytes};
use althing_types::certificate::SealerSignature;
use althing_types::{CommitCertificate, NodeId, SealerSet};

use super::core::{Entry, Height, Raft, Role};
use super::record::{Acknowledged, Stored};
use crate::candidates::State;
use crate::{Head, Output, Record, Start};

impl Raft {
    pub(super) fn on_start(&mut self, start: Start) {
        self.cancel_timers();
        let domains = self.domains.with(start.recovered);
        *self = Self {
            now: self.now,
            started: true,
            out: take(&mut self.out),
            ..Self::new(self.key.clone(), self.hash, domains, self.settings)
        };
        let logged = Record::abstention(&start.log);
        self.abstain_through = start.abstain_through.or(logged).unwrap_or(0);
        if let Some(through) = start.abstain_through.filter(|through| logged != Some(*through)) {
            let record = Record::Abstain { through };
            self.persist(record.height(), record.encode());
        }
        for record in start.votes() {
            match Stored::of(&record) {
                Stored::Term(term) => (self.term, self.saved_term) = (term, Some(term)),
                Stored::Acknowledged(acknowledged) => self.log.push(acknowledged),
            }
        }
        self.enter_height(start.head, start.head_view, start.sealers);
    }

    /// Returns the block that a majority has acknowledged in one term, if any. That term need not be this node's
    /// current one.
    fn decided(&self) -> Option<Entry> {
        if self.height.acks.len() < self.quorum() {
            return None;
        }
        let entries = || self.height.acks.values().map(|(entry, _)| *entry);
        entries().find(|entry| entries().filter(|other| other == entry).count() >= self.quorum())
    }

    pub(super) fn rule_decide(&mut self) -> bool {
        let Some(entry @ Entry { block, .. }) = self.decided() else {
            return false;
        };
        match self.height.candidates.state(&block).cloned() {
            Some(State::Valid(next_sealers)) => return self.commit(entry, next_sealers),
            Some(State::Invalid(reason)) => self.halt(self.next_height(), block, reason),
            Some(State::Held | State::Executing) => self.execute(block),
            None if self.height.fetched => {}
            None => {
                self.height.fetched = true;
                let from = self.signatures(entry).map(|(sealer, _)| sealer).collect();
                self.out.push(Output::Fetch {
                    height: self.next_height(),
                    hash: Some(block),
                    from,
                });
            }
        }
        false
    }

    /// Returns the sealers that acknowledged the entry `of`, in ascending order, each with its signature.
    fn signatures(&self, of: Entry) -> impl Iterator<Item = (NodeId, &[u8; 64])> {
        let acks = self.height.acks.iter().filter(move |(_, (entry, _))| *entry == of);
        acks.map(|(sealer, (_, signature))| (*sealer, signature))
    }

    fn commit(&mut self, entry @ Entry { term, block }: Entry, next_sealers: SealerSet) -> bool {
        let Some(candidate) = self.height.candidates.get(&block).cloned() else {
            return false;
        };
        let head = Head {
            height: candidate.height,
            hash: block,
            unix_ms: candidate.unix_ms,
        };
        let signatures = self.signatures(entry).filter_map(|(sealer, signature)| {
            Some(SealerSignature {
                sealer: self.sealers.index_of(&sealer)? as u64,
                signature: Bytes::copy_from_slice(signature),
            })
        });
        let certificate = CommitCertificate {
            height: head.height,
            view: term,
            block,
            signatures: signatures.collect(),
        };
        self.discard_all_but(Some(block));
        self.out.push(Output::Commit {
            hash: block,
            candidate,
            certificate,
        });
        self.enter_height(head, term, next_sealers);
        true
    }

    /// Moves to the height after `head`, which block sync has written to the ledger. If this node has decided a
    /// different block at that height, the chain has forked and the group halts.
    pub(super) fn on_imported(&mut self, head: Head, term: u64, next_sealers: SealerSet) {
        let own = match head.height {
            height if height == self.head.height => Some(self.head.hash),
            height if height == self.next_height() => self.decided().map(|entry| entry.block),
            _ => None,
        };
        if let Some(own) = own.filter(|own| *own != head.hash) {
            self.halt(head.height, head.hash, format!("this node has decided {own}"));
        } else if head.height > self.head.height {
            self.discard_all_but(None);
            self.enter_height(head, term, next_sealers);
        }
    }

    fn halt(&mut self, height: u64, hash: B256, reason: String) {
        self.halted = true;
        self.resign();
        self.out.push(Output::Halt { height, hash, reason });
    }

    fn discard_all_but(&mut self, kept: Option<B256>) {
        let obsolete = self.height.candidates.hashes().filter(|hash| Some(*hash) != kept);
        self.out.extend(obsolete.map(Output::Discard));
    }

    /// Begins the height after `head`, which was committed in `term`. Keeps the node's role if that is safe, restores
    /// its logged acknowledgement, and processes the buffered messages.
    fn enter_height(&mut self, head: Head, term: u64, sealers: SealerSet) {
        let keeps_role = match self.role {
            // The leader needs no new election: the majority that signed the certificate refuses lower terms, and it
            // intersects every majority of a sealer set that differs by one.
            Role::Leader { .. } => {
                term == self.term.current
                    && head.height == self.next_height()
                    && sealers.contains(&self.me)
                    && differences(&self.sealers, &sealers) <= 1
            }
            Role::Follower { leader, .. } => term <= self.term.current && sealers.contains(&leader),
            Role::Waiting | Role::PreCandidate { .. } | Role::Candidate { .. } => false,
        };
        if !keeps_role {
            self.resign();
        }
        self.head = head;
        self.head_term = term;
        self.sealers = sealers;
        self.height = Height::default();
        self.term.current = self.term.current.max(term);
        self.cover_lost_votes();
        let height = self.next_height();
        let due: Vec<_> = self.log.extract_if(.., |it| it.candidate.height <= height).collect();
        if let Some(acknowledged) = due.into_iter().rfind(|it| it.candidate.height == height) {
            self.restore(acknowledged);
        }
        let due: Vec<_> = self.early.extract_if(.., |it| it.height <= height).collect();
        due.into_iter().for_each(|message| self.on_message(message));
    }

    /// Prevents a double vote when this node resumes voting after losing its vote log, by marking its election vote as
    /// used in every term up to one above the last block's.
    ///
    /// No lost vote can be in a higher term. An election needs the pre-votes of a majority, which has then entered the
    /// preceding term, and one of those sealers has since signed a commit certificate.
    fn cover_lost_votes(&mut self) {
        if (self.term.abstained + 1..=self.head.height).contains(&self.abstain_through) {
            self.term.spent = self.term.spent.max(self.head_term.saturating_add(1));
            self.term.abstained = self.abstain_through;
            self.save_term();
        }
    }

    fn restore(&mut self, Acknowledged { term, candidate }: Acknowledged) {
        let entry = Entry {
            term,
            block: candidate.hash,
        };
        self.hold(&candidate, term);
        self.height.own = Some((entry, None));
    }

    /// Signs and counts the acknowledgement that was restored from the vote log. Returns whether it did.
    pub(super) fn rule_sign_restored(&mut self) -> bool {
        let Some((entry, None)) = self.height.own else {
            return false;
        };
        let Some(signature) = self.sign(entry) else {
            return false;
        };
        self.height.own = Some((entry, Some(signature)));
        self.count_ack(self.me, entry, signature);
        true
    }
}

/// Counts the sealers that are in exactly one of the two sets.
fn differences(a: &SealerSet, b: &SealerSet) -> usize {
    let shared = a.as_slice().iter().filter(|sealer| b.contains(sealer)).count();
    a.len() + b.len() - 2 * shared
}
