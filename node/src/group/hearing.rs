//! How the consensus thread takes a member's message in: the cheap checks first, then its block, then its signatures.

use althing_consensus::{Input, Message, Undescribed, Verified, read_message, unwrap, verify_message};
use althing_types::{Bytes, NodeId, SealerSet};
use tracing::warn;

use super::block_debts::{Debtor, block_of};
use super::core::Core;
use super::unheard::Unheard;
use crate::cpu::CpuTimer;
use crate::halt_reason::HaltReason;

/// Signatures of others than the sealers of the next block that a message may hold: a membership change may be under way.
const STRANGERS_MAX: usize = 4;

impl Core {
    pub(super) fn message(&mut self, peer: &NodeId, payload: &Bytes) -> Result<(), HaltReason> {
        let cpu = CpuTimer::start();
        let verified = self.admit(peer, payload);
        self.parts.metrics.stage("consensus_verify", cpu.seconds());
        match verified {
            Ok(verified) => self.step(Input::Message(verified)),
            Err(refusal) => {
                self.parts.metrics.message_refused(refusal.name());
                if let Some(lie) = refusal.lie() {
                    warn!(peer = %peer.short(), "a consensus message is refused: {lie}");
                    self.parts.outlet.punish(peer);
                }
                Ok(())
            }
        }
    }

    /// A message whose signatures hold. Cheap checks come first.
    fn admit(&mut self, peer: &NodeId, payload: &Bytes) -> Result<Verified, Unheard> {
        let parts = &self.parts;
        let (recovery, payload) = unwrap(payload);
        let message = read_message(&payload, parts.limits)?;
        if !message.is_of(peer) {
            return Err(Unheard::Relayed);
        }
        let sealers = self.next_sealers();
        if message.strangers(&sealers) > STRANGERS_MAX {
            return Err(Unheard::Strangers);
        }
        let message = match message.has_block() {
            true => self.read_block(*peer, message, &sealers)?,
            false => message.describe(parts.blocks.as_ref())?,
        };
        if self.domains.recovery_of(message.slot().height) != recovery {
            return Err(Unheard::OtherRecovery);
        }
        Ok(verify_message(message, self.parts.suite.as_ref(), self.domains)?)
    }

    /// Decodes the block of a message, unless its sender has had its time.
    fn read_block(&mut self, peer: NodeId, message: Undescribed, sealers: &SealerSet) -> Result<Message, Unheard> {
        let (proposes, now_ms) = (message.is_proposal(), self.parts.clock.monotonic_ms());
        let debtor = Debtor { peer, proposes };
        // It may seal from the block on that this node lacks.
        let is_its_turn = sealers.contains(&peer) || self.blocks_of_others.admits(peer, now_ms);
        if !is_its_turn || !self.block_debts.admits(debtor, sealers.len(), now_ms) {
            return Err(Unheard::Blocks);
        }
        let cpu = CpuTimer::start();
        let message = message.describe(self.parts.blocks.as_ref());
        let hash = message.as_ref().ok().and_then(block_of);
        self.block_debts
            .charge(debtor, hash, (cpu.seconds() * 1e6) as u64, now_ms);
        Ok(message?)
    }
}
