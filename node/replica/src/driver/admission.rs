//! Validates a member's consensus message before the consensus sees it. The cheap checks come first, then the decoding
//! of any enclosed block, and then the signatures.

use std::cell::Cell;

use althing_consensus::{BlockDecoder, BlockRole, Input, Limits, MessageRefusal, Verified, open_envelope};
use althing_types::codec::BLOCK_ENVELOPE_BYTES;
use althing_types::{Bytes, NodeId, SealerSet};
use tracing::warn;

use super::Driver;
use super::block_debts::Debtor;
use crate::halt_reason::HaltReason;

/// The maximum number of signatures by non-sealers in one message. A few are allowed because a membership change may be
/// in progress.
const FOREIGN_SIGNATURES_MAX: usize = 4;

impl Driver {
    /// Verifies a peer's consensus message and passes it to the consensus. `admitted` is set if the message arrived
    /// with short transaction ids and was rebuilt; it names the kind of message for which the rate limit in
    /// [`Self::admit_block`] was already applied.
    pub(super) fn message(
        &mut self,
        peer: &NodeId,
        payload: &Bytes,
        admitted: Option<BlockRole>,
    ) -> Result<(), HaltReason> {
        // The sealers of this node's head may be former ones, who could lead it onto a false chain.
        if self.context.awaited_checkpoint().is_some() {
            return Ok(());
        }
        let cpu = self.context.clock.cpu_timer();
        let verified = self.admit(peer, payload, admitted);
        self.context.metrics.stage("consensus_verify", cpu.seconds());
        match verified {
            Ok(None) => Ok(()),
            Ok(Some((verified, signed))) => {
                // Check before the consensus sees the message: a relayed certificate can advance it to a height at
                // which the lost votes were cast.
                self.detect_lost_votes(signed)?;
                self.step(Input::Message(verified))
            }
            Err(refusal) => {
                self.refuse(peer, &refusal);
                Ok(())
            }
        }
    }

    pub(super) fn refuse(&self, peer: &NodeId, refusal: &MessageRefusal) {
        self.context.metrics.message_refused(refusal.name());
        if refusal.is_malice() {
            warn!(peer = %peer.short(), "a consensus message is refused: {refusal}");
            self.context.group_sender.network().punish(peer);
        }
    }

    pub(super) fn limits(&self) -> Limits {
        let block_bytes = self.context.ledger.genesis().block_bytes as usize + BLOCK_ENVELOPE_BYTES;
        Limits { block_bytes }
    }

    /// Applies the rate limits on decoding blocks, and fails if the sender, `debtor`, has used up its budget.
    pub(super) fn admit_block(&mut self, debtor: Debtor, sealers: &SealerSet) -> Result<(), MessageRefusal> {
        let now_ms = self.context.clock.monotonic_ms();
        // Another member may have become a sealer in a block that this node lacks.
        let may_send = sealers.contains(&debtor.peer) || self.blocks_of_others.admits(debtor.peer, now_ms);
        if !may_send || !self.block_debts.admits(debtor, sealers.len(), now_ms) {
            return Err(MessageRefusal::BlockBudget);
        }
        Ok(())
    }

    /// Decodes and verifies a peer's message. Returns the message, and the greatest height for which it contains a
    /// signature by this node, if any. Returns `None` for a message that the consensus no longer needs.
    fn admit(
        &mut self,
        peer: &NodeId,
        payload: &Bytes,
        admitted: Option<BlockRole>,
    ) -> Result<Option<(Verified, Option<u64>)>, MessageRefusal> {
        let context = &self.context;
        let (recovery, payload) = open_envelope(payload);
        let message = context.protocol.read_message(&payload, self.limits())?;
        if message.signer().is_some_and(|signer| signer != *peer) {
            return Err(MessageRefusal::Relayed);
        }
        if self.consensus.is_redundant(&*message) {
            return Ok(None);
        }
        let sealers = self.next_sealers();
        if message.foreign_signatures(&sealers) > FOREIGN_SIGNATURES_MAX {
            return Err(MessageRefusal::ForeignSigners);
        }
        let signed = message.height_signed_by(&context.own);
        let Some(role) = message.block_role() else {
            let verified = message.verify(recovery, &|_: &Bytes| None, context.suite.as_ref(), self.domains)?;
            return Ok(Some((verified, signed)));
        };
        let debtor = Debtor { peer: *peer, role };
        let now_ms = context.clock.monotonic_ms();
        if admitted != Some(role) {
            self.admit_block(debtor, &sealers)?;
        }
        let context = &self.context;
        let hash = Cell::new(None);
        let micros = Cell::new(0);
        let metered = |bytes: &Bytes| {
            let cpu = self.context.clock.cpu_timer();
            let block = context.blocks.describe(bytes);
            hash.set(block.map(|block| block.hash));
            micros.set(micros.get() + (cpu.seconds() * 1e6) as u64);
            block
        };
        let verified = message.verify(recovery, &metered, context.suite.as_ref(), self.domains);
        // The debt for a forged message stays even if its block is committed.
        let is_forged = verified.as_ref().is_err_and(MessageRefusal::is_malice);
        let hash = if is_forged { None } else { hash.get() };
        self.block_debts.charge(debtor, hash, micros.get(), now_ms);
        Ok(Some((verified?, signed)))
    }
}
