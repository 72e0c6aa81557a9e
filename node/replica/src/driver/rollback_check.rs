//! Runs the rollback check of [`althing_replication::rollback_check`] in the consensus task.
//!
//! Before a sealer with an external database votes, it compares its vote log with the signed vote counts that its peers
//! hold. If the database has lost votes, the node abstains.

use althing_consensus::{MessageRefusal, Output};
use althing_replication::rollback_check::{Message, Reaction};
use althing_types::NodeId;
use tracing::info;

use super::Driver;
use crate::halt_reason::HaltReason;

impl Driver {
    pub(super) fn receive_vote_sequence(&mut self, peer: &NodeId, message: Message) -> Result<(), HaltReason> {
        let now_ms = self.context.clock.monotonic_ms();
        let was_comparing = self.rollback_check.is_comparing();
        match self
            .rollback_check
            .receive(*peer, message, self.consensus.as_ref(), now_ms)
        {
            Reaction::Outputs(outputs) => self.release(was_comparing, outputs),
            Reaction::Lost(lost) => {
                self.abstention.lost(self.is_writing());
                self.abstain(lost)
            }
            Reaction::Forged => {
                let name = "signature";
                let error = "it reports a vote sequence number that this node did not sign".into();
                self.refuse(peer, &MessageRefusal::Invalid { name, error });
                Ok(())
            }
        }
    }

    pub(super) fn compare(&mut self) -> Result<(), HaltReason> {
        let now_ms = self.context.clock.monotonic_ms();
        if self.rollback_check.wake_ms().is_none_or(|at_ms| now_ms < at_ms) {
            return Ok(());
        }
        let outputs = self.rollback_check.wake(self.consensus.as_ref(), now_ms);
        self.release(true, outputs)
    }

    fn release(&mut self, was_comparing: bool, outputs: Vec<Output>) -> Result<(), HaltReason> {
        if was_comparing && !self.rollback_check.is_comparing() {
            info!("the other sealers have seen no vote that the database lacks: voting is enabled");
        }
        self.apply(outputs)
    }
}
