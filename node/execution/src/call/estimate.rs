//! Estimates the gas limit that a transaction needs (`eth_estimateGas`). The search follows go-ethereum's, so that
//! clients get the numbers they expect.

use althing_types::Bytes;
use althing_types::call::CallRequest;
use althing_types::state::EMPTY_CODE_HASH;
use revm::context::result::{ExecutionResult, HaltReason};

use super::{AccessList, CallContext, CallError, Halt, OverriddenState, allowance, run};
use crate::receipt::TransactionResult;
use crate::{InvalidReason, SendPermission};
use althing_types::StateReader as _;

/// The gas cost of a plain value transfer.
const TRANSFER_GAS: u64 = 21_000;
/// The extra gas that a call with value gives to its callee (EIP-150). An estimate must allow for it even if it is not
/// consumed.
const CALL_STIPEND: u64 = 2_300;
/// The relative precision, in thousandths, at which the search for a gas estimate stops.
const TOLERANCE_PER_MILLE: u64 = 15;

/// The answer to `eth_estimateGas`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GasEstimate {
    /// The transaction succeeds with this gas limit.
    Gas(u64),
    /// The transaction reverts even with the maximum gas.
    Revert {
        /// The revert data.
        output: Bytes,
        /// The FISCO status code ([`crate::status`]), which distinguishes an ordinary revert from a missing permission.
        status: u32,
    },
    /// The transaction halts for a reason that more gas would not fix, such as the limit on work (metered execution
    /// time).
    Halt(Halt),
}

/// Estimates the lowest gas limit with which `request` succeeds.
///
/// A first run with the maximum gas shows whether it can succeed and how much it uses. A second run gets slightly more
/// than that, because each inner call withholds a 64th, and usually gives the upper bound. A binary search then narrows
/// the interval.
///
/// # Errors
///
/// Returns [`CallError::Allowance`] or [`CallError::TransactionCap`] if the maximum gas is not enough.
pub fn estimate_gas(context: &CallContext<'_>, request: &CallRequest) -> Result<GasEstimate, CallError> {
    // An estimate is for a transaction, so the permission to send applies. It cannot be checked without `from`.
    let denied = SendPermission::of(context.state)?.check_account(request.from, request.to)?;
    if let Some(denied) = denied
        && !request.from.is_zero()
    {
        let output = denied.output(context.rules.evm_hash());
        let status = denied.status();
        return Ok(GasEstimate::Revert { output, status });
    }
    let mut high = allowance(context, request);
    if is_plain_transfer(context, request)? && high >= TRANSFER_GAS && succeeds(context, request, TRANSFER_GAS)? {
        return Ok(GasEstimate::Gas(TRANSFER_GAS));
    }
    let first = attempt(context, request, high)?;
    let (mut low, enough) = match first.result {
        ExecutionResult::Success { gas, .. } => {
            let with_stipend = gas.total_gas_spent().saturating_add(CALL_STIPEND);
            (
                gas.tx_gas_used().saturating_sub(1),
                with_stipend.saturating_add(with_stipend / 63),
            )
        }
        ExecutionResult::Revert { output, .. } => {
            let status = first.revert_status;
            return Ok(GasEstimate::Revert { output, status });
        }
        ExecutionResult::Halt {
            reason: HaltReason::OutOfGas(_),
            ..
        } if first.excess.is_none() => {
            return Err(if high == context.block.limits.gas {
                CallError::TransactionCap(high)
            } else {
                CallError::Allowance { allowance: high }
            });
        }
        ExecutionResult::Halt { reason, gas, .. } => {
            return Ok(GasEstimate::Halt(Halt::new(&reason, first.excess, gas.tx_gas_used())));
        }
    };
    if enough < high {
        if succeeds(context, request, enough)? {
            high = enough;
        } else {
            low = enough;
        }
    }
    while low + 1 < high && (high - low).saturating_mul(1000) >= high.saturating_mul(TOLERANCE_PER_MILLE) {
        // Most transactions need little more than the lower end: a step never goes further than twice that.
        let middle = (low + (high - low) / 2).min(low.saturating_mul(2));
        if succeeds(context, request, middle)? {
            high = middle;
        } else {
            low = middle;
        }
    }
    Ok(GasEstimate::Gas(high))
}

/// Runs the request with a gas limit of `gas`. A limit below the intrinsic gas is reported as `CallError::Allowance`.
fn attempt(context: &CallContext<'_>, request: &CallRequest, gas: u64) -> Result<TransactionResult, CallError> {
    match run(context, request, request.access_list.clone(), gas) {
        Ok((outcome, _)) => Ok(outcome),
        Err(CallError::Invalid(InvalidReason::IntrinsicGas { .. })) => Err(CallError::Allowance { allowance: gas }),
        Err(error) => Err(error),
    }
}

fn succeeds(context: &CallContext<'_>, request: &CallRequest, gas: u64) -> Result<bool, CallError> {
    match attempt(context, request, gas) {
        Ok(outcome) => Ok(outcome.result.is_success()),
        Err(CallError::Allowance { .. }) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Returns whether the request only transfers value: it has no input and no access list, and the recipient has no code.
fn is_plain_transfer(context: &CallContext<'_>, request: &CallRequest) -> Result<bool, CallError> {
    let Some(to) = request.to else { return Ok(false) };
    let rules = context.rules;
    let is_native = rules.is_precompile(&to) || crate::system::is_refused(rules.version(), rules.options(), &to);
    if !request.input.is_empty() || request.access_list != AccessList::default() || is_native {
        return Ok(false);
    }
    let account =
        OverriddenState::new(context.state, context.state_overrides, context.rules.evm_hash()).account(&to)?;
    Ok(account.is_none_or(|account| account.code_hash == EMPTY_CODE_HASH))
}
