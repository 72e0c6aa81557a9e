//! Runs Ethereum's precompiled contracts, and accounts for both their gas and their work.

use althing_types::Address;
use revm::handler::{EthPrecompiles, PrecompileProvider};
use revm::interpreter::{CallInputs, Gas, InstructionResult, InterpreterResult};

use crate::host::Host;
use crate::prices::precompile_factor;

/// The gas limit of the first attempt to run a precompiled contract, which is enough for most calls.
const FIRST_OFFER: u64 = 8_192;
/// The work (metered execution time) counted for each retry of a precompiled contract. `run` finds a call's cost by
/// doubling the gas until it suffices.
const REFUSED_OFFER_WORK: u64 = 100;

/// Runs the precompiled contract that `inputs` addresses, or returns `None` if there is none.
///
/// A precompile reveals its cost only by succeeding, but rejects too little gas before computing anything. It is
/// therefore retried with twice the gas each time, up to what the remaining work (metered execution time) allows. If it
/// fails on its input, all the call's gas is forfeited, but work is counted only for the gas of the last attempt. A
/// calling contract can thus handle the failure, such as an invalid curve point.
pub(crate) fn run(
    ethereum: &mut EthPrecompiles,
    host: &mut Host<'_>,
    inputs: &CallInputs,
) -> Result<Option<InterpreterResult>, String> {
    if !EthPrecompiles::contains(ethereum, &inputs.bytecode_address) {
        return Ok(None);
    }
    let factor = precompile_factor(&inputs.bytecode_address);
    let most = inputs.gas_limit.min(host.chain.meter.left() / factor);
    let mut offer = CallInputs {
        gas_limit: FIRST_OFFER.min(most),
        ..inputs.clone()
    };
    let mut result = loop {
        let Some(result) = ethereum.run(host, &offer)? else {
            return Ok(None);
        };
        if result.result != InstructionResult::PrecompileOOG || offer.gas_limit == most {
            break result;
        }
        host.chain.meter.count(REFUSED_OFFER_WORK);
        offer.gas_limit = offer.gas_limit.saturating_mul(2).min(most);
    };
    let price = offer.gas_limit.saturating_sub(result.gas.remaining());
    let work = match result.result {
        InstructionResult::Return => price.saturating_mul(factor),
        InstructionResult::PrecompileOOG if most < inputs.gas_limit => u64::MAX,
        InstructionResult::PrecompileOOG => 0,
        _ => offer.gas_limit.saturating_mul(factor),
    };
    if !host.chain.meter.count(work) {
        return Ok(Some(InterpreterResult::new_oog(inputs.gas_limit, 0)));
    }
    result.gas = Gas::new(inputs.gas_limit);
    if !(result.is_ok() && result.gas.record_regular_cost(price)) {
        result.gas.spend_all();
    }
    Ok(Some(result))
}

/// Runs a precompiled contract that a simulation has relocated from the address `original`. Returns `None` if
/// `original` is `None`.
pub(crate) fn run_moved(
    ethereum: &mut EthPrecompiles,
    host: &mut Host<'_>,
    inputs: &CallInputs,
    original: Option<Address>,
) -> Result<Option<InterpreterResult>, String> {
    match original {
        Some(bytecode_address) => run(
            ethereum,
            host,
            &CallInputs {
                bytecode_address,
                ..inputs.clone()
            },
        ),
        None => Ok(None),
    }
}
