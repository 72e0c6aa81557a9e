//! `eth_sendRawTransaction`. The transactions of a batch enter the pool in one call.

use std::sync::Arc;

use althing_types::{B256, Bytes};
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::backend::{Cancel, GroupBackend};
use crate::blocking::submit_to_pool;
use crate::error::{INTERNAL, RpcError};
use crate::session::{Answer, Call, Session, json};
use crate::work::Params;

/// Submits the transactions whose parameters are well-formed; each other call gets its own error.
pub(super) fn send_raw<'a>(
    session: &'a Arc<Session>,
    calls: &'a [Params<'a>],
    deadline: Instant,
) -> BoxFuture<'a, Vec<Answer>> {
    let parsed: Vec<_> = calls.iter().map(|params| raw_transaction(session, *params)).collect();
    let transactions = parsed.iter().flatten().cloned().collect();
    Box::pin(async move {
        let mut answers = pool_answers(session, transactions, deadline).await.into_iter();
        let missing = || Err(RpcError::new(INTERNAL, "the pool gave no answer"));
        parsed
            .into_iter()
            .map(|raw| raw.and_then(|_| answers.next().unwrap_or_else(missing)))
            .collect()
    })
}

fn raw_transaction(session: &Session, params: Params<'_>) -> Result<Bytes, RpcError> {
    let call = Call::new(session, params, Cancel::default())?;
    call.arguments.required(0, "raw transaction")
}

async fn pool_answers(session: &Arc<Session>, transactions: Vec<Bytes>, deadline: Instant) -> Vec<Answer> {
    let count = transactions.len();
    if count == 0 {
        return Vec::new();
    }
    let group = match session.group() {
        Ok(group) => group,
        Err(error) => return vec![Err(error); count],
    };
    let arrived = Instant::now();
    let results = match submit_to_pool(session, Arc::clone(&group), transactions, deadline).await {
        Ok(results) => results,
        Err(error) => return vec![Err(error); count],
    };
    if session.may_cache {
        let accepted = results.iter().flatten().copied().collect();
        hold_accepted(session, &*group, accepted, arrived, deadline).await;
    }
    results.into_iter().map(|result| json(&result?)).collect()
}

/// Delays the answer for accepted transactions until the client's cache has expired: see [`super::nonce_queries`].
async fn hold_accepted(
    session: &Session,
    group: &dyn GroupBackend,
    mut hashes: Vec<B256>,
    arrived: Instant,
    deadline: Instant,
) {
    let (context, id) = (&session.context, group.info().group);
    // The sender of one that has left the pool already would take a read of the disk. A single one is held, since ethers sends no more.
    let is_single = hashes.len() == 1;
    hashes.retain(|hash| {
        let pending = group.pending_transaction(hash);
        pending.map_or(is_single, |it| context.nonce_queries.take(id, it.sender, arrived))
    });
    if !hashes.is_empty() {
        context
            .receipt_waits
            .wait_until_committed(group, hashes, deadline)
            .await;
        tokio::time::sleep_until(deadline.min(arrived + context.limits.client_cache)).await;
    }
}
