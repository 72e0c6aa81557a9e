//! The handler and JSON results of `eth_simulateV1`, which executes a sequence of hypothetical blocks.

use althing_types::Bytes;
use serde::Serialize;

use crate::backend::{CallFailure, CallOutcome, SimulatedBlock, SimulatedCall};
use crate::error::RpcError;
use crate::eth::call::context_with;
use crate::eth::objects::{BlockObject, LogObject, location};
use crate::session::{Answer, Call};
use crate::types::{Quantity, SimulationArguments};

/// The error code that the `eth_simulateV1` specification gives to a call that fails other than by reverting.
const EXECUTION_ERROR: i32 = -32015;

static NO_OUTPUT: Bytes = Bytes::new();

pub(super) fn simulate(call: &Call<'_>) -> Answer {
    let arguments: SimulationArguments = call.arguments.required(0, "simulation")?;
    let group = call.group()?;
    let full = arguments.return_full_transactions.unwrap_or_default();
    let simulation = arguments.simulation(group.info().evm_chain_id, call.limits().override_values)?;
    let context = context_with(call, &*group, false, None, None)?;
    let blocks = group.simulate(&simulation, &context)?;
    let blocks = blocks.map_err(|(fault, message)| RpcError::new(fault as i32, message))?;
    let objects: Vec<_> = blocks.iter().map(|block| SimulatedObject::new(block, full)).collect();
    call.answer(&objects)
}

#[derive(Serialize)]
struct SimulatedObject<'a> {
    #[serde(flatten)]
    block: BlockObject<'a>,
    calls: Vec<CallObject<'a>>,
}

impl<'a> SimulatedObject<'a> {
    fn new(SimulatedBlock { view, calls }: &'a SimulatedBlock, full: bool) -> Self {
        let mut first_log = 0;
        let calls = calls.iter().zip(&view.block.transactions).zip(0..);
        let calls = calls.map(|((call, transaction), index)| {
            let logs = call.logs.iter().zip(first_log..);
            let logs = logs.map(|(log, at)| LogObject::build(log, transaction.hash(), location(view, index), at));
            first_log += call.logs.len() as u64;
            CallObject::new(call, logs.collect())
        });
        Self {
            block: BlockObject::new(view, full, None),
            calls: calls.collect(),
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CallObject<'a> {
    status: Quantity,
    return_data: &'a Bytes,
    gas_used: Quantity,
    max_used_gas: Quantity,
    logs: Vec<LogObject<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<ErrorObject>,
}

impl<'a> CallObject<'a> {
    fn new(call: &'a SimulatedCall, logs: Vec<LogObject<'a>>) -> Self {
        let (return_data, gas_used) = match &call.outcome {
            CallOutcome::Returned { output, gas_used }
            | CallOutcome::Failed(CallFailure::Reverted { output, gas_used, .. }) => (output, *gas_used),
            CallOutcome::Failed(_) => (&NO_OUTPUT, call.gas_spent),
        };
        let error = match &call.outcome {
            CallOutcome::Returned { .. } => None,
            CallOutcome::Failed(failure) => Some(ErrorObject::new(failure)),
        };
        Self {
            status: Quantity(error.is_none().into()),
            return_data,
            gas_used: Quantity(gas_used),
            max_used_gas: Quantity(call.gas_spent),
            logs,
            error,
        }
    }
}

#[derive(Serialize)]
struct ErrorObject {
    code: i32,
    message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<String>,
}

impl ErrorObject {
    fn new(failure: &CallFailure) -> Self {
        let RpcError {
            code, message, data, ..
        } = failure.clone().into();
        match failure {
            CallFailure::Reverted { .. } => Self { code, message, data },
            _ => Self {
                code: EXECUTION_ERROR,
                message: format!("vm execution error: {message}"),
                data,
            },
        }
    }
}
