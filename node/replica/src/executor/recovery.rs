//! The executor's part of a recovery: the blocks that it builds, votes for and accepts from peers at the recovered height.

use althing_consensus::{OtherBranch, RecoveredHeight, Slot};
use althing_types::{B256, Block, RecoveredTransaction};
use tracing::warn;

use super::Executor;
use super::import::ImportError;
use crate::block::assemble::{AssembleError, SealedBlock};
use crate::halt_reason::HaltReason;
use crate::recovery::{AdoptedRecovery, BlockRecovery, facts, recording};

impl Executor {
    /// The recovery that the next block must contain, if any.
    pub(super) fn required_recovery(&self) -> Option<&AdoptedRecovery> {
        let head = self.context.ledger.head().height;
        self.adopted.as_ref().filter(|adopted| adopted.is_next(head))
    }

    /// The transaction that records the recovery, if the next block requires one.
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

    /// A proposal must carry the recovery that this node has adopted, and none otherwise.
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

    /// The recovery in a peer's block. It must be the one that this node follows at that height, and absent if it follows none.
    pub(super) fn recovery_of(&self, block: &Block) -> Result<Option<BlockRecovery>, ImportError> {
        let context = &self.context;
        let carried = context.assembler.carried(&context.ledger, &self.head(), block);
        let carried = carried.map_err(|error| match error {
            AssembleError::Invalid(why) => ImportError::Peer(format!("block {}: {why}", block.height())),
            AssembleError::Fatal(reason) => ImportError::Fatal(reason),
            other => ImportError::Fatal(HaltReason::internal(other)),
        })?;
        let found = carried.as_ref().map(|carried| carried.digest);
        let facts = facts(&self.installed, self.adopted.as_ref(), &context.ledger).map_err(ImportError::Fatal)?;
        let height = block.height();
        match facts.check_import(found) {
            Ok(()) => Ok(carried),
            Err(OtherBranch::NotInstalled(digest)) => {
                Err(ImportError::NotInstalled(RecoveredHeight { height, digest }))
            }
            Err(OtherBranch::Without(digest)) => Err(ImportError::OtherRecovery(format!(
                "its block {height} does not carry recovery {digest}; remove this group's data on either that peer or this node, and with spec.backup move its backups aside (docs/operations/ledger-backups.md)"
            ))),
        }
    }
}
