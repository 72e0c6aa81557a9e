//! The Merkle tree over the chunks of a genesis snapshot. It uses Keccak-256 in both editions, so a snapshot has one hash.

use alloy_primitives::keccak256;
use althing_types::B256;

/// Separates the hash of a snapshot from all other hashes, and identifies the version of its format.
const DOMAIN: &[u8] = b"althing/genesis-snapshot/1";

/// The levels of the tree, from the hashes of the chunks up to the root.
#[derive(Debug)]
pub(super) struct Tree(Vec<Vec<B256>>);

impl Tree {
    pub(super) fn new(leaves: Vec<B256>) -> Self {
        let mut levels = vec![leaves];
        while let Some(level) = levels.last().filter(|level| level.len() > 1) {
            let pairs = level.chunks(2);
            let above = pairs.map(|pair| parent(&pair[0], pair.get(1).unwrap_or(&B256::ZERO)));
            levels.push(above.collect());
        }
        Self(levels)
    }

    pub(super) fn leaves(&self) -> &[B256] {
        &self.0[0]
    }

    /// Returns the hash of the snapshot.
    pub(super) fn hash(&self) -> B256 {
        let root = self.0.last().and_then(|level| level.first());
        snapshot_hash(self.leaves().len() as u64, root.unwrap_or(&B256::ZERO))
    }

    /// Returns the siblings on the path from the leaf at `index` to the root.
    pub(super) fn proof(&self, index: usize) -> Vec<B256> {
        let below_root = self.0.iter().take(self.0.len() - 1).enumerate();
        below_root
            .map(|(height, level)| level.get((index >> height) ^ 1).copied().unwrap_or_default())
            .collect()
    }
}

/// Returns the hash of a chunk's encoded entries.
pub(super) fn leaf(entries: &[u8]) -> B256 {
    keccak256([&[0], entries].concat())
}

/// Returns the hash of the snapshot with `count` chunks in which `proof` leads from `leaf` at `index` to the root. Returns
/// `None` if the three do not fit together.
pub(super) fn proven_hash(leaf: B256, index: u64, count: u64, proof: &[B256]) -> Option<B256> {
    if index >= count || proof.len() != count.checked_next_power_of_two()?.ilog2() as usize {
        return None;
    }
    let climb = |node, (height, sibling)| match (index >> height) & 1 {
        0 => parent(&node, sibling),
        _ => parent(sibling, &node),
    };
    Some(snapshot_hash(count, &proof.iter().enumerate().fold(leaf, climb)))
}

fn parent(left: &B256, right: &B256) -> B256 {
    keccak256([&[1], left.as_slice(), right.as_slice()].concat())
}

fn snapshot_hash(count: u64, root: &B256) -> B256 {
    keccak256([DOMAIN, &count.to_be_bytes(), root.as_slice()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proof_holds_only_for_its_own_leaf_index_and_count() {
        for count in 1..10_u64 {
            let tree = Tree::new((0..count).map(|it| leaf(&[it as u8])).collect());
            for (index, own) in (0..).zip(tree.leaves()) {
                let proof = tree.proof(index as usize);
                let holds = |leaf, index, count| proven_hash(leaf, index, count, &proof) == Some(tree.hash());
                assert!(holds(*own, index, count));
                assert!(!holds(leaf(b"other"), index, count) && !holds(*own, index ^ 1, count));
                assert!(!holds(*own, index, count + 1) && !holds(*own, index + 16, count));
            }
        }
    }
}
