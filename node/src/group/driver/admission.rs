//! Admission of a member's message to the consensus: the cheap checks first, then its block, then its signatures.

use std::cell::Cell;

use althing_consensus::{BlockDecoder, Input, MessageRefusal, Verified, open_envelope};
use althing_types::{Bytes, NodeId};
use tracing::warn;

use super::Driver;
use super::block_debts::Debtor;
use crate::cpu::CpuTimer;
use crate::halt_reason::HaltReason;

/// Signatures of non-sealers that a message may contain, because a membership change may be in progress.
const FOREIGN_SIGNATURES_MAX: usize = 4;

impl Driver {
    pub(super) fn message(&mut self, peer: &NodeId, payload: &Bytes) -> Result<(), HaltReason> {
        let cpu = CpuTimer::start();
        let verified = self.admit(peer, payload);
        self.context.metrics.stage("consensus_verify", cpu.seconds());
        match verified {
            Ok(verified) => self.step(Input::Message(verified)),
            Err(refusal) => {
                self.context.metrics.message_refused(refusal.name());
                if refusal.is_malice() {
                    warn!(peer = %peer.short(), "a consensus message is refused: {refusal}");
                    self.context.outlet.punish(peer);
                }
                Ok(())
            }
        }
    }

    fn admit(&mut self, peer: &NodeId, payload: &Bytes) -> Result<Verified, MessageRefusal> {
        let context = &self.context;
        let (recovery, payload) = open_envelope(payload);
        let message = context.protocol.read_message(&payload, context.limits)?;
        if message.signer().is_some_and(|signer| signer != *peer) {
            return Err(MessageRefusal::Relayed);
        }
        let sealers = self.next_sealers();
        if message.foreign_signatures(&sealers) > FOREIGN_SIGNATURES_MAX {
            return Err(MessageRefusal::ForeignSigners);
        }
        let Some(role) = message.block_role() else {
            return message.verify(recovery, &|_: &Bytes| None, context.suite.as_ref(), self.domains);
        };
        let (debtor, now_ms) = (Debtor { peer: *peer, role }, context.clock.monotonic_ms());
        // Another member may have become a sealer in a block that this node lacks.
        let may_send = sealers.contains(peer) || self.blocks_of_others.admits(*peer, now_ms);
        if !may_send || !self.block_debts.admits(debtor, sealers.len(), now_ms) {
            return Err(MessageRefusal::BlockBudget);
        }
        let (hash, micros) = (Cell::new(None), Cell::new(0));
        let metered = |bytes: &Bytes| {
            let cpu = CpuTimer::start();
            let block = context.blocks.describe(bytes);
            hash.set(block.map(|block| block.hash));
            micros.set(micros.get() + (cpu.seconds() * 1e6) as u64);
            block
        };
        let verified = message.verify(recovery, &metered, context.suite.as_ref(), self.domains);
        // The debt for a forged message stays even if its block is committed.
        let hash = hash
            .get()
            .filter(|_| !verified.as_ref().is_err_and(MessageRefusal::is_malice));
        self.block_debts.charge(debtor, hash, micros.get(), now_ms);
        verified
    }
}
