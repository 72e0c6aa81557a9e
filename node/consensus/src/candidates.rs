//! A bounded store of the blocks proposed at one height, with their execution state. Each view may propose a different
//! block, so there can be several.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_types::SealerSet;

use crate::{Candidate, Outcome, Output};

/// The maximum number of proposed blocks kept for a height. It leaves room for the locked block, the current proposal,
/// and some earlier ones that late votes may still decide.
pub(crate) const CANDIDATES_MAX: usize = 8;

/// The execution state of a candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// Stored; execution has not been requested.
    Held,
    Executing,
    /// The execution result matches the block's header. Holds the sealers of the next height.
    Valid(SealerSet),
    /// Execution failed, or its result differs from the header. Holds a description of the mismatch.
    Invalid(String),
}

impl From<Outcome> for State {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Valid { next_sealers } => Self::Valid(next_sealers),
            Outcome::Invalid { reason } => Self::Invalid(reason),
        }
    }
}

#[derive(Debug)]
struct Entry {
    candidate: Candidate,
    state: State,
    last_view: u64,
}

/// The blocks proposed at one height and their execution state, by block hash.
#[derive(Debug, Default)]
pub(crate) struct Candidates(BTreeMap<B256, Entry>);

impl Candidates {
    /// Stores a proposed block, or updates the last view that used it. If the store is full, evicts the least recently
    /// used block that is not in `needed` and returns its hash.
    pub(crate) fn keep(&mut self, candidate: &Candidate, view: u64, needed: &[B256]) -> Option<B256> {
        if let Some(entry) = self.0.get_mut(&candidate.hash) {
            entry.last_view = entry.last_view.max(view);
            return None;
        }
        let mut evicted = None;
        if self.0.len() >= CANDIDATES_MAX {
            let oldest = self
                .0
                .iter()
                .filter(|(hash, _)| !needed.contains(hash))
                .min_by_key(|(_, e)| e.last_view);
            evicted = oldest.map(|(hash, _)| *hash);
            if let Some(hash) = evicted {
                self.0.remove(&hash);
            }
        }
        let entry = Entry {
            candidate: candidate.clone(),
            state: State::Held,
            last_view: view,
        };
        self.0.insert(candidate.hash, entry);
        evicted
    }

    pub(crate) fn get(&self, hash: &B256) -> Option<&Candidate> {
        self.0.get(hash).map(|entry| &entry.candidate)
    }

    pub(crate) fn state(&self, hash: &B256) -> Option<&State> {
        self.0.get(hash).map(|entry| &entry.state)
    }

    pub(crate) fn set_state(&mut self, hash: &B256, state: State) -> bool {
        let entry = self.0.get_mut(hash);
        let found = entry.is_some();
        if let Some(entry) = entry {
            entry.state = state;
        }
        found
    }

    /// Marks a stored block as executing and returns the request to execute it. Returns `None` if the block is unknown,
    /// executing or already executed.
    pub(crate) fn execute(&mut self, hash: &B256) -> Option<Output> {
        let entry = self.0.get_mut(hash).filter(|entry| entry.state == State::Held)?;
        entry.state = State::Executing;
        Some(Output::Execute {
            parent: entry.candidate.parent,
            candidate: entry.candidate.clone(),
        })
    }

    pub(crate) fn hashes(&self) -> impl Iterator<Item = B256> + '_ {
        self.0.keys().copied()
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn candidates_are_bounded_and_the_needed_ones_stay() {
        let mut candidates = Candidates::default();
        let hash = |n: u64| B256::from(alloy_primitives::U256::from(n + 1));
        let locked = hash(0);
        let mut gone = Vec::new();
        for view in 0..20 {
            let candidate = Candidate {
                hash: hash(view),
                height: 1,
                parent: B256::ZERO,
                unix_ms: 0,
                bytes: Default::default(),
            };
            gone.extend(candidates.keep(&candidate, view, &[locked]));
        }
        assert_eq!(candidates.len(), CANDIDATES_MAX);
        assert!(candidates.get(&locked).is_some());
        assert_eq!(gone, (1..13).map(hash).collect::<Vec<_>>());
    }
}
