//! The handlers of `eth_sendRawTransaction` and `eth_sendRawTransactionSync`.

use std::sync::Arc;
use std::time::Duration;

use althing_types::rpc_code::{INTERNAL, NO_RECEIPT_YET};
use althing_types::{B256, Bytes, Transaction};
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::backend::{Cancel, GroupBackend, SubmitError};
use crate::blocking::submit_to_pool;
use crate::error::RpcError;
use crate::eth::ethers;
use crate::session::{Answer, Call, Session, hash_answer};
use crate::types::Quantity;
use crate::work::Params;

/// How long `eth_sendRawTransactionSync` waits by default. viem gives up on a request after 10 s, and would never see the hash.
const DEFAULT_WAIT: Duration = Duration::from_secs(8);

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

/// Handles `eth_sendRawTransactionSync` (EIP-7966) up to the commit, and returns the transaction's hash. The optional second
/// parameter sets the longest wait, in milliseconds.
pub(super) fn send_and_wait<'a>(
    session: &'a Arc<Session>,
    params: Params<'a>,
    deadline: Instant,
) -> BoxFuture<'a, Answer> {
    Box::pin(async move {
        let raw = raw_transaction(session, params)?;
        let wait_end = Instant::now() + longest_wait(session, params)?;
        let group = session.group()?;
        let submitted = submit_to_pool(
            session,
            "eth_sendRawTransactionSync",
            Arc::clone(&group),
            vec![raw.clone()],
            deadline,
        );
        let answer = submitted.await?.pop();
        let hash = match answer.ok_or_else(|| RpcError::new(INTERNAL, "the pool gave no answer"))? {
            Ok(hash) => hash,
            Err(refusal) => repeated(&*group, raw, &refusal)?.ok_or(refusal)?,
        };
        let waits = &session.context.receipt_waits;
        waits
            .wait_until(&session.client_id, &*group, vec![hash], wait_end.min(deadline))
            .await;
        if group.height_of_transaction(&hash)?.is_some() {
            return hash_answer(&hash);
        }
        Err(group.dropped(&hash).map_or_else(
            || RpcError {
                data: Some(hash.to_string()),
                ..RpcError::new(
                    NO_RECEIPT_YET,
                    "the transaction was accepted, but is not in a block yet; ask for its receipt with eth_getTransactionReceipt",
                )
            },
            RpcError::dropped,
        ))
    })
}

/// Returns the hash of a refused transaction if that very transaction is pending or committed. A client that has lost the answer
/// sends it again, and must not take its success for a failure.
fn repeated(group: &dyn GroupBackend, raw: Bytes, refusal: &SubmitError) -> Result<Option<B256>, RpcError> {
    let may_be_known = matches!(
        refusal,
        SubmitError::AlreadyKnown
            | SubmitError::NonceTooLow { .. }
            | SubmitError::RandomIdUsed(_)
            | SubmitError::BlockLimit { .. }
    );
    let decoded = may_be_known.then(|| Transaction::decode(raw, group.hash_fn()).ok());
    let Some(hash) = decoded.flatten().map(|it| it.hash()) else {
        return Ok(None);
    };
    // The pool first: a transaction leaves it only after its block can be read.
    let is_known = group.pending_transaction(&hash).is_some() || group.height_of_transaction(&hash)?.is_some();
    Ok(is_known.then_some(hash))
}

/// Returns how long `eth_sendRawTransactionSync` waits. It leaves a third of the request's time for reading the receipt.
fn longest_wait(session: &Session, params: Params<'_>) -> Result<Duration, RpcError> {
    let call = Call::new(session, params, Cancel::default())?;
    let asked: Option<Quantity> = call.arguments.optional(1, "timeout in milliseconds")?;
    let asked = asked
        .filter(|it| it.0 > 0)
        .map_or(DEFAULT_WAIT, |it| Duration::from_millis(it.0));
    Ok(asked.min(session.limits().request_timeout * 2 / 3))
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
