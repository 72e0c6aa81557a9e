//! Ethereum's Merkle Patricia trie (Yellow Paper, appendix D) over nodes stored by their hash.
//!
//! ```text
//! root hash ──load on the way──▶ Node tree ──insert, remove──▶ Node tree ──seal──▶ new nodes by hash, new root hash
//! ```
//!
//! Replaced nodes stay until they are pruned, so old roots can still be read and proved. The node hash is the edition's, which is why no
//! published trie fits: they are bound to Keccak-256. All keys are 32-byte hashes, so no branch has a value.

mod node;
mod tree;

pub(crate) use tree::{Sealed, Trie, prove};

use althing_types::B256;

use crate::LedgerError;

/// A source of encoded trie nodes, addressed by hash.
pub(crate) trait NodeSource {
    /// Returns the encoded trie node with this hash. A missing node is an error, because every referenced node must
    /// exist.
    fn node(&self, hash: &B256) -> Result<Vec<u8>, LedgerError>;
}
