//! Simulates a sequence of blocks of calls (`eth_simulateV1`). Each call sees the state changes of the earlier ones.
//! The whole simulation shares the work and memory limits of a single call.

mod assembly;
mod state;

use std::cmp::Ordering;

use alloy_primitives::map::AddressMap;
use althing_types::call::{BlockPlan, PlannedCall, Simulation};
use althing_types::{Address, B256, Header, RecoveredTransaction};
use revm::context::result::ExecutionResult;
use revm::context::{BlockEnv, TxEnv};
use revm::context_interface::block::BlobExcessGasAndPrice;
use revm::handler::EthPrecompiles;

use self::state::SimulatedState;
use super::{CallContext, CallError, CallOutcome, allowance, block_env, call_error, environment, outcome};
use crate::evm::{Machine, Purpose, TransactError, machine, transact};
use crate::footprint::Footprint;
use crate::host::effects;
use crate::state::{AncestorPolicy, StateCache};
use crate::work::Excess;
use crate::{BlockContext, InvalidReason, Rules, transfers};

/// The maximum number of blocks in a simulation, including empty ones that fill gaps between block numbers. The
/// method's specification suggests this value.
const BLOCKS_MAX: u64 = 256;
const CALLS_MAX: usize = 1_000;
/// The maximum total size of a simulation's outputs and logs, in bytes. The limit on work (metered execution time)
/// alone is not enough, because returning untouched memory costs almost nothing.
const RESULT_BYTES_MAX: usize = 12 << 20;
/// The approximate size of a log in JSON, excluding its data, in bytes.
const EVENT_BYTES: usize = 256;

/// A block that was simulated. Its header has no state root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatedBlock {
    pub hash: B256,
    pub header: Header,
    pub calls: Vec<SimulatedCall>,
}

/// The result of one simulated call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatedCall {
    /// The call represented as a transaction, with an all-zero signature.
    pub transaction: RecoveredTransaction,
    /// The call's outcome. Its logs include the synthetic ones for traced transfers.
    pub outcome: CallOutcome,
    /// The gas that the call consumed before refunds.
    pub gas_spent: u64,
}

/// The reason why a simulation failed as a whole. A call that reverts or halts is an ordinary result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SimulationError {
    #[error("block numbers must be in order: {found} <= {previous}")]
    NumberOrder { found: u64, previous: u64 },
    #[error("block timestamps must be in order: {found} <= {previous}")]
    TimeOrder { found: u64, previous: u64 },
    #[error("account {0} is not a precompile of Ethereum, and cannot be moved")]
    NoPrecompile(Address),
    #[error("movePrecompileToAddress of {0} names that address itself")]
    MoveToItself(Address),
    #[error("movePrecompileToAddress names {0} for more than one precompile")]
    MovesCollide(Address),
    /// Call number `index` of the simulated block `block` would be invalid as a transaction.
    #[error("{reason} (call {index} of block {block})")]
    Refused {
        block: u64,
        index: usize,
        reason: CallRefusal,
    },
    /// The simulation exceeds a limit on its size or resources.
    #[error("the simulation is too large: {0}")]
    Limit(String),
    /// The state could not be read, the EVM failed, or the simulation was cancelled.
    #[error(transparent)]
    Call(#[from] CallError),
}

/// The reason why a simulated call would be invalid as a transaction.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallRefusal {
    #[error(transparent)]
    Invalid(InvalidReason),
    #[error("max fee per gas less than block base fee: maxFeePerGas {found}, baseFee {base_fee}")]
    Fee { found: u128, base_fee: u64 },
    #[error("block gas limit reached: gas {found}, left {left}")]
    BlockGas { found: u64, left: u64 },
}

