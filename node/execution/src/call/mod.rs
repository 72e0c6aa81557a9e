//! Read-only execution for RPC clients: calls, gas estimates, access lists, traces and simulations. All state changes
//! are discarded.

mod access_list;
mod estimate;
mod overrides;
pub mod simulate;
mod trace;

use std::sync::atomic::AtomicBool;

use alloy_eips::eip2930::AccessList;
use althing_types::call::{BlockOverrides, CallRequest, StateOverrides};
use althing_types::{Bytes, Log, StateError, StateReader};
use revm::context::result::{ExecutionResult, HaltReason, InvalidTransaction};
use revm::context::{BlockEnv, JournalTr, TxEnv};
use revm::context_interface::either::Either;
use revm::primitives::TxKind;
use revm::state::EvmState;

pub use access_list::create_access_list;
pub use estimate::{GasEstimate, estimate_gas};
use overrides::OverriddenState;
pub use trace::trace_call;

use crate::evm::{Machine, Purpose, TransactError, machine, transact};
use crate::prices::GAS_MAX;
use crate::receipt::{TransactionResult, halt_status, status};
use crate::state::{AncestorPolicy, StateCache};
use crate::transaction::{intrinsic_gas_of, reason};
use crate::work::Excess;
use crate::{BlockContext, InvalidReason, Rules};

/// The inputs of a read-only call: the state and block on which it runs, their overrides, and its limits.
#[derive(Clone, Copy)]
pub struct CallContext<'a> {
    /// The rules of the block's protocol version.
    pub rules: &'a Rules,
    /// The state on which the call runs.
    pub state: &'a dyn StateReader,
    /// The block environment that the call sees.
    pub block: &'a BlockContext,
    /// Account values that replace the real ones for this call.
    pub state_overrides: &'a StateOverrides,
    /// Block fields that replace the real ones for this call.
    pub block_overrides: &'a BlockOverrides,
    /// The node's upper limit on the gas of a call, regardless of the request.
    pub gas_cap: u64,
    /// A flag that aborts the call when set, for example at a deadline or when the client disconnects.
    pub cancel: &'a AtomicBool,
}

impl std::fmt::Debug for CallContext<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CallContext")
            .field("block", self.block)
            .field("gas_cap", &self.gas_cap)
            .finish_non_exhaustive()
    }
}

/// The result of executing a read-only call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallOutcome {
    /// The call succeeded.
    Success {
        /// The return data; for a creation, the deployed code.
        output: Bytes,
        /// The gas that the call used.
        gas_used: u64,
        /// The logs that the call would have emitted as a transaction.
        logs: Vec<Log>,
    },
    /// The call reverted.
    Revert {
        /// The revert data, which [`crate::decode_revert_reason`] can decode.
        output: Bytes,
        /// The gas that the call used.
        gas_used: u64,
        /// The FISCO status code ([`crate::status`]), which distinguishes an ordinary revert from a missing permission.
        status: u32,
    },
    /// The call halted exceptionally, for example by running out of gas.
    Halt(Halt),
}

/// An exceptional halt of the EVM, such as an invalid opcode. It consumes all gas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Halt {
    /// The FISCO status code ([`crate::status`]) for the cause of the halt.
    pub status: u32,
    /// A human-readable description of the cause.
    pub reason: String,
    /// The gas that the call used.
    pub gas_used: u64,
}

impl Halt {
    fn new(reason: &HaltReason, excess: Option<Excess>, gas_used: u64) -> Self {
        let (status, reason) = match excess {
            Some(excess) => (status::OUT_OF_GAS, excess.to_string()),
            None => (halt_status(reason), geth_wording(reason)),
        };
        Self {
            status,
            reason,
            gas_used,
        }
    }
}

