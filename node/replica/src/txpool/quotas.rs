//! Tracks how much of the pool each client uses. Any client can add any number of entries, so eviction starts with the
//! client that has the most.

use std::collections::BTreeMap;

use althing_types::NodeId;

use super::scheduler::Origin;

/// Pool entries of one kind, such as accounts or queued transactions, grouped by the client that added them.
#[derive(Debug)]
pub(super) struct ClientQuotas<T> {
    clients: BTreeMap<Origin, ClientEntries<T>>,
    len: usize,
}

#[derive(Debug)]
struct ClientEntries<T> {
    /// The client's entries, keyed by arrival number. Each has a weight, which measures its use of the pool.
    entries: BTreeMap<u64, (T, usize)>,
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

    /// Estimates the number of entries ahead of a client's next one, assuming round-robin scheduling.
    pub(super) fn before(&self, origin: Origin) -> usize {
        let rounds = self.count_of_client(origin) + 1;
        self.clients
            .values()
            .map(|client| client.entries.len().min(rounds))
            .sum()
    }

    fn count_of_client(&self, origin: Origin) -> usize {
        self.clients.get(&origin).map_or(0, |client| client.entries.len())
    }

    /// Returns the number of entries of the client `origin`, and the total for all clients of the same node.
    pub(super) fn count(&self, origin: Origin) -> (usize, usize) {
        let clients = self.clients.range(origin.first_of_node()..);
        let of_node = clients.take_while(|(it, _)| it.peer() == origin.peer());
        (
            self.count_of_client(origin),
            of_node.map(|(_, client)| client.entries.len()).sum(),
        )
    }

    /// Adds an entry with the given weight for the client `origin`. `arrival` identifies the entry and must be unique.
    pub(super) fn insert(&mut self, origin: Origin, arrival: u64, value: T, weight: usize) {
        let client = self.clients.entry(origin).or_insert_with(|| ClientEntries {
            entries: BTreeMap::new(),
            weight: 0,
        });
        client.entries.insert(arrival, (value, weight));
        client.weight += weight;
        self.len += 1;
    }

    pub(super) fn remove(&mut self, origin: Origin, arrival: u64) {
        let Some(client) = self.clients.get_mut(&origin) else {
            return;
        };
        if let Some((_, weight)) = client.entries.remove(&arrival) {
            client.weight -= weight;
            self.len -= 1;
        }
        if client.entries.is_empty() {
            self.clients.remove(&origin);
        }
    }

    /// Returns the client to evict from, with its entries in order of arrival: the client with the greatest total
    /// weight on the node with the greatest total weight. Nodes are compared first, so a peer gains nothing by
    /// inventing clients.
    pub(super) fn heaviest(&self) -> Option<(Origin, impl DoubleEndedIterator<Item = T>)> {
        let mut nodes: BTreeMap<Option<NodeId>, usize> = BTreeMap::new();
        for (origin, client) in &self.clients {
            *nodes.entry(origin.peer()).or_default() += client.weight;
        }
        let (node, _) = nodes.into_iter().max_by_key(|(_, weight)| *weight)?;
        let clients = self.clients.iter().filter(|(origin, _)| origin.peer() == node);
        let (origin, client) = clients.max_by_key(|(_, client)| client.weight)?;
        Some((*origin, client.entries.values().map(|(value, _)| *value)))
    }
}
