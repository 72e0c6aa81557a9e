//! Paths in a block's Merkle trees, in a form whose shape follows from the item's index (spec/proofs.md 5).
//!
//! FISCO's trees do not distinguish an item from an inner node. A path that chose its own shape could therefore prove a
//! receipt that is hidden in the event of another.

use alloy_rlp::{Decodable, Encodable, RlpEncodableWrapper};
use althing_types::{B256, Bytes, HashFn, ProofTree};

/// The number of children of an inner node.
const CHILDREN: usize = 16;
/// The number of levels that is enough for every index.
const LEVELS_MAX: usize = 8;

/// The siblings of an item and of each of its ancestors. Each level has their hashes joined in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, RlpEncodableWrapper)]
pub struct MerklePath(pub Vec<Bytes>);

impl Decodable for MerklePath {
    /// Limits the number of levels as it reads, because a level of one byte takes 32 bytes in memory.
    fn decode(bytes: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let mut items = alloy_rlp::Header::decode_bytes(bytes, true)?;
        let mut levels = Vec::new();
        while !items.is_empty() {
            if levels.len() == LEVELS_MAX {
                return Err(alloy_rlp::Error::Custom("a Merkle path has too many levels"));
            }
            levels.push(Bytes::decode(&mut items)?);
        }
        Ok(Self(levels))
    }
}

impl MerklePath {
    /// Returns the path of the item at `index` of `tree`.
    pub fn of(tree: &ProofTree, index: u32) -> Self {
        let mut steps = tree.proof(index as usize);
        // The last step only hashes the top node.
        steps.pop();
        let levels = steps.iter().map(|step| {
            // A leaf has its index before its hash.
            let hashes = step
                .left
                .iter()
                .chain(&step.right)
                .filter_map(|node| node.last_chunk::<32>());
            hashes.flatten().copied().collect()
        });
        Self(levels.collect())
    }

    /// Returns the root of the tree that has the hash `item` at `index`, or `None` if the path has the wrong shape for that index.
    pub fn root(&self, item: B256, index: u32, hash: HashFn) -> Option<B256> {
        let mut index = index as usize;
        let mut value = item;
        for (depth, level) in self.0.iter().enumerate() {
            let position = index % CHILDREN;
            let (siblings, []) = level.as_chunks::<32>() else {
                return None;
            };
            let (left, right) = siblings
                .split_at_checked(position)
                .filter(|_| siblings.len() < CHILDREN)?;
            let mut joined = Vec::new();
            for (offset, child) in left.iter().chain([&value.0]).chain(right).enumerate() {
                if depth == 0 {
                    (index - position + offset).encode(&mut joined);
                }
                joined.extend_from_slice(child);
            }
            value = hash(&joined);
            index /= CHILDREN;
        }
        let prefix = if self.0.is_empty() {
            alloy_rlp::encode(0_u8)
        } else {
            Vec::new()
        };
        (index == 0).then(|| hash(&[&prefix[..], value.as_slice()].concat()))
    }
}
