//! Runs work whose cost depends on the client's request. Such work runs on a blocking thread, holds a permit that
//! limits concurrency, and is cancelled when its request is dropped.

use std::sync::Arc;

use althing_types::rpc_code::{INTERNAL, UNAVAILABLE};
use althing_types::{B256, Bytes};
use tokio::time::Instant;

use crate::backend::{Cancel, GroupBackend, SubmitError};
use crate::error::RpcError;
use crate::limits::permits::{Permit, PermitPool};
use crate::response_writer::ResponseWriter;
use crate::session::Session;

/// Runs `work` on a blocking thread, once the client has a permit from `pool` and does not have too many unread
/// responses. Dropping the future requests cancellation, but the permit is held until `work` returns.
pub(crate) async fn run<T: Send + 'static>(
    session: &Arc<Session>,
    pool: &PermitPool,
    work: impl FnOnce(&Session, Cancel) -> Result<T, RpcError> + Send + 'static,
) -> Result<T, RpcError> {
    let permit = acquire(session, pool).await;
    let permit = permit.ok_or_else(|| RpcError::new(UNAVAILABLE, "the listener is closed"))?;
    let guard = CancelOnDrop(Cancel::default());
    let session = Arc::clone(session);
    let cancel = guard.0.clone();
    let done = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        work(&session, cancel)
    });
    done.await.unwrap_or_else(|failed| {
        tracing::error!(error = %failed, "an RPC handler failed");
        Err(RpcError::new(INTERNAL, "internal error"))
    })
}

/// Runs `work`, which writes JSON with `writer`, like [`run`]. If the node has no memory for that JSON, this waits for
/// the memory and runs `work` again. It holds neither a permit nor the result meanwhile, so that the wait delays no other
/// request and takes no memory.
pub(crate) async fn write<T: Send + 'static>(
    session: &Arc<Session>,
    pool: &PermitPool,
    writer: &Arc<ResponseWriter>,
    work: impl Fn(&Session, &Arc<ResponseWriter>, Cancel) -> Result<T, RpcError> + Send + Sync + 'static,
) -> Result<T, RpcError> {
    let work = Arc::new(work);
    let written_before = writer.written();
    loop {
        let attempt = {
            let work = Arc::clone(&work);
            let writer = Arc::clone(writer);
            move |session: &Session, cancel| work(session, &writer, cancel)
        };
        let result = run(session, pool, attempt).await;
        let Some(bytes) = writer.discard_if_refused(written_before) else {
            return result;
        };
        drop(result);
        writer.wait_for(bytes).await;
    }
}

/// Submits transactions to the pool, and returns the result for each in order. Signatures are verified on a blocking
/// thread, within the limit on concurrent submissions. Fails if the client's token may not send, or the deadline passes.
/// `method` names the call in the access log.
pub(crate) async fn submit_to_pool(
    session: &Arc<Session>,
    method: &'static str,
    group: Arc<dyn GroupBackend>,
    transactions: Vec<Bytes>,
    deadline: Instant,
) -> Result<Vec<Result<B256, SubmitError>>, RpcError> {
    session.authorize_sending(group.info().group)?;
    let submitted = run(session, &session.context.submissions, move |session, _| {
        let results = group.submit(session.client_number(), transactions);
        // This thread runs to its end even if the client disconnects or the deadline passes, unlike the caller.
        for result in &results {
            session.log_submission(method, group.info().group, result);
        }
        Ok(results)
    });
    let done = tokio::time::timeout_at(deadline, submitted).await;
    done.unwrap_or_else(|_| Err(session.timed_out()))
}

async fn acquire(session: &Session, pool: &PermitPool) -> Option<Permit> {
    loop {
        session.flow.unread.wait_for_capacity().await;
        let permit = pool.acquire(&session.client_id).await?;
        // Earlier requests may have filled the backlog of unread responses during the wait.
        if session.flow.unread.has_capacity() {
            return Some(permit);
        }
    }
}

struct CancelOnDrop(Cancel);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}
