//! Checks a group's ledger against its trusted checkpoint, and selects the block to offer as the next checkpoint.
//!
//! A *checkpoint* is a block, named in the node's configuration, that the ledger must contain. It protects the node
//! from a false chain signed by former sealers.

use std::sync::Arc;

use althing_consensus::protocol_of;
use althing_crypto::Suite;
use althing_ledger::Ledger;
use althing_replication::snapshot::Ancestors;
use althing_replication::trust::Trust;
use althing_types::genesis::genesis_hash;
use althing_types::{Checkpoint, CheckpointFile, Genesis, HaltCause};

use crate::context::Context;
use crate::halt_reason::HaltReason;
use crate::recovery::{RecoveryFile, recorded_recoveries};

/// Builds the node's roots of trust for verifying blocks from the genesis, the checkpoint and the installed
/// quorum-recovery file.
pub(crate) fn trust(
    genesis: &Genesis,
    suite: &Arc<dyn Suite>,
    checkpoint: Option<&Checkpoint>,
    installed: &RecoveryFile,
) -> Trust {
    let hash = genesis_hash(genesis, suite.hash_fn());
    let document = installed.document_for(genesis.group_id, hash).ok().flatten();
    Trust::new(
        protocol_of(genesis.consensus.kind),
        Arc::clone(suite),
        hash,
        genesis.height(),
        checkpoint,
        document.map(Arc::as_ref),
    )
}

/// Returns whether a non-empty ledger ends below the trusted checkpoint block, and its last block has a different
/// sealer set from the checkpoint's. Former sealers could have forged such a ledger.
pub fn is_unconfirmed(ledger: &Ledger, trust: &Trust) -> bool {
    let height = ledger.head().height;
    trust.anchor().is_some_and(|anchor| {
        (ledger.genesis().first_sealed()..anchor.height).contains(&height)
            && ledger.sealers(height).ok().flatten().as_ref() != Some(&anchor.sealers)
    })
}

/// Returns the height that this node had reached according to its checkpoint file, or 0 if an installed or recorded
/// quorum-recovery document has abandoned that block.
pub(crate) fn seen_height(file: &CheckpointFile, trust: &Trust, ledger: &Ledger) -> Result<u64, HaltReason> {
    Ok(file.seen_height_after(&[trust.recoveries(), &recorded_recoveries(ledger)?].concat()))
}

/// A group's trusted checkpoint and installed quorum-recovery file, with the data for verifying blocks that are derived
/// from them.
#[derive(Clone, Debug)]
pub(crate) struct Trusted {
    pub(crate) checkpoint: Option<Checkpoint>,
    pub(crate) installed: RecoveryFile,
    pub(crate) trust: Trust,
    /// The verified hashes of the blocks that lead up to the trusted checkpoint. The snapshot download (join) task
    /// fetches them while the ledger ends below the checkpoint.
    pub(crate) ancestors: Ancestors,
}

impl Trusted {
    pub(crate) fn new(
        ledger: &Ledger,
        checkpoint: Option<Checkpoint>,
        installed: RecoveryFile,
    ) -> Result<Self, HaltReason> {
        // The file of a recovery that the ledger has crossed may have been removed before the checkpoint was refreshed.
        let crossed = recorded_recoveries(ledger)?;
        let is_withdrawn = |it: &&Checkpoint| it.is_abandoned_by(&crossed) && installed == RecoveryFile::None;
        let trust = trust(
            ledger.genesis(),
            ledger.suite(),
            checkpoint.as_ref().filter(|it| !is_withdrawn(it)),
            &installed,
        );
        Ok(Self {
            ancestors: Ancestors::new(trust.anchor()),
            checkpoint,
            installed,
            trust,
        })
    }

    /// Fails if the ledger contradicts the trusted checkpoint. A ledger that ends below the checkpoint passes until the
    /// checkpoint's ancestor at that height is known.
    pub(crate) fn check_ledger(&self, ledger: &Ledger) -> Result<(), HaltReason> {
        // A recovery that does not suit the ledger has no effect, and raises an alarm of its own.
        let Some(checkpoint) = self
            .checkpoint
            .as_ref()
            .filter(|it| !it.is_abandoned_by(self.trust.recoveries()))
        else {
            return Ok(());
        };
        let height = checkpoint.height.min(ledger.head().height);
        // A ledger that began with a later snapshot may lack the header.
        let own = ledger.header(height).ok().flatten();
        match own.zip(self.ancestors.hash(height)) {
            Some((own, proved)) if own.hash != proved => Err(HaltReason::new(
                HaltCause::Checkpoint,
                format!(
                    "its ledger contradicts its checkpoint at block {}: block {height} is {} in the ledger, and {proved} according to the \
                     checkpoint. A recovery may have abandoned this ledger. Keep a copy of it first, because no other node may have its blocks. \
                     Compare both hashes with the other agencies; then give the node an empty ledger (and an empty database, if it has one) or \
                     replace the checkpoint, and restart it (docs/guides/history.md)",
                    checkpoint.height, own.hash
                ),
            )),
            _ => Ok(()),
        }
    }
}