/// Runs a simulation on the state of `context`, ignoring that context's overrides. Unless a block overrides its time,
/// it is not earlier than the block of `context`.
///
/// # Errors
///
/// Fails if the blocks are out of order, a call or an override is invalid, or a limit is exceeded.
///
/// `base_height` is the height of the block whose state the simulation starts from.
pub fn simulate(
    context: &CallContext<'_>,
    base_height: u64,
    simulation: &Simulation,
) -> Result<Vec<SimulatedBlock>, SimulationError> {
    let calls: usize = simulation.blocks.iter().map(|plan| plan.calls.len()).sum();
    if calls > CALLS_MAX {
        return Err(SimulationError::Limit(format!("{calls} calls, at most {CALLS_MAX}")));
    }
    let mut state = SimulatedState::new(context.state);
    let mut parent = Parent::of(context, base_height)?;
    let mut budget = Budget {
        work: context.block.limits.resources.call_work,
        code_bytes: 0,
        result_bytes: 0,
        footprint: Footprint::default(),
    };
    let empty = BlockPlan::default();
    let mut blocks = Vec::new();
    for plan in with_gaps(base_height, simulation, &empty)? {
        let block = parent.child(context.block, plan)?;
        super::overrides::check(&plan.state, context.rules)?;
        state
            .pretend(&plan.state, context.rules.evm_hash())
            .map_err(CallError::State)?;
        let context = CallContext {
            state: &state,
            block: &block,
            block_overrides: &plan.block,
            ..*context
        };
        let mut run = BlockRun::new(context, simulation, plan, &mut budget);
        run.machine.precompiles.moved = moved(context.rules, plan)?;
        let calls = plan.calls.iter().enumerate().map(|(index, call)| run.call(index, call));
        let calls = calls.collect::<Result<Vec<_>, _>>()?;
        let changes = run.machine.ctx.journaled_state.database.changes();
        let done = assembly::block(context.rules, parent.hash, &run.machine.ctx.block, calls);
        drop(run);
        state.apply(changes, block.number, done.hash, block.unix_ms);
        parent = Parent {
            number: block.number,
            hash: done.hash,
            timestamp: block.timestamp(),
        };
        blocks.push(done);
    }
    Ok(blocks)
}

/// Returns the requested calls and overrides (`BlockPlan`) for each consecutive block of a simulation, using `empty`
/// for block numbers that the request skips.
fn with_gaps<'a>(
    base_height: u64,
    simulation: &'a Simulation,
    empty: &'a BlockPlan,
) -> Result<Vec<&'a BlockPlan>, SimulationError> {
    let mut plans = Vec::new();
    let mut previous = base_height;
    for plan in &simulation.blocks {
        let found = plan.block.number.unwrap_or(previous + 1);
        if found <= previous {
            return Err(SimulationError::NumberOrder { found, previous });
        }
        if found - base_height > BLOCKS_MAX {
            return Err(SimulationError::Limit(format!(
                "block {found} is more than {BLOCKS_MAX} blocks after block {base_height}"
            )));
        }
        plans.extend((previous + 1..found).map(|_| empty));
        plans.push(plan);
        previous = found;
    }
    Ok(plans)
}

/// Maps each address affected by a simulated block's overrides to the original address of the precompiled contract that
/// now runs there. `None` marks a precompile's address that was vacated or overridden with code.
fn moved(rules: &Rules, plan: &BlockPlan) -> Result<AddressMap<Option<Address>>, SimulationError> {
    let ethereum = EthPrecompiles::new(rules.spec());
    let with_code = plan
        .state
        .iter()
        .filter(|(address, it)| it.code.is_some() && ethereum.contains(address));
    let vacated = with_code.map(|(address, _)| address).chain(plan.moves.keys());
    let mut moved: AddressMap<_> = vacated.map(|address| (*address, None)).collect();
    for (&from, &to) in &plan.moves {
        if from == to {
            return Err(SimulationError::MoveToItself(from));
        }
        if !ethereum.contains(&from) {
            return Err(SimulationError::NoPrecompile(from));
        }
        if moved.insert(to, Some(from)).flatten().is_some() {
            return Err(SimulationError::MovesCollide(to));
        }
    }
    Ok(moved)
}

/// The real or simulated block on which the next simulated block builds.
struct Parent {
    number: u64,
    hash: B256,
    timestamp: u64,
}

