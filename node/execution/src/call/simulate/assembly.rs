//! Builds transactions, receipts and headers for simulated calls, so that a simulated block has hashes like a real one.

use std::sync::Arc;

use alloy_consensus::{
    EMPTY_OMMER_ROOT_HASH, SignableTransaction as _, TxEip1559, TxEip2930, TxEip7702, TxEnvelope, TxLegacy, TxType,
    Typed2718,
};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{Signature, logs_bloom};
use althing_types::block::header_hash;
use althing_types::call::PlannedCall;
use althing_types::{B256, Bloom, Bytes, Header, Receipt, RecoveredTransaction, Transaction, U256};
use revm::context::{BlockEnv, TxEnv};

use super::{SimulatedBlock, SimulatedCall};
use crate::{CallOutcome, InvalidReason, Rules, status, transfers};

const NO_SIGNATURE: Signature = Signature::new(U256::ZERO, U256::ZERO, false);

/// Builds the transaction, with an all-zero signature, that represents a simulated call. `asked` holds the parameters
/// with which the EVM runs it.
pub(super) fn transaction(
    rules: &Rules,
    call: &PlannedCall,
    nonce: u64,
    asked: &TxEnv,
) -> Result<RecoveredTransaction, InvalidReason> {
    let raw = envelope(call, nonce, asked).encoded_2718().into();
    let transaction = Transaction::decode(raw, rules.suite().hash_fn());
    Ok(RecoveredTransaction {
        transaction: Arc::new(transaction.map_err(|error| InvalidReason::Other(error.to_string()))?),
        sender: asked.caller,
    })
}

fn envelope(call: &PlannedCall, nonce: u64, asked: &TxEnv) -> TxEnvelope {
    let chain_id = asked.chain_id.unwrap_or_default();
    let gas_limit = asked.gas_limit;
    let to = asked.kind;
    let value = asked.value;
    let input = asked.data.clone();
    let access_list = asked.access_list.clone();
    let gas_price = call.max_fee;
    let max_priority_fee_per_gas = call.tip;
    match call.kind {
        TxType::Eip7702 => {
            let transaction = TxEip7702 {
                chain_id,
                nonce,
                gas_limit,
                max_fee_per_gas: gas_price,
                max_priority_fee_per_gas,
                to: to.into_to().unwrap_or_default(),
                value,
                access_list,
                authorization_list: call.request.authorizations.clone(),
                input,
            };
            transaction.into_signed(NO_SIGNATURE).into()
        }
        TxType::Legacy => {
            let transaction = TxLegacy {
                chain_id: Some(chain_id),
                nonce,
                gas_price,
                gas_limit,
                to,
                value,
                input,
            };
            transaction.into_signed(NO_SIGNATURE).into()
        }
        TxType::Eip2930 => {
            let transaction = TxEip2930 {
                chain_id,
                nonce,
                gas_price,
                gas_limit,
                to,
                value,
                access_list,
                input,
            };
            transaction.into_signed(NO_SIGNATURE).into()
        }
        // No request has blobs.
        TxType::Eip1559 | TxType::Eip4844 => {
            let transaction = TxEip1559 {
                chain_id,
                nonce,
                gas_limit,
                max_fee_per_gas: gas_price,
                max_priority_fee_per_gas,
                to,
                value,
                access_list,
                input,
            };
            transaction.into_signed(NO_SIGNATURE).into()
        }
    }
}

/// Assembles a simulated block from its executed calls. The state root is left zero, because computing it could take
/// longer than the calls themselves.
pub(super) fn block(rules: &Rules, parent_hash: B256, block: &BlockEnv, calls: Vec<SimulatedCall>) -> SimulatedBlock {
    let mut gas_used = 0;
    let mut logs_bloom = Bloom::ZERO;
    let mut transactions = Vec::new();
    let mut receipts = Vec::new();
    for call in &calls {
        let receipt = receipt(call, gas_used);
        gas_used = receipt.cumulative_gas_used;
        logs_bloom.accrue_bloom(&receipt.logs_bloom);
        receipts.push(receipt.consensus_bytes());
        transactions.push(call.transaction.transaction.raw().to_vec());
    }
    let header = Header {
        parent_hash,
        ommers_hash: EMPTY_OMMER_ROOT_HASH,
        beneficiary: block.beneficiary,
        transactions_root: rules.suite().ordered_root(&transactions),
        receipts_root: rules.suite().ordered_root(&receipts),
        logs_bloom,
        number: block.number.saturating_to(),
        gas_limit: block.gas_limit,
        gas_used,
        timestamp: block.timestamp.saturating_to(),
        mix_hash: block.prevrandao.unwrap_or_default(),
        base_fee_per_gas: Some(block.basefee),
        ..Header::default()
    };
    let hash = header_hash(&header, rules.suite().hash_fn());
    SimulatedBlock { hash, header, calls }
}

/// Builds the receipt fields that the header's receipts root covers. The synthetic logs of traced transfers are
/// excluded.
fn receipt(call: &SimulatedCall, gas_before: u64) -> Receipt {
    let (status, gas_used, logs) = match &call.outcome {
        CallOutcome::Success { gas_used, logs, .. } => (status::OK, *gas_used, &logs[..]),
        CallOutcome::Revert { gas_used, status, .. } => (*status, *gas_used, &[][..]),
        CallOutcome::Halt(halt) => (halt.status, halt.gas_used, &[][..]),
    };
    let logs: Vec<_> = logs
        .iter()
        .filter(|log| log.address != transfers::EMITTER)
        .cloned()
        .collect();
    Receipt {
        transaction_type: call.transaction.transaction.ethereum().map_or(0, Typed2718::ty),
        status,
        gas_used,
        cumulative_gas_used: gas_before + gas_used,
        logs_bloom: logs_bloom(&logs),
        logs,
        contract: Bytes::new(),
        output: Bytes::new(),
    }
}
