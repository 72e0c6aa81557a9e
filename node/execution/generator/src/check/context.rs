//! The surroundings in which a check executes transactions.

use std::cell::RefCell;
use std::ops::AddAssign;
use std::sync::atomic::AtomicBool;

use althing_execution::{
    BlockBuilder, BlockContext, CallContext, ExecutedBlock, PushOutcome, ResourceLimits, genesis_snapshot::Progress,
};
use althing_types::call::{BlockOverrides, StateOverrides};
use althing_types::{RecoveredTransaction, StateReader};

use crate::draw::snapshot::Snapshot;
use crate::failure::{Checked, Failure};
use crate::group::Group;

/// A cancellation flag that is never set.
pub(super) static NEVER: AtomicBool = AtomicBool::new(false);

/// How often the checks have met the situations that they are about. A count near zero means that a check tests nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// The transactions that succeeded.
    pub succeeded: u64,
    /// The transactions that got a failed receipt.
    pub failed: u64,
    /// The transactions that were invalid.
    pub invalid: u64,
    /// The transactions that failed under a lowered limit.
    pub over_limit: u64,
    /// The transactions that a block included after it had left out another one that did not fit.
    pub after_undo: u64,
    /// The transactions whose result came from parallel execution.
    pub parallel: u64,
    /// The transactions that burned coins.
    pub burning: u64,
    /// The stored rows, tables and names that were read back.
    pub read_back: u64,
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.succeeded += other.succeeded;
        self.failed += other.failed;
        self.invalid += other.invalid;
        self.over_limit += other.over_limit;
        self.after_undo += other.after_undo;
        self.parallel += other.parallel;
        self.burning += other.burning;
        self.read_back += other.read_back;
    }
}

/// The next block of a group, before it has transactions.
#[derive(Clone)]
pub(crate) struct Context<'a> {
    pub(crate) group: &'a Group,
    pub(crate) block: BlockContext,
    pub(crate) snapshot: Option<&'a Snapshot>,
    pub(crate) counts: &'a RefCell<Counts>,
}

impl Context<'_> {
    pub(crate) fn with_limits(&self, resources: ResourceLimits) -> Self {
        let mut context = self.clone();
        context.block.limits.resources = resources;
        context
    }

    /// Returns whether `state` still lacks a part of the group's genesis snapshot.
    pub(crate) fn is_loading(&self, state: &dyn StateReader) -> bool {
        self.snapshot.is_some() && !Progress::of(state).is_ok_and(|progress| progress.is_complete())
    }

    /// Builds a block on `state` that has only this transaction. Returns `None` if the transaction is left out.
    pub(crate) fn execute_alone(
        &self,
        state: &dyn StateReader,
        transaction: &RecoveredTransaction,
    ) -> Checked<Option<ExecutedBlock>> {
        let mut builder = BlockBuilder::new(&self.group.rules, state, &self.group.used, &self.block, &NEVER);
        let outcome = builder.try_push(transaction).map_err(Failure::fatal)?;
        let (_, executed) = builder.finish().map_err(Failure::fatal)?;
        Ok(matches!(outcome, PushOutcome::Included { .. }).then_some(executed))
    }

    /// Returns the context of a read-only call on `state`, without overrides.
    pub(super) fn for_call<'s>(&'s self, state: &'s dyn StateReader) -> CallContext<'s> {
        static NO_STATE_OVERRIDES: StateOverrides = StateOverrides::new();
        static NO_BLOCK_OVERRIDES: BlockOverrides = BlockOverrides {
            number: None,
            timestamp: None,
            gas_limit: None,
            beneficiary: None,
            prevrandao: None,
        };
        CallContext {
            rules: &self.group.rules,
            state,
            block: &self.block,
            state_overrides: &NO_STATE_OVERRIDES,
            block_overrides: &NO_BLOCK_OVERRIDES,
            gas_cap: self.block.limits.gas,
            cancel: &NEVER,
        }
    }
}
