//! Work whose cost the client chooses: it runs on a blocking thread, in one of a few places, and stops when nobody waits for it.

use std::sync::Arc;

use althing_types::{B256, Bytes};
use tokio::time::Instant;

use crate::backend::{Cancel, GroupBackend, SubmitError};
use crate::error::{INTERNAL, RpcError, UNAVAILABLE};
use crate::session::Session;
use crate::shares::{Place, Shares};

/// Runs `work` once the client has a place and room for an answer. The place is held until the work really ends; dropping the future cancels it.
pub(crate) async fn run<T: Send + 'static>(
    session: &Arc<Session>,
    places: &Shares,
    work: impl FnOnce(&Session, Cancel) -> Result<T, RpcError> + Send + 'static,
) -> Result<T, RpcError> {
    let place = enter(session, places).await;
    let place = place.ok_or_else(|| RpcError::new(UNAVAILABLE, "the listener is closed"))?;
    let guard = CancelOnDrop(Cancel::default());
    let (session, cancel) = (Arc::clone(session), guard.0.clone());
    let done = tokio::task::spawn_blocking(move || {
        let _place = place;
        work(&session, cancel)
    });
    done.await.unwrap_or_else(|failed| {
        tracing::error!(error = %failed, "an RPC handler failed");
        Err(RpcError::new(INTERNAL, "internal error"))
    })
}

/// The pool's answers, in the order given. Signatures are verified in one of the places for that.
pub(crate) async fn hand_to_pool(
    session: &Arc<Session>,
    group: Arc<dyn GroupBackend>,
    transactions: Vec<Bytes>,
    deadline: Instant,
) -> Result<Vec<Result<B256, SubmitError>>, RpcError> {
    let submitted = run(session, &session.shared.submissions, move |session, _| {
        Ok(group.submit(session.client_number(), transactions))
    });
    let done = tokio::time::timeout_at(deadline, submitted).await;
    done.unwrap_or_else(|_| Err(session.timed_out()))
}

async fn enter(session: &Session, places: &Shares) -> Option<Place> {
    loop {
        session.gate.unread.room().await;
        let place = places.enter(&session.asker).await?;
        // The requests before it may have filled the room while it waited.
        if session.gate.unread.has_room() {
            return Some(place);
        }
    }
}

struct CancelOnDrop(Cancel);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}
