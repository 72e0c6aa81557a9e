//! An in-memory cache of the newest blocks and their receipts, which clients request right after a commit.

use std::collections::VecDeque;
use std::sync::Arc;

use super::StoredBlock;
use crate::records::StoredReceipt;

/// The maximum number of cached blocks.
const BLOCKS_MAX: usize = 16;
/// The maximum encoded size of the cached blocks and receipts, in bytes. Decoded, they take about three times as much
/// memory.
const BYTES_MAX: usize = 4 << 20;

/// A bounded cache of the newest blocks, in height order.
#[derive(Debug, Default)]
pub(super) struct RecentBlocks {
    blocks: VecDeque<RecentBlock>,
    bytes: usize,
}

/// A block with its receipts.
#[derive(Clone, Debug)]
pub(super) struct RecentBlock {
    pub(super) block: Arc<StoredBlock>,
    pub(super) receipts: Arc<Vec<StoredReceipt>>,
    pub(super) bytes: usize,
}

impl RecentBlocks {
    pub(super) fn push(&mut self, recent: RecentBlock) {
        self.bytes += recent.bytes;
        self.blocks.push_back(recent);
        while self.blocks.len() > BLOCKS_MAX || (self.bytes > BYTES_MAX && self.blocks.len() > 1) {
            self.bytes -= self.blocks.pop_front().map_or(0, |oldest| oldest.bytes);
        }
    }

    /// Returns the block at `height` if it is cached. Cached heights are consecutive, so no search is needed.
    pub(super) fn get(&self, height: u64) -> Option<&RecentBlock> {
        let first = self.blocks.front()?.block.block.height();
        self.blocks.get(usize::try_from(height.checked_sub(first)?).ok()?)
    }
}
