//! Contains the faults of proposals in the executor (ADR 0120).
//!
//! A leader cannot see from its own result that the voters compute another one. It therefore checks its block as a
//! voter would after a failed round, or when the consensus asks for that. After any sign of such a bug it is *cautious*
//! for a while, and checks each block before it proposes it. New faulty transactions then cost no further round.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_types::{Address, B256, Block, RecoveredTransaction};
use tracing::{error, warn};

use super::Executor;
use crate::block::assemble::Draft;
use crate::block::containment::Containment;
use crate::block::error::AssembleError;
use crate::block::fill::Tried;
use crate::txpool::Cost;

/// How long a node is cautious after it has found a faulty transaction or refused a proposal, in milliseconds.
const CAUTION_MS: u64 = 60_000;

/// A block that this node has built on the current tip, with what is needed to build it again.
pub(super) struct UncheckedBlock {
    pub(super) hash: B256,
    pub(super) block: Arc<Block>,
    pub(super) senders: Vec<Address>,
    pub(super) first: Option<RecoveredTransaction>,
    pub(super) tried: Vec<Tried>,
}

impl Executor {
    /// Returns whether this node checks a new block before it proposes it.
    ///
    /// A sole sealer always does, because no voter would keep it from certifying a block that no other node can execute.
    /// A recovery may leave a sole sealer too.
    pub(super) fn is_cautious(&self, draft: &Draft) -> bool {
        let may_be_alone = draft.tip.head().next_sealers.len() == 1 || draft.first.is_some();
        may_be_alone || self.context.clock.monotonic_ms() < self.cautious_until_ms
    }

    fn become_cautious(&mut self) {
        self.cautious_until_ms = self.context.clock.monotonic_ms() + CAUTION_MS;
    }

    /// Reacts to the failure of another leader's proposal, and returns the error. A fault becomes fatal if an empty
    /// block has it too.
    ///
    /// The transactions that misled that leader are probably in this node's pool as well. None is dropped here, because
    /// the leader may simply have lied.
    pub(super) fn refuse(&mut self, error: AssembleError) -> AssembleError {
        if matches!(error, AssembleError::Invalid(_) | AssembleError::Fault(_)) {
            self.become_cautious();
        }
        if !matches!(error, AssembleError::Fault(_)) {
            return error;
        }
        let context = &self.context;
        let empty = context
            .assembler
            .build_empty(&self.tip(), &context.own, context.clock.unix_ms());
        empty.err().unwrap_or(error)
    }

    /// Verifies the block with this hash as a voter would, if it is this node's unchecked block. If it fails, finds the
    /// transactions that cause the failure, and returns the error.
    pub(super) fn check_own_block(&mut self, hash: B256, cancel: &AtomicBool) -> Result<(), AssembleError> {
        let Some(own) = self.unchecked.take_if(|own| own.hash == hash) else {
            return Ok(());
        };
        let error = match self
            .context
            .assembler
            .check(&self.tip(), &own.block, &own.senders, cancel)
        {
            Ok(()) => return Ok(()),
            Err(error @ (AssembleError::Cancelled | AssembleError::Fatal(_))) => return Err(error),
            Err(error) => error,
        };
        warn!(height = own.block.height(), %hash, "a block that this node has built fails its own check: {error}");
        self.become_cautious();
        let draft = self.draft(own.first, own.block.section.unix_ms);
        let mut containment = Containment::new(&self.context.assembler, &draft);
        let examined = containment.examine(own.tried);
        self.culprits.append(&mut containment.culprits);
        examined.and(Err(error))
    }

    /// Returns the inputs of a block that this node builds on the current tip at the time `wall_ms`.
    pub(super) fn draft(&self, first: Option<RecoveredTransaction>, wall_ms: u64) -> Draft {
        Draft {
            tip: self.tip(),
            first,
            proposer: self.context.own,
            wall_ms,
        }
    }

    /// Drops the faulty transactions that the last job has found, charges their clients and raises the alarm.
    pub(super) fn drop_culprits(&mut self) {
        for culprit in std::mem::take(&mut self.culprits) {
            self.become_cautious();
            let context = &self.context;
            let cost = Cost::new(culprit.micros, 0, 0, &context.active_config.limits());
            context.pool.with(|pool| {
                pool.charge(std::iter::once((culprit.sender, cost)));
                if culprit.is_dropped {
                    pool.drop_faulty(culprit.hash);
                }
            });
            let cause = culprit.fault.kind.name();
            context
                .metrics
                .faulty_transaction(&culprit.hash, &culprit.sender, cause);
            let consequence = if culprit.is_dropped {
                "is dropped"
            } else {
                "waits for the next block"
            };
            error!(
                group = %context.ledger.genesis().group_id, alarm = "faulty_transaction", transaction = %culprit.hash,
                sender = %culprit.sender, cause,
                "a transaction triggers a fault and {consequence}; the group continues; keep this log, and run `althing doctor`: {}",
                culprit.fault
            );
        }
    }
}
