//! Work whose cost the client chooses: it runs on a blocking thread, under a permit, and is cancelled with its request.

use std::sync::Arc;

use althing_types::rpc_code::{INTERNAL, UNAVAILABLE};
use althing_types::{B256, Bytes};
use tokio::time::Instant;

use crate::backend::{Cancel, GroupBackend, SubmitError};
use crate::error::RpcError;
use crate::limits::permits::{Permit, PermitPool};
use crate::session::Session;

/// Runs `work` once the client has a permit and its backlog allows another answer. The permit is held until the work really ends; dropping the future cancels it.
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

/// The pool's answers, in the order given. Signatures are verified under a submission permit.
pub(crate) async fn submit_to_pool(
    session: &Arc<Session>,
    group: Arc<dyn GroupBackend>,
    transactions: Vec<Bytes>,
    deadline: Instant,
) -> Result<Vec<Result<B256, SubmitError>>, RpcError> {
    let submitted = run(session, &session.context.submissions, move |session, _| {
        Ok(group.submit(session.client_number(), transactions))
    });
    let done = tokio::time::timeout_at(deadline, submitted).await;
    done.unwrap_or_else(|_| Err(session.timed_out()))
}

async fn acquire(session: &Session, pool: &PermitPool) -> Option<Permit> {
    loop {
        session.flow.unread.wait_for_capacity().await;
        let permit = pool.acquire(&session.client_id).await?;
        // The requests before it may have filled the backlog while it waited.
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
