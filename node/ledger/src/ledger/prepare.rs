//! Computes the state root of a candidate block from its changes, without writing to the database.

use std::sync::Arc;

use althing_types::genesis::StateKind;
use althing_types::{B256, ChangeSet, SnapshotCommitment};

use super::net_changes::net_changes;
use super::{Head, Inner, Ledger, StateAt};
use crate::LedgerError;
use crate::state::{Layer, LayeredNodes, state_digest, trie_root};

/// The state root of an uncommitted block, and the state changes that committing it will write. Several candidates can
/// exist at once, and cloning is cheap.
#[derive(Clone, Debug)]
pub struct PreparedState {
    layer: Arc<Layer>,
    /// The changes of this block's uncommitted ancestors, oldest first.
    above: Vec<Arc<Layer>>,
}

impl PreparedState {
    /// Returns the height of the candidate block.
    pub fn height(&self) -> u64 {
        self.layer.height
    }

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

impl Ledger {
    /// Computes the state root of a candidate block from its `changes` and its `protocol_version`, without writing
    /// anything. The block extends the uncommitted candidate `parent`, or the head if that is `None`.
    ///
    /// # Errors
    ///
    /// Returns [`LedgerError::Stale`] if another block was committed in the meantime.
    pub fn prepare(
        &self,
        parent: Option<&PreparedState>,
        protocol_version: u32,
        changes: &ChangeSet,
    ) -> Result<PreparedState, LedgerError> {
        let head = self.head();
        let above = uncommitted_layers(&head, parent)?;
        let stored = StateAt::new(self.inner.clone(), head.height);
        let mut layer = net_changes(&stored, &above, changes)?;
        layer.height = head.height + 1 + above.len() as u64;
        layer.parent_root = above
            .last()
            .map_or_else(|| head.state_root(), |parent| parent.state_root);
        self.inner.compute_root(&mut layer, &above, protocol_version)?;
        match self.head().height {
            now if now == head.height => Ok(PreparedState {
                layer: Arc::new(layer),
                above,
            }),
            now => Err(LedgerError::Stale {
                base: head.height,
                head: now,
            }),
        }
    }
}

impl Inner {
    /// Fills in the state root, the new trie nodes and the snapshot commitment (the hash of an earlier state snapshot)
    /// of `layer`, whose changes, height and parent root must be set.
    pub(super) fn compute_root(
        &self,
        layer: &mut Layer,
        above: &[Arc<Layer>],
        version: u32,
    ) -> Result<(), LedgerError> {
        layer.snapshot = self.commitment(layer.height)?;
        match self.genesis.state {
            StateKind::Mpt => {
                let source = LayeredNodes {
                    storage: self.storage.as_ref(),
                    above,
                };
                (layer.state_root, layer.nodes) = trie_root(layer, &source, self.hash)?;
            }
            StateKind::Storage => {
                let full = layer.snapshot.map(|commitment| commitment.state);
                layer.state_root = state_digest(self.hash, version, layer, full);
            }
        }
        Ok(())
    }
}

/// Returns the changes of `parent` and its ancestors that are not committed yet, oldest first. Fails with `Stale`
/// unless they directly extend the head.
fn uncommitted_layers(head: &Head, parent: Option<&PreparedState>) -> Result<Vec<Arc<Layer>>, LedgerError> {
    let Some(parent) = parent else { return Ok(Vec::new()) };
    let stale = || LedgerError::Stale {
        base: parent.height(),
        head: head.height,
    };
    let chain = parent.above.iter().chain([&parent.layer]);
    let above: Vec<_> = chain.filter(|layer| layer.height > head.height).cloned().collect();
    match above.first() {
        Some(first) if first.height == head.height + 1 && first.parent_root == head.state_root() => Ok(above),
        None if parent.height() == head.height && parent.state_root() == head.state_root() => Ok(above),
        _ => Err(stale()),
    }
}
