//! Decodes blocks from peers. A body that does not match its header is rejected here and blamed on the sender. If it were executed, the
//! mismatch would appear to be a divergence of this node's ledger.
//!
//! Proposals are decoded once, by the consensus thread, and cached for the executor.

use std::num::NonZeroUsize;
use std::sync::Arc;

use althing_consensus::{BlockDecoder, BlockSummary};
use althing_crypto::Suite;
use althing_types::{B256, Block, Bytes, DecodeError};
use lru::LruCache;
use parking_lot::Mutex;

/// The number of decoded proposals in the cache: enough for the current height and a few that arrive early.
const KEPT: NonZeroUsize = NonZeroUsize::new(4).expect("four is not zero");

/// Decodes an untrusted block and checks its transactions root.
pub(crate) fn read(bytes: &[u8], suite: &dyn Suite) -> Result<Block, DecodeError> {
    let block = Block::decode(bytes, suite.hash_fn())?;
    let raw: Vec<_> = block.transactions.iter().map(|it| it.raw().to_vec()).collect();
    if suite.ordered_root(&raw) == block.header.transactions_root {
        Ok(block)
    } else {
        Err(DecodeError::malformed(
            "a block",
            "its transactions are not those of its header",
        ))
    }
}

/// A cache of recently decoded blocks, keyed by hash.
#[derive(Debug)]
pub(crate) struct BlockCache {
    suite: Arc<dyn Suite>,
    decoded: Mutex<LruCache<B256, Arc<Block>>>,
}

impl BlockCache {
    pub(crate) fn new(suite: Arc<dyn Suite>) -> Self {
        Self {
            suite,
            decoded: Mutex::new(LruCache::new(KEPT)),
        }
    }

    /// Returns the cached block with this hash, or decodes `bytes`.
    pub(crate) fn get(&self, hash: &B256, bytes: &Bytes) -> Result<Arc<Block>, DecodeError> {
        if let Some(block) = self.cached(hash) {
            return Ok(block);
        }
        read(bytes, self.suite.as_ref()).map(Arc::new)
    }

    pub(crate) fn cached(&self, hash: &B256) -> Option<Arc<Block>> {
        self.decoded.lock().get(hash).cloned()
    }

    /// Keeps a block that this node built, so that sending it needs no decoding.
    pub(crate) fn keep(&self, hash: B256, block: Arc<Block>) {
        self.decoded.lock().put(hash, block);
    }
}

impl BlockDecoder for BlockCache {
    fn describe(&self, bytes: &Bytes) -> Option<BlockSummary> {
        let block = read(bytes, self.suite.as_ref()).ok()?;
        let hash = block.hash(self.suite.hash_fn());
        let described = BlockSummary {
            height: block.height(),
            parent: block.header.parent_hash,
            hash,
            unix_ms: block.section.unix_ms,
        };
        self.keep(hash, Arc::new(block));
        Some(described)
    }
}
