//! Computes the root of a Merkle Patricia trie in constant memory, to check a state against the root of its chain.

use alloy_trie::{HashBuilder, Nibbles};
use althing_types::B256;
use anyhow::bail;

/// Computes the root of a trie from its leaves in ascending order.
#[derive(Default)]
pub(super) struct Trie {
    builder: HashBuilder,
    last: Option<(B256, u64)>,
}

impl Trie {
    /// Adds the leaf of `what` from `line`, and fails unless its key is greater than the previous one.
    pub(super) fn add(
        &mut self,
        key: B256,
        line: u64,
        leaf: &[u8],
        what: impl FnOnce() -> String,
    ) -> anyhow::Result<()> {
        if let Some((_, first)) = self.last.replace((key, line)).filter(|(last, _)| *last >= key) {
            bail!(
                "{} is listed twice, in lines {first} and {line}; make the dump again",
                what()
            );
        }
        self.builder.add_leaf(Nibbles::unpack(key), leaf);
        Ok(())
    }

    pub(super) fn root(mut self) -> B256 {
        self.builder.root()
    }
}