impl Parent {
    fn of(context: &CallContext<'_>, number: u64) -> Result<Self, CallError> {
        let known = context.state.block_hash(number)?.zip(context.state.block_ms(number)?);
        let (hash, unix_ms) = known.ok_or_else(|| CallError::Internal(format!("block {number} is missing")))?;
        let timestamp = unix_ms / 1000;
        Ok(Self {
            number,
            hash,
            timestamp,
        })
    }

    fn child(&self, base: &BlockContext, plan: &BlockPlan) -> Result<BlockContext, SimulationError> {
        let previous = self.timestamp;
        let found = plan
            .block
            .timestamp
            .unwrap_or_else(|| base.timestamp().max(previous + 1));
        if found <= previous {
            return Err(SimulationError::TimeOrder { found, previous });
        }
        let too_late = || SimulationError::Limit(format!("the time {found}, at most {}", u64::MAX / 1000));
        Ok(BlockContext {
            number: self.number + 1,
            unix_ms: found.checked_mul(1000).ok_or_else(too_late)?,
            beneficiary: Address::ZERO,
            ..base.clone()
        })
    }
}

/// The resources that all calls of a simulation share: the remaining work (metered execution time), and the code,
/// output and memory used so far.
struct Budget {
    work: u64,
    /// The bytes of contract code loaded so far. A contract is counted again in each block that loads it.
    code_bytes: u64,
    result_bytes: usize,
    footprint: Footprint,
}

/// The execution state of the block that is being simulated.
struct BlockRun<'a> {
    context: CallContext<'a>,
    plan: &'a BlockPlan,
    validation: bool,
    budget: &'a mut Budget,
    machine: Machine<'a>,
    gas_used: u64,
}

impl<'a> BlockRun<'a> {
    fn new(context: CallContext<'a>, simulation: &Simulation, plan: &'a BlockPlan, budget: &'a mut Budget) -> Self {
        let cache = StateCache::new(context.state, AncestorPolicy::MayBeMissing);
        let ordinary = block_env(&context);
        let blob_price = plan.blob_base_fee.map(|fee| BlobExcessGasAndPrice {
            excess_blob_gas: 0,
            blob_gasprice: fee.into(),
        });
        let block = BlockEnv {
            basefee: plan.base_fee,
            blob_excess_gas_and_price: blob_price.or(ordinary.blob_excess_gas_and_price),
            ..ordinary
        };
        let mut machine = machine(context.rules, context.block, block, cache, context.cancel);
        if simulation.trace_transfers {
            transfers::trace(&mut machine.ctx, &mut machine.instruction);
        }
        Self {
            context,
            plan,
            validation: simulation.validation,
            budget,
            machine,
            gas_used: 0,
        }
    }