/// Describes a halt in go-ethereum's words. Indexers tell a failed call from a failing node by them, and otherwise retry for ever.
fn geth_wording(reason: &HaltReason) -> String {
    let words = match reason {
        HaltReason::OutOfGas(_) => "out of gas",
        HaltReason::InvalidFEOpcode => "invalid opcode: INVALID",
        HaltReason::OpcodeNotFound | HaltReason::NotActivated => "invalid opcode: opcode not defined",
        HaltReason::InvalidJump => "invalid jump destination",
        HaltReason::StackUnderflow => "stack underflow",
        HaltReason::StackOverflow => "stack limit reached 1024 (1023)",
        HaltReason::OutOfOffset => "return data out of bounds",
        HaltReason::CreateCollision => "contract address collision",
        HaltReason::NonceOverflow => "nonce uint64 overflow",
        HaltReason::CreateContractSizeLimit => "max code size exceeded",
        HaltReason::CreateContractStartingWithEF => "invalid code: must not begin with 0xef",
        HaltReason::CreateInitCodeSizeLimit => "max initcode size exceeded",
        HaltReason::StateChangeDuringStaticCall | HaltReason::CallNotAllowedInsideStatic => "write protection",
        HaltReason::OutOfFunds | HaltReason::OverflowPayment => "insufficient balance for transfer",
        HaltReason::CallTooDeep => "max call depth exceeded",
        // go-ethereum passes on each precompiled contract's own message.
        HaltReason::PrecompileError | HaltReason::PrecompileErrorWithContext(_) => return reason.to_string(),
    };
    words.to_owned()
}

/// The reason why a call or a gas estimate produced no result. A revert or a halt is a result, not an error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The request is invalid.
    #[error(transparent)]
    Invalid(#[from] InvalidReason),
    /// The request needs more gas than its own limit or the node's cap allows.
    #[error("gas required exceeds allowance ({allowance})")]
    Allowance {
        /// The gas limit with which the request was run.
        allowance: u64,
    },
    /// The request needs more gas than the group's `tx_gas_limit`, which is given. Client tools match the part of the
    /// message before the colon.
    #[error(
        "gas required exceeds allowance ({0}): no transaction of this group may ask for more; divide it, or have the committee vote for a \
         higher tx_gas_limit"
    )]
    TransactionCap(u64),
    /// The request overrides the storage of this system contract.
    #[error("the storage of the system contract {0:#x} cannot be overridden; remove its 'state' or 'stateDiff'")]
    SystemOverride(althing_types::Address),
    /// The state could not be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The caller set the cancellation flag.
    #[error("execution aborted (timeout)")]
    Cancelled,
    /// The EVM failed in a way that no call should be able to cause.
    #[error("the EVM failed: {0}")]
    Internal(String),
}

/// Executes a read-only call (`eth_call`). The nonce, the sender's code and fees are not checked, and `GASPRICE`
/// returns 0. A call has a higher limit on work (metered execution time) than a transaction. It needs no permission to
/// deploy, because clients use a creation to run code that is on no chain.
///
/// # Errors
///
/// Fails if the request is invalid, the state is unreadable, or the call is cancelled.
pub fn call(context: &CallContext<'_>, request: &CallRequest) -> Result<CallOutcome, CallError> {
    let gas = allowance(context, request);
    let work = context.block.limits.resources.call_work;
    let outcome = with_machine(context, |machine| {
        machine.ctx.chain.may_always_deploy = true;
        run_on(machine, context, request, request.access_list.clone(), gas, work)
    })?;
    Ok(self::outcome(context, outcome))
}

fn outcome(context: &CallContext<'_>, outcome: TransactionResult) -> CallOutcome {
    match outcome.result {
        ExecutionResult::Success { gas, logs, output, .. } => CallOutcome::Success {
            output: output.into_data(),
            gas_used: gas.tx_gas_used(),
            logs,
        },
        ExecutionResult::Revert { gas, output, .. } => CallOutcome::Revert {
            output,
            gas_used: gas.tx_gas_used(),
            status: outcome.revert_status,
        },
        ExecutionResult::Halt { reason, gas, .. } => {
            let mut halt = Halt::new(&reason, outcome.excess, gas.tx_gas_used());
            let had_all_gas = halt.gas_used == context.block.limits.gas && outcome.excess.is_none();
            if had_all_gas && matches!(reason, HaltReason::OutOfGas(_)) {
                halt.reason += "; no call may have more gas than tx_gas_limit, which a vote of the committee raises";
            }
            CallOutcome::Halt(halt)
        }
    }
}

