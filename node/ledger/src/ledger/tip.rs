//! The block on which the next one is executed, and the computation of that next block's state root.

use std::sync::Arc;

use althing_types::genesis::StateKind;
use althing_types::{B256, ChangeSet, Genesis, Receipt, SnapshotCommitment, Snapshots, Totals};

use super::net_changes::net_changes;
use super::state_at::Unwritten;
use super::{BlockCommit, Head, Inner, Ledger, StateAt};
use crate::LedgerError;
use crate::state::{Layer, LayeredNodes, state_digest, trie_root};

/// The state root of an uncommitted block, and the state changes that committing it will write. Several candidates can
/// exist at once, and cloning is cheap.
#[derive(Clone, Debug)]
pub struct PreparedState {
    layer: Arc<Layer>,
}

impl PreparedState {
    /// Returns the state root that the candidate's header must carry.
    pub fn state_root(&self) -> B256 {
        self.layer.state_root
    }

    /// Returns the snapshot commitment (the hash of an earlier state snapshot) that the candidate block must carry, or
    /// `None` if none is due at its height.
    pub fn snapshot(&self) -> Option<SnapshotCommitment> {
        self.layer.snapshot
    }

    pub(super) fn layer(&self) -> &Arc<Layer> {
        &self.layer
    }
}

/// The parent of the next block, with the state after it. It is either the ledger's head, or a decided block that is
/// still being written. Cloning is cheap.
#[derive(Clone, Debug)]
pub struct Tip {
    inner: Arc<Inner>,
    head: Arc<Head>,
    state: StateAt,
}

impl Ledger {
    /// Returns the head as the parent of the next block.
    pub fn tip(&self) -> Tip {
        let head = self.head();
        Tip {
            inner: self.inner.clone(),
            state: StateAt::new(self.inner.clone(), head.height),
            head,
        }
    }

    /// Returns what [`Self::tip`] will return once `decided` is committed, so that the next block can be executed during
    /// the write. The caller must commit no other block at that height.
    ///
    /// Returns `None` if the next block carries a snapshot commitment, which is computed from stored blocks only.
    ///
    /// # Errors
    ///
    /// Returns `Mismatch` if the block does not extend the head or is inconsistent.
    pub fn tip_after(&self, decided: &BlockCommit) -> Result<Option<Tip>, LedgerError> {
        let head = Arc::new(self.inner.head_after(&self.head(), decided)?);
        let unwritten = Unwritten {
            head: head.clone(),
            layer: decided.prepared.layer.clone(),
        };
        let tip = Tip {
            inner: self.inner.clone(),
            state: StateAt::with_unwritten(self.inner.clone(), unwritten),
            head,
        };
        let has_commitment = tip.snapshots().committed_by(tip.head.height + 1).is_some();
        Ok((!has_commitment).then_some(tip))
    }
}

impl Tip {
    /// Returns the block, with the chain's totals and the sealers of the next block.
    pub fn head(&self) -> &Head {
        &self.head
    }

    /// Returns the state after the block.
    pub const fn state(&self) -> &StateAt {
        &self.state
    }

    /// Returns the ledger's genesis.
    pub fn genesis(&self) -> &Genesis {
        &self.inner.genesis
    }

    /// Returns the schedule of snapshots that applies at this block and the next.
    pub fn snapshots(&self) -> Snapshots {
        self.genesis().snapshots_at(&self.head.section)
    }

    /// Returns the chain's transaction totals that the next block must carry, given its receipts. Returns `None` unless
    /// the state after that block is one of the periodic snapshots.
    pub fn next_totals(&self, receipts: &[Receipt]) -> Option<Totals> {
        let is_snapshot = self.snapshots().is_at(self.head.height + 1);
        is_snapshot.then(|| self.head.totals_with(receipts))
    }

    /// Computes the state root of a candidate for the next block from its `changes` and its `protocol_version`, without
    /// writing anything.
    ///
    /// # Errors
    ///
    /// Returns [`LedgerError::Stale`] if the ledger has a block of that height by now.
    pub fn prepare(&self, protocol_version: u32, changes: &ChangeSet) -> Result<PreparedState, LedgerError> {
        let mut layer = net_changes(&self.state, changes)?;
        layer.height = self.head.height + 1;
        layer.parent_root = self.head.state_root();
        layer.snapshot = self.inner.commitment(self.snapshots(), layer.height)?;
        self.inner
            .compute_root(&mut layer, self.state.unwritten(), protocol_version)?;
        let head = self.inner.head.read().height;
        if head > self.head.height {
            let base = self.head.height;
            return Err(LedgerError::Stale { base, head });
        }
        Ok(PreparedState { layer: Arc::new(layer) })
    }
}

impl Inner {
    /// Fills in the state root and the new trie nodes of `layer`, whose other fields must be set. `unwritten` has the
    /// changes of its parent, if the database may still lack them.
    pub(super) fn compute_root(
        &self,
        layer: &mut Layer,
        unwritten: Option<&Layer>,
        version: u32,
    ) -> Result<(), LedgerError> {
        match self.genesis.state {
            StateKind::Mpt => {
                let source = LayeredNodes::latest(&*self.storage, unwritten);
                (layer.state_root, layer.nodes) = trie_root(layer, source, self.hash)?;
            }
            StateKind::Storage => {
                let full = layer.snapshot.map(|commitment| commitment.state);
                layer.state_root = state_digest(self.hash, version, layer, full);
            }
        }
        Ok(())
    }
}
