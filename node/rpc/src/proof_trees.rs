//! Caches the Merkle trees from which proofs of transactions and receipts are generated, so that all proofs of a
//! block share them.

use std::num::NonZeroUsize;
use std::sync::Arc;

use althing_types::query::TransactionLocation;
use althing_types::rpc_code::INTERNAL;
use althing_types::{B256, ProofRoots, ProofTree};
use lru::LruCache;
use parking_lot::Mutex;

use crate::backend::{BackendError, GroupBackend};
use crate::error::RpcError;

/// The number of blocks whose Merkle trees are cached. Those of a block with 1,000 transactions take 68 kB.
const BLOCKS_KEPT: NonZeroUsize = NonZeroUsize::new(16).expect("sixteen is not zero");

/// The Merkle trees over one block's transactions and receipts, with its state root.
#[derive(Debug)]
pub(crate) struct BlockTrees {
    pub(crate) state_root: B256,
    pub(crate) transactions: ProofTree,
    pub(crate) receipts: ProofTree,
}

/// The cache entry for one block's Merkle trees. It is locked while they are built, so that concurrent requests share
/// one result.
type Entry = Arc<Mutex<Option<Arc<BlockTrees>>>>;

/// An LRU cache of blocks' Merkle trees, by block hash.
#[derive(Debug)]
pub(crate) struct ProofTrees(Mutex<LruCache<B256, Entry>>);

impl Default for ProofTrees {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(BLOCKS_KEPT)))
    }
}

impl ProofTrees {
    pub(crate) fn of(
        &self,
        group: &dyn GroupBackend,
        location: &TransactionLocation,
    ) -> Result<Arc<BlockTrees>, RpcError> {
        let entry = Arc::clone(self.0.lock().get_or_insert(location.block_hash, Entry::default));
        let mut entry = entry.lock();
        let trees = match entry.take() {
            Some(trees) => trees,
            None => Arc::new(build(group, location.height)?),
        };
        Ok(Arc::clone(entry.insert(trees)))
    }
}

fn build(group: &dyn GroupBackend, height: u64) -> Result<BlockTrees, RpcError> {
    let block = group.block(height)?.map(|view| view.block);
    let receipts = group.receipts(height)?;
    let (block, receipts) = block.zip(receipts).ok_or(BackendError::UnknownBlock(height))?;
    let hash = group.hash_fn();
    let each = || block.transactions.iter().map(|it| &**it);
    let state_root = block.header.state_root;
    let trees = BlockTrees {
        state_root,
        transactions: ProofTree::of_transactions(each(), hash),
        receipts: ProofTree::of_receipts(each(), &receipts, state_root, hash),
    };
    let roots = ProofRoots {
        transactions: trees.transactions.root(),
        receipts: trees.receipts.root(),
    };
    if block.section.proof_roots == Some(roots) {
        return Ok(trees);
    }
    let message = format!("this node's copy of block {height} does not match the block's roots; ask another node");
    Err(RpcError::new(INTERNAL, message))
}