    fn call(&mut self, index: usize, call: &PlannedCall) -> Result<SimulatedCall, SimulationError> {
        let block = self.context.block.number;
        let limits = self.context.block.limits;
        let refused = |reason| SimulationError::Refused { block, index, reason };
        let sender = self.machine.ctx.journaled_state.database.account(call.request.from);
        let next_nonce = sender.map_err(CallError::State)?.map_or(0, |account| account.nonce);
        let asked = self.admit(call, next_nonce).map_err(refused)?;
        let transaction = assembly::transaction(self.context.rules, call, call.nonce.unwrap_or(next_nonce), &asked);
        let transaction = transaction.map_err(|reason| refused(CallRefusal::Invalid(reason)))?;

        let own = limits.resources.transaction_work;
        let is_held = self.validation && own < self.budget.work;
        let work = if is_held { own } else { self.budget.work };
        let too_much = |what: &str, most| SimulationError::Limit(format!("more than {most} {what}"));
        let out_of_work = || too_much("units of work, which are those of a call", limits.resources.call_work);
        self.machine.ctx.chain.carried = self.budget.footprint.clone();
        self.machine.ctx.chain.may_always_deploy = true;
        let result = match transact(&mut self.machine, asked, Purpose::Call, work) {
            Ok(result) => result,
            Err(TransactError::IntrinsicWork { .. }) if !is_held => return Err(out_of_work()),
            Err(error) => {
                return Err(match call_error(error, &self.context, &self.machine.ctx.tx) {
                    CallError::Invalid(reason) => refused(CallRefusal::Invalid(reason)),
                    other => other.into(),
                });
            }
        };
        match result.excess {
            // Memory is counted across all calls, so the whole simulation fails.
            Some(excess @ Excess::Memory(_)) => return Err(SimulationError::Limit(excess.to_string())),
            Some(_) if is_held => {}
            Some(Excess::Work(_)) => return Err(out_of_work()),
            // Exceeding any limit uses up all the remaining work.
            Some(excess) => return Err(SimulationError::Limit(excess.to_string())),
            None => {}
        }

        let gas_used = result.result.tx_gas_used();
        let gas = result.result.gas();
        let gas_spent = gas.total_gas_spent().max(gas_used);
        self.gas_used += gas_used;
        self.budget.work -= result.usage.work;
        self.budget.footprint = self.machine.ctx.chain.footprint.carried();
        let effects = effects(&mut self.machine.ctx);
        let state = &mut self.machine.ctx.journaled_state.database;
        self.budget.code_bytes += state.unpaid_code_bytes(&effects);
        if self.budget.code_bytes > limits.resources.block_code_bytes {
            return Err(too_much("bytes of loaded code", limits.resources.block_code_bytes));
        }
        state.commit(effects);
        self.budget.result_bytes += result_bytes(&result.result);
        if self.budget.result_bytes > RESULT_BYTES_MAX {
            return Err(too_much("bytes of outputs and events", RESULT_BYTES_MAX as u64));
        }
        Ok(SimulatedCall {
            transaction,
            outcome: outcome(&self.context, result),
            gas_spent,
        })
    }

    /// Checks a simulated call's nonce, fee and gas, which the EVM does not check for calls, and returns its EVM
    /// parameters. `account` is the sender's next nonce.
    fn admit(&self, call: &PlannedCall, account: u64) -> Result<TxEnv, CallRefusal> {
        let request = &call.request;
        let base_fee = self.plan.base_fee;
        let transaction = call.nonce.unwrap_or(account);
        if self.validation {
            check_nonce(transaction, account).map_err(CallRefusal::Invalid)?;
            if call.max_fee < base_fee.into() {
                let found = call.max_fee;
                return Err(CallRefusal::Fee { found, base_fee });
            }
        }
        let shared = self.plan.block.gas_limit;
        let left = shared.map_or(u64::MAX, |limit| limit.saturating_sub(self.gas_used));
        let found = request.gas.unwrap_or(left);
        if found > left || left == 0 {
            return Err(CallRefusal::BlockGas { found, left });
        }
        let accepted = self.context.gas_cap;
        if self.validation && request.gas.is_some() && found > accepted {
            return Err(CallRefusal::Invalid(InvalidReason::GasLimit { found, accepted }));
        }
        let gas = allowance(&self.context, request).min(left);
        Ok(TxEnv {
            // The EVM refuses a lower price, and the handler of calls deducts nothing.
            gas_price: base_fee.into(),
            ..environment(&self.context, request, request.access_list.clone(), gas)
        })
    }
}

fn check_nonce(transaction: u64, account: u64) -> Result<(), InvalidReason> {
    match transaction.cmp(&account) {
        Ordering::Less => Err(InvalidReason::NonceTooLow { transaction, account }),
        Ordering::Greater => Err(InvalidReason::NonceTooHigh { transaction, account }),
        Ordering::Equal if account == u64::MAX => Err(InvalidReason::NonceExhausted),
        Ordering::Equal => Ok(()),
    }
}

fn result_bytes(result: &ExecutionResult) -> usize {
    let events: usize = result.logs().iter().map(|log| EVENT_BYTES + log.data.data.len()).sum();
    events + result.output().map_or(0, |output| output.len())
}
