//! Stores the world state and computes its root.
//!
//! The database holds the latest value of each account and slot, and a *history* of the values that each block
//! replaced. Any earlier state can be read from these two.
//!
//! ```text
//! ChangeSet ──net (against the parent)──▶ Layer ──digest or trie──▶ state root       (prepare)
//! Layer ──▶ Accounts, Slots, Code: new values · History: old values · Trie: new nodes (commit)
//! read at height h:  latest value, unless History holds one from before a height above h
//! ```

mod cache;
mod digest;
mod full;
mod hasher;
mod layer;
mod mpt;
pub(crate) mod obsolete;

pub(crate) use cache::StateCache;
pub(crate) use digest::state_digest;
pub(crate) use full::{chunk_entries, each_chunk, read_chunk};
pub(crate) use hasher::StateHasher;
pub(crate) use layer::{AccountChange, Layer, LayeredNodes, SlotChange, TrieChanges};
pub(crate) use mpt::{decode_leaf, trie_root};
