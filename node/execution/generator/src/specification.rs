//! Records transactions with their results, for the comparison with Ethereum's executable specification.
//!
//! `scripts/check/ethereum_specification.py` reads the records and executes them again. This module leaves out the
//! transactions on which Althing differs from Ethereum on purpose, in a way that the script does not imitate.

use alloy_consensus::Transaction as _;
use althing_execution::memory::MemoryState;
use althing_execution::{ExecutedBlock, status, system_addresses};
use althing_types::{Address, RecoveredTransaction, StateReader};
use serde_json::{Map, Value, json};

use crate::check::context::Context;

/// The gas above which Althing gives a transaction less than it asks for.
const GAS_MAX: u64 = 1 << 31;

/// Returns the record of a transaction on `state`, or `None` if Ethereum's rules do not apply to it. `number` names the
/// transaction in the printout of its case. `executed` is `None` if the transaction is invalid.
pub(crate) fn record(
    context: &Context<'_>,
    state: &MemoryState,
    number: u64,
    recovered: &RecoveredTransaction,
    executed: Option<&ExecutedBlock>,
) -> Option<Value> {
    let transaction = &recovered.transaction;
    let block = &context.block;
    let gas = transaction.ethereum().map_or(block.limits.gas, |it| it.gas_limit());
    let is_comparable = match executed {
        // Ethereum knows neither the limit on work, nor the failure of a call with input to an account without code.
        Some(executed) => {
            executed.usage[0].work < block.limits.resources.transaction_work
                && executed.receipts[0].status != status::CALL_ADDRESS_ERROR
        }
        // The specification checks the chain id together with the signature, which a drawn transaction lacks.
        None => transaction
            .ethereum()
            .is_some_and(|it| it.chain_id() == Some(block.ids.evm)),
    };
    if !is_comparable || gas > GAS_MAX {
        return None;
    }
    let result = executed.map(|executed| {
        let receipt = &executed.receipts[0];
        let logs = receipt
            .logs
            .iter()
            .map(|log| json!([log.address, log.topics(), log.data.data]));
        let mut after = state.clone();
        after.apply(&executed.changes);
        json!({
            "succeeded": receipt.status == status::OK,
            "gas": receipt.gas_used,
            "logs": Vec::from_iter(logs),
            "output": receipt.output,
            "work": executed.usage[0].work,
            "state": accounts(context, &after),
        })
    });
    let hashes = (0..block.number).map(|height| state.block_hash(height).ok().flatten());
    let fisco = transaction
        .fisco()
        .map(|_| json!({"to": transaction.to(), "value": transaction.value(), "input": transaction.input()}));
    Some(json!({
        "number": number,
        "block": {
            "chainId": block.ids.evm,
            "number": block.number,
            "time": block.timestamp(),
            "coinbase": block.beneficiary,
            "gasLimit": block.limits.gas,
            "hashes": Vec::from_iter(hashes),
        },
        "state": accounts(context, state),
        "sender": recovered.sender,
        "raw": transaction.raw(),
        "fisco": fisco,
        "result": result,
    }))
}

/// Returns all accounts with their code and storage, except the system contracts.
fn accounts(context: &Context<'_>, state: &MemoryState) -> Map<String, Value> {
    let options = context.group.ledger.genesis().evm_options;
    let system: Vec<Address> = system_addresses(context.group.rules.version(), options).collect();
    let ordinary = state.accounts().iter().filter(|(address, _)| !system.contains(address));
    let entry = |(address, account): (&Address, &althing_types::Account)| {
        let slots = state.all_slots().iter().filter(|((owner, _), _)| owner == address);
        let storage = slots.map(|((_, slot), value)| (format!("{slot:#x}"), json!(value)));
        let fields = json!({
            "nonce": account.nonce,
            "balance": account.balance,
            "code": state.code(&account.code_hash).ok(),
            "storage": Map::from_iter(storage),
        });
        (format!("{address:#x}"), fields)
    };
    ordinary.map(entry).collect()
}
