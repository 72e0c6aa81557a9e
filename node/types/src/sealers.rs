//! The sealers of one height.

use serde::{Deserialize, Serialize};

use crate::{B256, HashFn, NodeId};

/// The sealers of one height, ascending by nodeID and without repeats.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "Vec<NodeId>")]
pub struct SealerSet(Vec<NodeId>);

impl From<Vec<NodeId>> for SealerSet {
    fn from(sealers: Vec<NodeId>) -> Self {
        Self::new(sealers)
    }
}

impl SealerSet {
    /// Sorts and removes repeats.
    pub fn new(mut sealers: Vec<NodeId>) -> Self {
        sealers.sort_unstable();
        sealers.dedup();
        Self(sealers)
    }

    /// The sealers in order.
    pub fn as_slice(&self) -> &[NodeId] {
        &self.0
    }

    /// How many sealers there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether nobody seals.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The position of a sealer.
    pub fn index_of(&self, node: &NodeId) -> Option<usize> {
        self.0.binary_search(node).ok()
    }

    /// Whether this node seals.
    pub fn contains(&self, node: &NodeId) -> bool {
        self.index_of(node).is_some()
    }

    /// The sealer at a position.
    pub fn get(&self, index: usize) -> Option<&NodeId> {
        self.0.get(index)
    }

    /// The leader of a round: position `(view + height) mod n`. None when nobody seals.
    pub fn leader(&self, height: u64, view: u64) -> Option<&NodeId> {
        let n = u128::try_from(self.len()).ok().filter(|n| *n > 0)?;
        let position = (u128::from(height) + u128::from(view)) % n;
        self.0.get(usize::try_from(position).ok()?)
    }

    /// The hash that a block's section carries of the sealers of the next height.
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
