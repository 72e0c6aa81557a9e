//! The adapter between jsonrpsee, which serves HTTP and WebSocket, and [`dispatch`](crate::dispatch).

use std::sync::Arc;

use althing_types::rpc_code::INTERNAL;
use futures::future::BoxFuture;
use jsonrpsee::core::middleware::{Batch, BatchEntry, Notification, RpcServiceT};
use jsonrpsee::server::MethodResponse;
use jsonrpsee::types::Request;

use crate::batch::{answer_batch, answer_without_calls};
use crate::dispatch::{Subscriptions, answer};
use crate::error::RpcError;
use crate::session::Session;

/// A jsonrpsee middleware that routes calls and batches to this crate's dispatcher. The wrapped jsonrpsee service
/// handles only subscriptions and notifications.
pub(crate) struct Dispatch<S> {
    inner: Arc<S>,
}

impl<S> Dispatch<S> {
    pub(crate) fn new(inner: S) -> Self {
        Self { inner: Arc::new(inner) }
    }
}

impl<S: RpcServiceT<MethodResponse = MethodResponse> + Sync> Subscriptions for S {
    fn serve<'a>(&'a self, request: Request<'a>) -> BoxFuture<'a, MethodResponse> {
        Box::pin(self.call(request))
    }
}

impl<S> RpcServiceT for Dispatch<S>
where
    S: RpcServiceT<MethodResponse = MethodResponse, NotificationResponse = MethodResponse> + Send + Sync + 'static,
{
    type MethodResponse = MethodResponse;
    type NotificationResponse = MethodResponse;
    type BatchResponse = MethodResponse;

    fn call<'a>(&self, request: Request<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        let inner = Arc::clone(&self.inner);
        async move {
            let Some(session) = session_of(&request) else {
                return MethodResponse::error(request.id, RpcError::new(INTERNAL, "the request has no session"));
            };
            let _in_flight = session.flow.begin_request();
            answer(&session, request, Some(&*inner)).await
        }
    }

    fn batch<'a>(&self, batch: Batch<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        let inner = Arc::clone(&self.inner);
        async move {
            let entries: Vec<_> = batch.into_iter().collect();
            let session = entries.iter().find_map(|entry| match entry {
                Ok(BatchEntry::Call(request)) => session_of(request),
                _ => None,
            });
            let Some(session) = session else {
                return answer_without_calls(entries);
            };
            let _in_flight = session.flow.begin_request();
            answer_batch(&session, entries, Some(&*inner)).await
        }
    }

    fn notification<'a>(&self, notification: Notification<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        let inner = Arc::clone(&self.inner);
        async move { inner.notification(notification).await }
    }
}

/// Returns the session of a call. jsonrpsee copies it from the HTTP request's extensions into each call.
fn session_of(request: &Request<'_>) -> Option<Arc<Session>> {
    request.extensions().get::<Arc<Session>>().cloned()
}
