//! The node types of the Merkle Patricia trie, and their RLP encoding.

use alloy_rlp::{Encodable, Header};
use alloy_trie::Nibbles;
use alloy_trie::nodes::encode_path_leaf;
use althing_types::{B256, HashFn};

use super::tree::Nodes;

/// The RLP payload size of a full branch node in bytes: sixteen hashes with their headers, and the empty value.
const BRANCH_BYTES: usize = 16 * 33 + 1;

/// The reason why bytes are not a valid trie node.
#[derive(Debug, thiserror::Error)]
pub(super) enum MalformedNode {
    #[error("{0} bytes follow the node")]
    TrailingBytes(usize),
    #[error("a branch has a value")]
    BranchValue,
    #[error("a node has 2 or 17 items, found {0}")]
    ItemCount(usize),
    #[error("an extension leads nowhere")]
    EmptyExtension,
    #[error("a child has {0} bytes")]
    ChildLength(usize),
    #[error("an item is cut short")]
    Truncated,
    #[error("a path is empty")]
    EmptyPath,
    #[error("a path starts with {0:#x}")]
    PathFlag(u8),
    #[error("a path has {0} bytes")]
    PathLength(usize),
    #[error(transparent)]
    Rlp(#[from] alloy_rlp::Error),
}

/// A trie node, whose descendants are loaded on demand.
#[derive(Clone, Debug, Default)]
pub(super) enum Node {
    /// An empty subtree.
    #[default]
    Empty,
    /// A stored node that has not been loaded yet, identified by its hash.
    Stored(B256),
    /// The remaining path and the value of a single key.
    Leaf { path: Nibbles, value: Vec<u8> },
    /// A path segment that all keys below this node share.
    Extension { path: Nibbles, child: Box<Node> },
    /// A node at which keys diverge, with one child for each value of the next nibble.
    Branch(Box<[Node; 16]>),
}

impl Node {
    /// Reads an encoded node; its children stay unloaded.
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, MalformedNode> {
        let mut rest = bytes;
        let node = Self::decode_list(&mut rest)?;
        if rest.is_empty() {
            Ok(node)
        } else {
            Err(MalformedNode::TrailingBytes(rest.len()))
        }
    }

    fn decode_list(bytes: &mut &[u8]) -> Result<Self, MalformedNode> {
        let mut items: Vec<&[u8]> = Vec::with_capacity(17);
        let mut payload = Header::decode_bytes(bytes, true)?;
        while !payload.is_empty() && items.len() <= 17 {
            items.push(item(&mut payload)?);
        }
        match items.as_slice() {
            [path, tail] => Self::decode_short(path, tail),
            [children @ .., value] if children.len() == 16 => {
                if **value != [alloy_rlp::EMPTY_STRING_CODE] {
                    return Err(MalformedNode::BranchValue);
                }
                let mut nodes: Box<[Self; 16]> = Box::default();
                for (node, child) in nodes.iter_mut().zip(children) {
                    *node = Self::decode_child(child)?;
                }
                Ok(Self::Branch(nodes))
            }
            _ => Err(MalformedNode::ItemCount(items.len())),
        }
    }

    fn decode_short(path: &[u8], tail: &[u8]) -> Result<Self, MalformedNode> {
        let (path, is_leaf) = decode_path(string(path)?)?;
        if is_leaf {
            return Ok(Self::Leaf {
                path,
                value: string(tail)?.to_vec(),
            });
        }
        match Self::decode_child(tail)? {
            Self::Empty => Err(MalformedNode::EmptyExtension),
            child => Ok(Self::Extension {
                path,
                child: Box::new(child),
            }),
        }
    }

    /// Decodes a reference to a child, which is empty, a hash, or an inline node of less than 32 bytes.
    fn decode_child(mut raw: &[u8]) -> Result<Self, MalformedNode> {
        if raw.len() < 32 && raw.first().is_some_and(|byte| *byte >= alloy_rlp::EMPTY_LIST_CODE) {
            return Self::decode_list(&mut raw);
        }
        match string(raw)? {
            [] => Ok(Self::Empty),
            bytes => B256::try_from(bytes)
                .map(Self::Stored)
                .map_err(|_| MalformedNode::ChildLength(bytes.len())),
        }
    }

    /// Returns the node's RLP encoding, and adds its loaded descendants of 32 bytes or more to `nodes`.
    pub(super) fn encode(&self, hash: HashFn, nodes: &mut Nodes) -> Vec<u8> {
        let mut payload = Vec::with_capacity(BRANCH_BYTES);
        match self {
            Self::Empty | Self::Stored(_) => {
                self.write_reference(hash, nodes, &mut payload);
                return payload;
            }
            Self::Leaf { path, value } => {
                encode_path_leaf(path, true).as_slice().encode(&mut payload);
                value.as_slice().encode(&mut payload);
            }
            Self::Extension { path, child } => {
                encode_path_leaf(path, false).as_slice().encode(&mut payload);
                child.write_reference(hash, nodes, &mut payload);
            }
            Self::Branch(children) => {
                for child in children.iter() {
                    child.write_reference(hash, nodes, &mut payload);
                }
                payload.push(alloy_rlp::EMPTY_STRING_CODE);
            }
        }
        let mut encoded = Vec::with_capacity(payload.len() + 3);
        Header {
            list: true,
            payload_length: payload.len(),
        }
        .encode(&mut encoded);
        encoded.extend(payload);
        encoded
    }

    /// Appends a parent's reference to this node to `out`: the encoding itself if it is shorter than 32 bytes, and
    /// otherwise its hash.
    fn write_reference(&self, hash: HashFn, nodes: &mut Nodes, out: &mut Vec<u8>) {
        match self {
            Self::Empty => out.push(alloy_rlp::EMPTY_STRING_CODE),
            Self::Stored(digest) => digest.encode(out),
            _ => {
                let encoded = self.encode(hash, nodes);
                if encoded.len() < 32 {
                    return out.extend(encoded);
                }
                let digest = hash(&encoded);
                nodes.insert(digest, encoded);
                digest.encode(out);
            }
        }
    }
}

/// Splits off one RLP item with its header.
fn item<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], MalformedNode> {
    let start = *bytes;
    let header = Header::decode(bytes)?;
    let Some((_, rest)) = bytes.split_at_checked(header.payload_length) else {
        return Err(MalformedNode::Truncated);
    };
    *bytes = rest;
    Ok(start.get(..start.len() - rest.len()).unwrap_or_default())
}

/// Returns the payload of an RLP string.
fn string(mut raw: &[u8]) -> Result<&[u8], MalformedNode> {
    Ok(Header::decode_bytes(&mut raw, false)?)
}

/// Reads a hex-prefix path: its nibbles, and whether it ends in a leaf.
fn decode_path(bytes: &[u8]) -> Result<(Nibbles, bool), MalformedNode> {
    let Some((flag, rest)) = bytes.split_first() else {
        return Err(MalformedNode::EmptyPath);
    };
    let mut path = Nibbles::default();
    match flag >> 4 {
        0 | 2 if flag & 0xf == 0 => {}
        1 | 3 => path.push(flag & 0xf),
        _ => return Err(MalformedNode::PathFlag(*flag)),
    }
    if rest.len() > 32 || path.len() + 2 * rest.len() > 64 {
        return Err(MalformedNode::PathLength(bytes.len()));
    }
    path.extend(&Nibbles::unpack(rest));
    Ok((path, flag & 0x20 != 0))
}
