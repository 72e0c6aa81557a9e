//! Enforces a recovery in the executor. At the height where the committee restarts the group with new sealers, every
//! block that this node builds, votes for or imports must record the recovery document that the node follows.

use althing_consensus::{OtherBranch, RecoveredHeight, Slot};
use althing_types::{B256, Block, RecoveredTransaction};
use tracing::warn;

use super::Executor;
use super::import::ImportError;
use crate::block::assemble::SealedBlock;
use crate::block::error::AssembleError;
use crate::recovery::{AdoptedRecovery, BlockRecovery, recording, recovery_inputs};

impl Executor {
    /// Returns the quorum-recovery document that the next block must record, if any.
    pub(super) fn required_recovery(&self) -> Option<&AdoptedRecovery> {
        let head = self.tip().head().height;
        self.adopted.as_ref().filter(|adopted| adopted.is_next(head))
    }

    /// Returns the transaction that records the adopted quorum-recovery document, if the next block must begin with
    /// one.
    pub(super) fn first(&self, slot: Slot) -> Option<RecoveredTransaction> {
        let context = &self.context;
        let made = recording(
            &self.required_recovery()?.recovery,
            &context.account,
            context.suite.hash_fn(),
        );
        made.inspect_err(|why| warn!(height = slot.height, "a recovery cannot be recorded: {why}"))
            .ok()
    }

    /// Checks that a proposed block records the quorum-recovery document that this node has adopted, or no recovery if
    /// it has adopted none.
    pub(super) fn check_recovery(&self, sealed: &SealedBlock) -> Result<(), AssembleError> {
        let found = sealed.carried.as_ref().map(|carried| carried.digest);
        let wanted = self.required_recovery().map(|adopted| adopted.digest);
        let describe = |digest: Option<B256>| digest.map_or_else(|| "none".to_owned(), |digest| digest.to_string());
        if found == wanted {
            Ok(())
        } else {
            Err(AssembleError::Invalid(format!(
                "the recovery it carries is {}, this node follows {}",
                describe(found),
                describe(wanted)
            )))
        }
    }

    /// Returns the recovery in a peer's block, if any: the signed document that restarts a group with new sealers.
    /// Fails unless the block has exactly the recovery that this node's administrator has installed for that height,
    /// or none if none is installed.
    pub(super) fn recovery_of(&self, block: &Block) -> Result<Option<BlockRecovery>, ImportError> {
        let context = &self.context;
        let carried = context.assembler.carried(&self.tip(), block);
        let carried = carried.map_err(|error| match error {
            AssembleError::Invalid(why) => ImportError::Peer(format!("block {}: {why}", block.height())),
            // The block's certificate is not verified yet, so the peer may have made the block up.
            AssembleError::Fault(fault) => ImportError::Peer(format!("block {}: {fault}", block.height())),
            other => ImportError::Fatal(other.into_halt_reason()),
        })?;
        let found = carried.as_ref().map(|carried| carried.digest);
        let inputs =
            recovery_inputs(&self.installed, self.adopted.as_ref(), &context.ledger).map_err(ImportError::Fatal)?;
        let height = block.height();
        match inputs.check_import(found) {
            Ok(()) => Ok(carried),
            Err(OtherBranch::NotInstalled(digest)) => {
                Err(ImportError::NotInstalled(RecoveredHeight { height, digest }))
            }
            Err(OtherBranch::Without(digest)) => Err(ImportError::OtherRecovery(format!(
                "its block {height} does not carry recovery {digest}; remove this group's data on either that peer or this node, and with spec.backup move its backups aside (docs/guides/backup.md)"
            ))),
        }
    }
}
