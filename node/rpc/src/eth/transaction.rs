//! The Ethereum methods that look up transactions and receipts.

use std::sync::Arc;

use althing_types::query::TransactionLocation;
use althing_types::{B256, Bytes, RecoveredTransaction};
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::backend::{BackendError, Cancel};
use crate::error::RpcError;
use crate::eth::block::requested_block;
use crate::eth::objects::{ReceiptObject, TransactionObject};
use crate::session::{Answer, Call, Session};
use crate::types::Quantity;
use crate::work::Params;

/// Treats a hash that may belong to a pruned block as unknown, as Ethereum's nodes do. Libraries ask for transactions that were
/// replaced or sent to another node, and give up at an error. A node that is fetching its old blocks is not in sync, and still fails.
fn unknown_if_pruned<T>(found: Result<Option<T>, BackendError>) -> Result<Option<T>, BackendError> {
    match found {
        Err(BackendError::MaybeOlder { is_fetching: false, .. }) => Ok(None),
        other => other,
    }
}

/// Looks up the transaction whose hash is the first parameter. The location is `None` if it is still in the pool.
fn find(call: &Call<'_>) -> Result<Option<(RecoveredTransaction, Option<TransactionLocation>)>, RpcError> {
    let hash: B256 = call.arguments.required(0, "transaction hash")?;
    let group = call.group()?;
    // The pool first: a transaction leaves it only after its block can be read.
    let pending = group.pending_transaction(&hash);
    let mined = unknown_if_pruned(group.transaction(&hash))?.map(|mined| (mined.recovered, Some(mined.location)));
    Ok(mined.or_else(|| pending.map(|pending| (pending, None))))
}

/// Handles `eth_getTransactionByHash`, for both committed and pooled transactions.
pub(super) fn by_hash(call: &Call<'_>) -> Answer {
    let found = find(call)?;
    call.answer(
        &found
            .as_ref()
            .map(|(recovered, location)| TransactionObject::new(recovered, *location)),
    )
}

/// Handles `eth_getTransactionByBlockHashAndIndex` and `eth_getTransactionByBlockNumberAndIndex`.
pub(super) fn by_index(call: &Call<'_>) -> Answer {
    let Quantity(index) = call.arguments.required(1, "index")?;
    let view = requested_block(call, &*call.group()?)?;
    let index = usize::try_from(index).unwrap_or(usize::MAX);
    call.answer(&view.as_ref().and_then(|view| TransactionObject::of_block(view, index)))
}

/// Handles `eth_getRawTransactionByHash` and `debug_getRawTransaction`: returns a transaction's signed bytes.
pub(super) fn raw_by_hash(call: &Call<'_>) -> Answer {
    let found = find(call)?;
    call.answer(&found.as_ref().map(|(recovered, _)| recovered.transaction.raw()))
}

/// Handles `eth_getRawTransactionByBlockHashAndIndex` and `eth_getRawTransactionByBlockNumberAndIndex`: returns a
/// transaction's signed bytes.
pub(super) fn raw_by_index(call: &Call<'_>) -> Answer {
    let Quantity(index) = call.arguments.required(1, "index")?;
    let view = requested_block(call, &*call.group()?)?;
    let index = usize::try_from(index).unwrap_or(usize::MAX);
    let raw: Option<&Bytes> = view
        .as_ref()
        .and_then(|view| view.block.transactions.get(index))
        .map(|t| t.raw());
    call.answer(&raw)
}

/// Handles `eth_getTransactionReceipt`, after [`wait_for_receipts`] has run. Returns null until the transaction is
/// committed, and an error if the pool has dropped it.
///
/// A client that may be ethers.js gets null then too, as from an Ethereum node. That library polls in the background, where
/// an error is an unhandled rejection that ends the process.
pub(super) fn receipt(call: &Call<'_>) -> Answer {
    let hash: B256 = call.arguments.required(0, "transaction hash")?;
    let group = call.group()?;
    let found = unknown_if_pruned(group.receipt(&hash))?;
    if found.is_none()
        && !call.session.may_cache()
        && let Some(reason) = group.dropped(&hash)
    {
        return Err(RpcError::dropped(reason));
    }
    call.answer(&found.as_ref().map(ReceiptObject::new))
}

/// Waits, under one deadline, for the pending transactions named in these receipt requests. Malformed parameters are left for the handler
/// to report.
pub(super) fn wait_for_receipts<'a>(
    session: &'a Arc<Session>,
    calls: &'a [Params<'a>],
    deadline: Instant,
) -> BoxFuture<'a, ()> {
    let hash = |params: &Params<'_>| {
        let call = Call::new(session, *params, Cancel::default()).ok()?;
        call.arguments.required(0, "transaction hash").ok()
    };
    Box::pin(wait_for_commits(
        session,
        calls.iter().filter_map(hash).collect(),
        deadline,
    ))
}

async fn wait_for_commits(session: &Session, hashes: Vec<B256>, deadline: Instant) {
    if hashes.is_empty() {
        return;
    }
    let Ok(group) = session.group() else { return };
    let next = group.head().height + 1;
    let asked = hashes.clone();
    let waited = session
        .context
        .receipt_waits
        .wait_until_committed(&session.client_id, &*group, hashes, deadline)
        .await;
    if waited && let Some(websocket) = session.websocket() {
        for hash in &asked {
            // A transaction that is still pending may end up in any block from `next` on.
            let first = group.height_of_transaction(hash).ok().flatten().unwrap_or(next);
            websocket.missed_heads.record(first, Instant::now());
        }
    }
}
