//! The part of a request that only HTTP and WebSocket have, and the adapter between their library and [`dispatch`](crate::dispatch).

use std::sync::Arc;

use althing_types::GroupId;
use futures::future::BoxFuture;
use jsonrpsee::core::middleware::{Batch, BatchEntry, Notification, RpcServiceT};
use jsonrpsee::server::MethodResponse;
use jsonrpsee::types::Request;

use crate::batch::{answer_batch, answer_without_calls};
use crate::dispatch::{Subscriptions, answer};
use crate::error::{INTERNAL, RpcError};
use crate::eth::MissedHeads;
use crate::session::Session;

/// The properties of an HTTP request, or of the WebSocket that it opened.
pub(crate) struct Transport {
    /// The group of the path; none for `/`.
    pub(crate) path: Option<GroupId>,
    /// Whether the client may be ethers, by its headers.
    pub(crate) may_cache: bool,
    pub(crate) websocket: Option<WebSocket>,
}

/// The state behind a connection's subscriptions.
pub(crate) struct WebSocket {
    /// Blocks that came while it waited for receipts.
    pub(crate) missed_heads: MissedHeads,
    /// Held while a subscription is accepted. The library sends the id before it registers it, and would not find it for a quick
    /// `eth_unsubscribe`.
    pub(crate) accepting: tokio::sync::Mutex<()>,
}

/// Stands before the library's own service, which is left with the subscriptions.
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

/// The library carries the session from the HTTP request to each call in it.
fn session_of(request: &Request<'_>) -> Option<Arc<Session>> {
    request.extensions().get::<Arc<Session>>().cloned()
}
