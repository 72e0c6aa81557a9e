//! Checks that balances add up exactly.
//!
//! The expected balances are computed from the transaction's call trace, which records transfers without looking at the
//! block's changes. Coins disappear only when a contract is destroyed in the transaction that created it (EIP-6780).

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::U512;
use alloy_rpc_types_trace::geth::{CallConfig, CallFrame, GethTrace};
use althing_execution::memory::MemoryState;
use althing_execution::{ExecutedBlock, Tracer, trace_block};
use althing_types::{Address, RecoveredTransaction, U256};

use super::context::{Context, NEVER};
use crate::draw::snapshot::Snapshot;
use crate::failure::{Checked, Failure, require, require_equal};

const RULE: &str = "balances add up";
/// A limit on the size of a trace that the work of a drawn transaction cannot reach.
const TRACE_BYTES_MAX: usize = 1 << 40;

/// The balances that are not zero. They have more bits than a real balance, so that an overflow shows.
type Balances = BTreeMap<Address, U512>;

fn balances(state: &MemoryState) -> Balances {
    let funded = state.accounts().iter().filter(|(_, it)| !it.balance.is_zero());
    funded.map(|(address, it)| (*address, U512::from(it.balance))).collect()
}

fn balances_after(state: &MemoryState, executed: &ExecutedBlock) -> Balances {
    let mut balances = balances(state);
    for (address, account) in &executed.changes.accounts {
        balances.insert(*address, account.map_or(U512::ZERO, |it| U512::from(it.balance)));
    }
    balances.retain(|_, balance| !balance.is_zero());
    balances
}

fn total(balances: &Balances) -> U512 {
    balances.values().sum()
}

/// Requires that the balances after a successful transaction are those before it, with the transfers of its trace.
pub(super) fn check_transfers(
    context: &Context<'_>,
    state: &MemoryState,
    transaction: &RecoveredTransaction,
    executed: &ExecutedBlock,
) -> Checked {
    let mut model = Model {
        balances: balances(state),
        ..Model::default()
    };
    let total_before = total(&model.balances);
    let found = balances_after(state, executed);
    require(total(&found) <= total_before, RULE, "the total of all balances rises")?;
    // No code runs while a group loads its genesis snapshot, so there is no trace.
    if !context.is_loading(state) {
        model.apply(&call_trace(context, state, transaction)?)?;
    }
    let mut expected = model.balances;
    expected.retain(|address, balance| !balance.is_zero() && !model.destroyed.contains(address));
    context.counts.borrow_mut().burning += u64::from(total(&expected) < total_before);
    require_equal(RULE, "the balances by the trace and by the changes", &expected, &found)
}

/// Requires that a chunk of a genesis snapshot brings no more coins than the snapshot has, and the last chunk all of them.
pub(super) fn check_chunk(
    context: &Context<'_>,
    state: &MemoryState,
    snapshot: &Snapshot,
    executed: &ExecutedBlock,
) -> Checked {
    let mut after = state.clone();
    after.apply(&executed.changes);
    let found = total(&balances(&after));
    require(
        found <= U512::from(U256::MAX),
        RULE,
        "the total of a snapshot overflows",
    )?;
    let may_lack_coins = context.is_loading(&after) || !snapshot.is_consistent;
    require(
        found == snapshot.coins || (found < snapshot.coins && may_lack_coins),
        RULE,
        format_args!("a snapshot with {} wei has loaded {found}", snapshot.coins),
    )
}

fn call_trace(context: &Context<'_>, state: &MemoryState, transaction: &RecoveredTransaction) -> Checked<CallFrame> {
    let traces = trace_block(
        &context.group.rules,
        state,
        &context.block,
        std::slice::from_ref(transaction),
        0,
        Tracer::Calls(CallConfig::default()),
        TRACE_BYTES_MAX,
        &NEVER,
    );
    let trace = traces.map_err(Failure::fatal)?.into_iter().flatten().next();
    match trace.filter(|trace| trace.is_complete).and_then(|trace| trace.result) {
        Some(GethTrace::CallTracer(top)) => Ok(top),
        other => Err(Failure::new(
            RULE,
            format_args!("there is no complete call trace\n  {other:?}"),
        )),
    }
}

/// The balances during a transaction, according to its trace.
#[derive(Default)]
struct Model {
    balances: Balances,
    created: BTreeSet<Address>,
    /// The contracts that disappear when the transaction ends, with whatever they then hold.
    destroyed: BTreeSet<Address>,
}

impl Model {
    /// Applies the transfers of a frame and of the frames within it, unless it was reverted.
    fn apply(&mut self, frame: &CallFrame) -> Checked {
        if frame.error.is_some() {
            return Ok(());
        }
        let Some(to) = frame.to else {
            return Ok(());
        };
        let from = frame.from;
        match frame.typ.as_str() {
            "CALL" => self.transfer(from, to, U512::from(frame.value.unwrap_or_default()))?,
            "CREATE" | "CREATE2" => {
                self.created.insert(to);
                self.transfer(from, to, U512::from(frame.value.unwrap_or_default()))?;
            }
            "SELFDESTRUCT" => {
                self.transfer(from, to, self.balances.get(&from).copied().unwrap_or_default())?;
                if self.created.contains(&from) {
                    self.destroyed.insert(from);
                    // A contract that names itself as the heir burns its coins at once.
                    self.balances.remove(&from);
                }
            }
            _ => {}
        }
        frame.calls.iter().try_for_each(|inner| self.apply(inner))
    }

    fn transfer(&mut self, from: Address, to: Address, value: U512) -> Checked {
        let balance = self.balances.entry(from).or_default();
        require(
            *balance >= value,
            RULE,
            format_args!("{from:#x} sends more than it has"),
        )?;
        *balance -= value;
        *self.balances.entry(to).or_default() += value;
        Ok(())
    }
}
