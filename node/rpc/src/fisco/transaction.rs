//! The FISCO methods that submit and look up transactions, read receipts and the pool, and execute read-only calls.

use std::sync::Arc;

use althing_types::call::CallRequest;
use althing_types::{Address, B256, Bytes, U256};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::backend::{CallContext, CallFailure, CallOutcome, Cancel, GroupBackend};
use crate::blocking::submit_to_pool;
use crate::error::RpcError;
use crate::fisco::error;
use crate::fisco::objects::{ReceiptObject, TransactionObject};
use crate::fisco::parameters::{Decimal, block, group, header, height, height_of_hash, mined_receipt};
use crate::fisco::proofs::receipt_with_proofs;
use crate::session::{Answer, Call, Session, hash_answer};
use crate::types::Quantity;
use crate::work::Params;

/// Handles FISCO's `getTransactionByHash`. Returns null unless the transaction is committed.
pub(super) fn by_hash(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let hash: B256 = call.arguments.required(1, "transactionHash")?;
    let found = group.transaction(&hash).map_err(error::backend)?;
    let info = group.info();
    call.answer(
        &found
            .as_ref()
            .map(|mined| TransactionObject::new(&mined.recovered, Some(mined.location), info)),
    )
}

/// Handles FISCO's `getTransactionByBlockHashAndIndex`. An unknown block or index is an error.
pub(super) fn by_block_hash_and_index(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    at_index(call, &*group, height_of_hash(call, 1, &*group)?)
}

/// Handles FISCO's `getTransactionByBlockNumberAndIndex`. An unknown block or index is an error.
pub(super) fn by_block_number_and_index(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    at_index(call, &*group, height(call, 1, &*group)?)
}

fn at_index(call: &Call<'_>, group: &dyn GroupBackend, height: u64) -> Answer {
    let Decimal(index) = call.arguments.required(2, "transactionIndex")?;
    let view = block(group, height)?;
    match TransactionObject::of_block(&view, index, group.info()) {
        Some(object) => call.answer(&object),
        None => Err(error::no_transaction_index(index, view.block.transactions.len())),
    }
}

/// Handles FISCO's `getTransactionReceipt`. Returns null unless the transaction is committed. An optional third
/// parameter adds the Merkle proofs, for clients that get no pushed receipts.
pub(super) fn receipt(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let with_proofs = call.arguments.optional(2, "withProofs")?.unwrap_or(false);
    let Some(mined) = mined_receipt(call, &*group)? else {
        return call.answer(&());
    };
    if with_proofs {
        return receipt_with_proofs(call.session, &call.writer, &*group, &mined);
    }
    let view = header(&*group, mined.mined.location.height)?;
    call.answer(&ReceiptObject::new(&mined, view.header.state_root))
}

/// Handles FISCO's `sendRawTransaction`: submits a FISCO or Ethereum transaction and returns its hash, which does not
/// guarantee inclusion in a block.
pub(super) fn send_raw<'a>(session: &'a Arc<Session>, params: Params<'a>, deadline: Instant) -> BoxFuture<'a, Answer> {
    Box::pin(async move {
        // The parsed call borrows the request and must not be held while waiting for the pool.
        let (group, raw) = {
            let call = Call::new(session, params, Cancel::default())?;
            let raw: Bytes = call.arguments.required(1, "rlp")?;
            (group(&call)?, raw)
        };
        let submitted = submit_to_pool(session, "sendRawTransaction", group, vec![raw], deadline);
        match submitted.await?.pop() {
            Some(Ok(hash)) => hash_answer(&hash),
            Some(Err(why)) => Err(error::refused(&why)),
            None => Err(RpcError::new(
                althing_types::rpc_code::INTERNAL,
                "the pool gave no answer",
            )),
        }
    })
}

/// Handles FISCO's `getPendingTransactions`: returns the transactions in the pool.
pub(super) fn pending(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let content = group.pool_content(None, call.limits().pool_transactions);
    let all = content.pending.iter().chain(&content.queued);
    call.answer(
        &all.map(|recovered| TransactionObject::new(recovered, None, group.info()))
            .collect::<Vec<_>>(),
    )
}

/// Handles FISCO's `getPendingTxSize`: returns the number of transactions in the pool.
pub(super) fn pending_size(call: &Call<'_>) -> Answer {
    let status = group(call)?.pool_status();
    call.answer(&Quantity(status.pending + status.queued))
}

#[derive(Deserialize)]
struct CallParameters {
    from: Option<Address>,
    to: Option<Address>,
    data: Option<Bytes>,
    value: Option<U256>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CallObject {
    current_block_number: Quantity,
    output: Bytes,
    status: Quantity,
}

/// Handles FISCO's `call`: executes a read-only call at the newest block. A revert or EVM exception is reported as a
/// status in the result, not as a JSON-RPC error.
pub(super) fn call(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let parameters: CallParameters = call.arguments.required(1, "call")?;
    let from = parameters.from.ok_or_else(error::call_without_from)?;
    let to = parameters
        .to
        .ok_or_else(|| RpcError::invalid("invalid argument 1 (call): Call needs the 'to' field"))?;
    let request = CallRequest {
        from,
        to: Some(to),
        value: parameters.value.unwrap_or_default(),
        input: parameters.data.unwrap_or_default(),
        is_fisco: true,
        ..CallRequest::default()
    };
    let height = group.head().height;
    let context = CallContext {
        height,
        cancel: call.cancel.clone(),
        ..CallContext::default()
    };
    let (output, status) = match group.call(&request, &context).map_err(error::backend)? {
        CallOutcome::Returned { output, .. } => (output, 0),
        CallOutcome::Failed(CallFailure::Reverted { output, status, .. }) => (output, u64::from(status)),
        CallOutcome::Failed(CallFailure::Halted { status, .. }) => (Bytes::new(), u64::from(status)),
        CallOutcome::Failed(CallFailure::Refused(why)) => {
            return Err(RpcError::new(althing_types::rpc_code::INTERNAL, why));
        }
    };
    call.answer(&CallObject {
        current_block_number: Quantity(height),
        output,
        status: Quantity(status),
    })
}
