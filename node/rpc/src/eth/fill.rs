//! The method `eth_fillTransaction`. The viem library tries it first, instead of requesting the nonce, gas and fees
//! separately.

use alloy_consensus::TxType;
use alloy_eips::eip2930::AccessList;
use alloy_eips::eip7702::SignedAuthorization;
use althing_types::call::PlannedCall;
use althing_types::{Address, Bytes, U256};
use serde::Serialize;

use crate::backend::{CallContext, EstimateOutcome};
use crate::session::{Answer, Call};
use crate::types::{CallArguments, Quantity};

#[derive(Serialize)]
struct Filled {
    tx: UnsignedObject,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct UnsignedObject {
    #[serde(rename = "type")]
    kind: Quantity,
    chain_id: Quantity,
    nonce: Quantity,
    to: Option<Address>,
    gas: Quantity,
    value: U256,
    input: Bytes,
    gas_price: U256,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_fee_per_gas: Option<U256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_priority_fee_per_gas: Option<U256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    access_list: Option<AccessList>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    authorization_list: Vec<SignedAuthorization>,
}

/// Handles `eth_fillTransaction`: completes the missing fields of an unsigned transaction. The nonce takes pooled
/// transactions into account. If the gas estimate fails, its error is returned.
pub(super) fn fill(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let chain_id = group.info().evm_chain_id;
    let arguments: CallArguments = call.arguments.required(0, "transaction")?;
    let PlannedCall {
        request,
        nonce,
        kind,
        max_fee,
        tip,
    } = arguments.planned(chain_id)?;
    let context = CallContext {
        height: group.head().height,
        in_next_block: true,
        cancel: call.cancel.clone(),
        ..CallContext::default()
    };
    let gas = match request.gas {
        Some(gas) => gas,
        None => match group.estimate(&request, &context)? {
            EstimateOutcome::Gas(gas) => gas,
            EstimateOutcome::Failed(failure) => return Err(failure.into()),
        },
    };
    let nonce = match nonce {
        Some(nonce) => nonce,
        None => group.pending_nonce(&request.from)?,
    };
    let has_tip = matches!(kind, TxType::Eip1559 | TxType::Eip7702);
    let tx = UnsignedObject {
        kind: Quantity(u8::from(kind).into()),
        chain_id: Quantity(chain_id),
        nonce: Quantity(nonce),
        to: request.to,
        gas: Quantity(gas),
        value: request.value,
        input: request.input,
        gas_price: U256::from(max_fee),
        max_fee_per_gas: has_tip.then(|| U256::from(max_fee)),
        max_priority_fee_per_gas: has_tip.then(|| U256::from(tip)),
        access_list: (kind != TxType::Legacy).then_some(request.access_list),
        authorization_list: request.authorizations,
    };
    call.answer(&Filled { tx })
}