impl Context {
    pub(crate) fn trust(&self) -> Trust {
        self.trusted.lock().trust.clone()
    }

    /// Returns the height of the trusted checkpoint block, or `None` if there is none or the ledger has reached it.
    pub(crate) fn awaited_checkpoint(&self) -> Option<u64> {
        Some(self.trusted.lock().trust.height()).filter(|height| *height > self.ledger.head().height)
    }

    /// Returns whether former sealers could have forged the ledger: it ends below the trusted checkpoint with a
    /// different sealer set, and no headers from peers have linked it to the checkpoint yet.
    pub(crate) fn is_unconfirmed(&self) -> bool {
        let head = self.ledger.head();
        let trusted = self.trusted.lock();
        trusted.ancestors.hash(head.height) != Some(head.hash) && is_unconfirmed(&self.ledger, &trusted.trust)
    }

    /// Detects lost blocks: returns the height that this node had reached before it started, if the ledger now ends
    /// below it and no quorum-recovery document has abandoned that block.
    pub(crate) fn lost_height(&self) -> Option<u64> {
        let head = self.ledger.head().height;
        let file = self
            .checkpoint_at_start
            .as_ref()
            .filter(|file| file.seen_height > head)?;
        seen_height(file, &self.trust(), &self.ledger)
            .ok()
            .filter(|seen| *seen > head)
    }

    /// Applies the current contents of the checkpoint file and the quorum-recovery file.
    pub(crate) fn set_trusted(
        &self,
        checkpoint: Option<Checkpoint>,
        installed: RecoveryFile,
    ) -> Result<(), HaltReason> {
        let mut trusted = self.trusted.lock();
        let old = std::mem::replace(&mut *trusted, Trusted::new(&self.ledger, checkpoint, installed)?);
        trusted.ancestors.inherit(old.ancestors);
        trusted.check_ledger(&self.ledger)
    }

    /// Returns the newest block that can serve as a trusted checkpoint, or `None` if the group has halted, has forked
    /// or is still below its current checkpoint.
    ///
    /// A quorum must hold the block, because a node that is below its checkpoint can neither vote nor import blocks
    /// until it finds a peer that has it.
    pub(crate) fn latest_checkpoint(&self) -> Option<Checkpoint> {
        if self.halt.reason().is_some() || self.forks.height().is_some() || self.awaited_checkpoint().is_some() {
            return None;
        }
        let head = self.ledger.head();
        let view = self.view.load();
        let peers = view
            .peers
            .iter()
            .filter(|(_, status)| status.hash == head.hash)
            .map(|(peer, _)| peer);
        let holders = peers
            .chain([&self.own])
            .filter(|node| head.next_sealers.contains(node))
            .count();
        let quorum = self
            .ledger
            .genesis()
            .consensus
            .kind
            .fault_model()
            .quorum(head.next_sealers.len());
        // The signers of the head have executed it, so they have its parent.
        self.checkpoint_at(head.height.saturating_sub(u64::from(holders < quorum)))
    }

    /// Returns the earliest checkpoint with the sealers and recoveries of `latest`, which is the same on every node.
    pub(crate) fn common_checkpoint(&self, latest: &Checkpoint) -> Option<Checkpoint> {
        let changes = self.ledger.sealer_changes(0).ok()?;
        // A checkpoint names the sealers of the block after it.
        let announcing = changes.into_iter().map(|first| first - 1);
        let recovering = latest.recoveries.iter().map(|it| it.height);
        let heights = announcing.chain(recovering).filter(|it| *it <= latest.height);
        self.checkpoint_at(heights.fold(self.ledger.genesis().first_sealed(), u64::max))
    }

    fn checkpoint_at(&self, height: u64) -> Option<Checkpoint> {
        if height <= self.ledger.genesis().height() {
            return None;
        }
        let header = self.ledger.header(height).ok()??;
        let mut recoveries = recorded_recoveries(&self.ledger).ok()?;
        recoveries.retain(|it| it.height <= height);
        let sealers = self.ledger.sealers(height + 1).ok()??;
        // The sealers differ from the named ones if the next block has a recovery.
        (sealers.hash(self.suite.hash_fn()) == header.section.next_sealers).then_some(Checkpoint {
            height,
            hash: header.hash,
            unix_ms: header.section.unix_ms,
            sealers,
            recoveries,
        })
    }
}
