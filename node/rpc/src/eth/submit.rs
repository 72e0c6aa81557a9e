//! The handler of `eth_sendRawTransaction`. All transactions of a JSON-RPC batch enter the pool in one call.

use std::sync::Arc;

use althing_types::Bytes;
use althing_types::rpc_code::INTERNAL;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::backend::Cancel;
use crate::blocking::submit_to_pool;
use crate::error::RpcError;
use crate::eth::ethers;
use crate::session::{Answer, Call, Session, hash_answer};
use crate::work::Params;

/// Handles all `eth_sendRawTransaction` calls of a batch at once, and returns a hash or an error for each. `methods`
/// names all methods in the batch. They identify ethers.js, whose response is delayed until its cached nonce has
/// expired.
pub(super) fn send_raw<'a>(
    session: &'a Arc<Session>,
    calls: &'a [Params<'a>],
    methods: &[&str],
    deadline: Instant,
) -> BoxFuture<'a, Vec<Answer>> {
    let is_ethers = ethers::is_its_batch(methods);
    let parsed: Vec<_> = calls.iter().map(|params| raw_transaction(session, *params)).collect();
    let transactions = parsed.iter().flatten().cloned().collect();
    Box::pin(async move {
        let mut answers = pool_answers(session, transactions, is_ethers, deadline)
            .await
            .into_iter();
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

async fn pool_answers(
    session: &Arc<Session>,
    transactions: Vec<Bytes>,
    is_ethers: bool,
    deadline: Instant,
) -> Vec<Answer> {
    let count = transactions.len();
    if count == 0 {
        return Vec::new();
    }
    let group = match session.group() {
        Ok(group) => group,
        Err(error) => return vec![Err(error); count],
    };
    let arrived = Instant::now();
    let submitted = submit_to_pool(
        session,
        "eth_sendRawTransaction",
        Arc::clone(&group),
        transactions,
        deadline,
    );
    let results = match submitted.await {
        Ok(results) => results,
        Err(error) => return vec![Err(error); count],
    };
    if is_ethers || session.may_cache() {
        let mut held: Vec<_> = results.iter().flatten().copied().collect();
        if !is_ethers {
            ethers::retain_queried(session, &*group, &mut held, arrived);
        }
        ethers::hold(session, &*group, held, arrived, deadline).await;
    }
    results.into_iter().map(|result| hash_answer(&result?)).collect()
}
