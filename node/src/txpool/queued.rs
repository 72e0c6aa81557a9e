//! The transactions that wait for an earlier nonce, in a line for each client. Anybody can make any number of them, so that the client
//! with the most loses its own first.

use std::collections::BTreeMap;

use althing_types::{Address, NodeId};

use super::turns::Origin;

#[derive(Debug, Default)]
pub(super) struct Queued {
    lines: BTreeMap<Origin, Line>,
    len: usize,
}

#[derive(Debug, Default)]
struct Line {
    /// By arrival: sender, nonce and weight.
    places: BTreeMap<u64, (Address, u64, usize)>,
    weight: usize,
}

impl Queued {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// `arrival` is a number that no other transaction has.
    pub(super) fn insert(&mut self, origin: Origin, arrival: u64, sender: Address, nonce: u64, weight: usize) {
        let line = self.lines.entry(origin).or_default();
        line.places.insert(arrival, (sender, nonce, weight));
        line.weight += weight;
        self.len += 1;
    }

    pub(super) fn remove(&mut self, origin: Origin, arrival: u64) {
        let Some(line) = self.lines.get_mut(&origin) else {
            return;
        };
        if let Some((.., weight)) = line.places.remove(&arrival) {
            line.weight -= weight;
            self.len -= 1;
        }
        if line.places.is_empty() {
            self.lines.remove(&origin);
        }
    }

    /// Sender and nonce of the oldest transaction in the heaviest line of the heaviest node: a peer gains nothing by inventing clients.
    pub(super) fn oldest_of_heaviest(&self) -> Option<(Address, u64)> {
        let mut nodes: BTreeMap<Option<NodeId>, usize> = BTreeMap::new();
        for (origin, line) in &self.lines {
            *nodes.entry(origin.peer()).or_default() += line.weight;
        }
        let (node, _) = nodes.into_iter().max_by_key(|(_, weight)| *weight)?;
        let lines = self.lines.iter().filter(|(origin, _)| origin.peer() == node);
        let (_, heaviest) = lines.max_by_key(|(_, line)| line.weight)?;
        let (_, (sender, nonce, _)) = heaviest.places.first_key_value()?;
        Some((*sender, *nonce))
    }
}