/// Returns the request's gas limit, capped by the block's gas limit, the node's cap and `GAS_MAX`.
fn allowance(context: &CallContext<'_>, request: &CallRequest) -> u64 {
    let most = block_env(context).gas_limit.min(context.gas_cap).min(GAS_MAX);
    request.gas.unwrap_or(u64::MAX).min(most)
}

fn block_env(context: &CallContext<'_>) -> BlockEnv {
    let mut block = context.rules.block_env(context.block);
    overrides::override_block(&mut block, context.block_overrides, context.rules.ticks_per_second());
    block
}

/// Runs a request once under the limit on the work (metered execution time) of a transaction, and returns its result
/// and the state that it accessed.
fn run(
    context: &CallContext<'_>,
    request: &CallRequest,
    access_list: AccessList,
    gas: u64,
) -> Result<(TransactionResult, EvmState), CallError> {
    let work = context.block.limits.resources.transaction_work;
    with_machine(context, |machine| {
        let outcome = run_on(machine, context, request, access_list, gas, work)?;
        Ok((outcome, machine.ctx.journaled_state.finalize()))
    })
}

/// Calls `task` with a new EVM instance, to whose state the call's overrides are applied.
fn with_machine<T>(
    context: &CallContext<'_>,
    task: impl FnOnce(&mut Machine<'_>) -> Result<T, CallError>,
) -> Result<T, CallError> {
    overrides::check(context.state_overrides, context.rules)?;
    let state = OverriddenState::new(context.state, context.state_overrides, context.rules.evm_hash());
    let cache = StateCache::new(&state, AncestorPolicy::MayBeMissing);
    let mut machine = machine(context.rules, context.block, block_env(context), cache, context.cancel);
    task(&mut machine)
}

fn run_on(
    machine: &mut Machine<'_>,
    context: &CallContext<'_>,
    request: &CallRequest,
    access_list: AccessList,
    gas: u64,
    work: u64,
) -> Result<TransactionResult, CallError> {
    let purpose = if request.is_fisco {
        Purpose::FiscoCall
    } else {
        Purpose::Call
    };
    let transaction = environment(context, request, access_list, gas);
    transact(machine, transaction, purpose, work).map_err(|error| call_error(error, context, &machine.ctx.tx))
}

fn environment(context: &CallContext<'_>, request: &CallRequest, access_list: AccessList, gas: u64) -> TxEnv {
    TxEnv {
        // Not the type that a client sees: it only tells the EVM which lists to read.
        tx_type: if request.authorizations.is_empty() { 1 } else { 4 },
        caller: request.from,
        gas_limit: gas,
        gas_price: 0,
        kind: request.to.map_or(TxKind::Create, TxKind::Call),
        value: request.value,
        data: request.input.clone(),
        nonce: 0,
        chain_id: Some(context.block.ids.evm),
        access_list,
        gas_priority_fee: None,
        blob_hashes: Vec::new(),
        max_fee_per_blob_gas: 0,
        authorization_list: request.authorizations.iter().cloned().map(Either::Left).collect(),
    }
}

fn call_error(error: TransactError, context: &CallContext<'_>, transaction: &TxEnv) -> CallError {
    match error {
        TransactError::Invalid(
            InvalidTransaction::CallGasCostMoreThanGasLimit { .. }
            | InvalidTransaction::GasFloorMoreThanGasLimit { .. },
        ) => CallError::Invalid(InvalidReason::IntrinsicGas {
            found: transaction.gas_limit,
            needed: intrinsic_gas_of(context.rules, transaction),
        }),
        TransactError::Invalid(error) => CallError::Invalid(reason(
            error,
            transaction,
            context.rules,
            context.block.limits.gas,
            context.block.ids.evm,
        )),
        TransactError::State(error) => error.into(),
        TransactError::IntrinsicWork { needed, accepted } => InvalidReason::IntrinsicWork { needed, accepted }.into(),
        TransactError::Cancelled => CallError::Cancelled,
        TransactError::Internal(why) => CallError::Internal(why),
    }
}
