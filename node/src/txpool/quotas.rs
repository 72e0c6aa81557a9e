//! Places of one kind in the pool, by the client that holds them. Anybody can take any number, so the client with the most loses first.

use std::collections::BTreeMap;

use althing_types::NodeId;

use super::scheduler::Origin;

#[derive(Debug)]
pub(super) struct ClientQuotas<T> {
    clients: BTreeMap<Origin, ClientEntries<T>>,
    len: usize,
}

#[derive(Debug)]
struct ClientEntries<T> {
    /// By arrival, each with its weight.
    places: BTreeMap<u64, (T, usize)>,
    weight: usize,
}

impl<T: Copy> ClientQuotas<T> {
    pub(super) const fn new() -> Self {
        Self {
            clients: BTreeMap::new(),
            len: 0,
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// The places that are served before a client's next one when each client has a turn in each round.
    pub(super) fn before(&self, origin: Origin) -> usize {
        let rounds = self.count_of_client(origin) + 1;
        self.clients.values().map(|line| line.places.len().min(rounds)).sum()
    }

    fn count_of_client(&self, origin: Origin) -> usize {
        self.clients.get(&origin).map_or(0, |line| line.places.len())
    }

    /// The places of a client, and those of all clients of its node.
    pub(super) fn count(&self, origin: Origin) -> (usize, usize) {
        let clients = self.clients.range(origin.first_of_node()..);
        let of_node = clients.take_while(|(it, _)| it.peer() == origin.peer());
        (
            self.count_of_client(origin),
            of_node.map(|(_, line)| line.places.len()).sum(),
        )
    }

    /// `arrival` is a number that no other place has.
    pub(super) fn insert(&mut self, origin: Origin, arrival: u64, place: T, weight: usize) {
        let line = self.clients.entry(origin).or_insert_with(|| ClientEntries {
            places: BTreeMap::new(),
            weight: 0,
        });
        line.places.insert(arrival, (place, weight));
        line.weight += weight;
        self.len += 1;
    }

    pub(super) fn remove(&mut self, origin: Origin, arrival: u64) {
        let Some(line) = self.clients.get_mut(&origin) else {
            return;
        };
        if let Some((_, weight)) = line.places.remove(&arrival) {
            line.weight -= weight;
            self.len -= 1;
        }
        if line.places.is_empty() {
            self.clients.remove(&origin);
        }
    }

    /// The heaviest client of the heaviest node, and its places by arrival. A peer gains nothing by inventing clients.
    pub(super) fn heaviest(&self) -> Option<(Origin, impl DoubleEndedIterator<Item = T>)> {
        let mut nodes: BTreeMap<Option<NodeId>, usize> = BTreeMap::new();
        for (origin, line) in &self.clients {
            *nodes.entry(origin.peer()).or_default() += line.weight;
        }
        let (node, _) = nodes.into_iter().max_by_key(|(_, weight)| *weight)?;
        let clients = self.clients.iter().filter(|(origin, _)| origin.peer() == node);
        let (origin, line) = clients.max_by_key(|(_, line)| line.weight)?;
        Some((*origin, line.places.values().map(|(place, _)| *place)))
    }
}
