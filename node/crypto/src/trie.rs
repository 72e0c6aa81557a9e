//! The root of an ordered list: Ethereum's trie of `rlp(index) → item` (Yellow Paper, appendix D), over any edition's hash.

use alloy_primitives::B256;
use alloy_rlp::{EMPTY_STRING_CODE, Encodable, Header};
use alloy_trie::nodes::encode_path_leaf;
use alloy_trie::{EMPTY_ROOT_HASH, Nibbles};

use crate::HashFn;

/// A leaf of the trie: its key as a path of nibbles, and its value.
type Leaf<'a> = (Nibbles, &'a [u8]);

/// Computes the root of the Merkle Patricia trie that maps each item's index to the item. An empty list has the
/// Keccak-based empty root in both cryptographic editions (standard and SM), because Ethereum clients recognise no
/// other (spec/ledger.md 2).
pub(crate) fn ordered_root(hash: HashFn, items: &[Vec<u8>]) -> B256 {
    if items.is_empty() {
        return EMPTY_ROOT_HASH;
    }
    let path = |index: usize| Nibbles::unpack(alloy_rlp::encode_fixed_size(&index));
    let leaves = items.iter().enumerate();
    let mut leaves: Vec<Leaf<'_>> = leaves.map(|(index, item)| (path(index), item.as_slice())).collect();
    leaves.sort_unstable_by_key(|(path, _)| *path);
    hash(&node(hash, &leaves, 0))
}

/// Returns the RLP encoding of the trie node that contains `leaves`, which must be sorted and share their first `depth`
/// nibbles. No path is a prefix of another, so no branch has a value.
fn node(hash: HashFn, leaves: &[Leaf<'_>], depth: usize) -> Vec<u8> {
    let mut payload = Vec::new();
    match leaves {
        [] => return vec![EMPTY_STRING_CODE],
        [(path, item)] => {
            encode_path_leaf(&path.slice(depth..), true)
                .as_slice()
                .encode(&mut payload);
            item.encode(&mut payload);
        }
        [(first, _), .., (last, _)] => match first.common_prefix_length(last) {
            common if common > depth => {
                encode_path_leaf(&first.slice(depth..common), false)
                    .as_slice()
                    .encode(&mut payload);
                payload.extend(reference(hash, leaves, common));
            }
            _ => {
                let mut rest = leaves;
                for nibble in 0..16 {
                    let end = rest.partition_point(|(path, _)| path.get(depth) == Some(nibble));
                    let (below, others) = rest.split_at(end);
                    payload.extend(reference(hash, below, depth + 1));
                    rest = others;
                }
                payload.push(EMPTY_STRING_CODE);
            }
        },
    }
    let mut encoded = Vec::with_capacity(payload.len() + 4);
    Header {
        list: true,
        payload_length: payload.len(),
    }
    .encode(&mut encoded);
    encoded.extend(payload);
    encoded
}

/// Returns the reference that a parent holds to the trie node of `leaves`: the node's encoding if that is shorter than
/// 32 bytes, and otherwise its hash.
fn reference(hash: HashFn, leaves: &[Leaf<'_>], depth: usize) -> Vec<u8> {
    let encoded = node(hash, leaves, depth);
    match encoded.len() {
        0..32 => encoded,
        _ => alloy_rlp::encode(hash(&encoded)),
    }
}
