//! The set of sealers (validators) that decides a block, and the choice of each round's leader.

use serde::{Deserialize, Serialize};

use crate::{B256, HashFn, NodeId};

/// The sealers (validators) that decide the block at one height, sorted by nodeID and without duplicates.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "Vec<NodeId>")]
pub struct SealerSet(Vec<NodeId>);

impl From<Vec<NodeId>> for SealerSet {
    fn from(sealers: Vec<NodeId>) -> Self {
        Self::new(sealers)
    }
}

impl SealerSet {
    /// Creates a sealer set, sorting the nodeIDs and removing duplicates.
    pub fn new(mut sealers: Vec<NodeId>) -> Self {
        sealers.sort_unstable();
        sealers.dedup();
        Self(sealers)
    }

    /// Returns the sealers in ascending order of nodeID.
    pub fn as_slice(&self) -> &[NodeId] {
        &self.0
    }

    /// Returns the number of sealers.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether the set has no sealers.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the index of `node` in the sorted set, or `None` if it is not a sealer.
    pub fn index_of(&self, node: &NodeId) -> Option<usize> {
        self.0.binary_search(node).ok()
    }

    /// Returns whether `node` is a sealer.
    pub fn contains(&self, node: &NodeId) -> bool {
        self.index_of(node).is_some()
    }

    /// Returns the sealer at `index` in the sorted set, if there is one.
    pub fn get(&self, index: usize) -> Option<&NodeId> {
        self.0.get(index)
    }

    /// Returns the leader of a consensus round, which has the index `(view + height) mod n`, or `None` if the set is
    /// empty.
    pub fn leader(&self, height: u64, view: u64) -> Option<&NodeId> {
        let n = u128::try_from(self.len()).ok().filter(|n| *n > 0)?;
        let position = (u128::from(height) + u128::from(view)) % n;
        self.0.get(usize::try_from(position).ok()?)
    }

    /// Returns the hash of the concatenated nodeIDs. Each block stores this hash for the sealers of the next block.
    pub fn hash(&self, hash: HashFn) -> B256 {
        let bytes: Vec<u8> = self.0.iter().flat_map(|node| *node.as_bytes()).collect();
        hash(&bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sealers_sort_by_node_id_and_lead_by_view_plus_height() {
        let node = |byte| NodeId::new([byte; 64]);
        let set = SealerSet::new(vec![node(3), node(1), node(2), node(1)]);
        assert_eq!(set.as_slice(), [node(1), node(2), node(3)]);
        assert_eq!(set.leader(1, 0), Some(&node(2)));
        assert_eq!(set.leader(1, 1), Some(&node(3)));
        assert_eq!(
            set.leader(u64::MAX, u64::MAX),
            Some(&node(1)),
            "the sum does not overflow"
        );
        assert_eq!(SealerSet::new(vec![]).leader(1, 0), None);
    }
}
