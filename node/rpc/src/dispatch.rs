//! From a parsed request to its answer: table look-up, where it runs, its deadline, its count.

use std::borrow::Cow;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use jsonrpsee::core::middleware::{Batch, Notification, RpcServiceT};
use jsonrpsee::server::{MethodResponse, ResponsePayload};
use jsonrpsee::types::{ErrorObjectOwned, Request};
use serde_json::value::RawValue;
use tokio::time::Instant;

use crate::backend::Cancel;
use crate::batch::answer_batch;
use crate::blocking;
use crate::error::{INTERNAL, METHOD_NOT_FOUND, RpcError};
use crate::methods::{Method, method};
use crate::metrics::{OTHER, RequestOutcome};
use crate::permits::PermitPool;
use crate::session::{Answer, Call, Session};
use crate::types::check_shape;
use crate::work::{Handler, Params, Work};

/// Bytes of a response beside its result: version, id, braces.
const ENVELOPE_BYTES: usize = 256;

/// Answers requests from the table and leaves subscriptions to the transport.
pub(crate) struct Dispatch<S> {
    inner: Arc<S>,
}

impl<S> Dispatch<S> {
    /// Before the transport's own service.
    pub(crate) fn new(inner: S) -> Self {
        Self { inner: Arc::new(inner) }
    }
}

impl<S> RpcServiceT for Dispatch<S>
where
    S: RpcServiceT<
            MethodResponse = MethodResponse,
            BatchResponse = MethodResponse,
            NotificationResponse = MethodResponse,
        > + Send
        + Sync
        + 'static,
{
    type MethodResponse = MethodResponse;
    type NotificationResponse = MethodResponse;
    type BatchResponse = MethodResponse;

    fn call<'a>(&self, request: Request<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        let inner = Arc::clone(&self.inner);
        async move {
            let Some(session) = session_of(&request) else {
                return no_session(request);
            };
            let _in_flight = session.flow.begin_request();
            let deadline = Instant::now() + session.limits().request_timeout;
            if let Some(Method {
                work: Work::ReadAfter(wait, _),
                ..
            }) = authorized_method(&session, &request)
            {
                wait(&session, &[params_of(&request)], deadline).await;
            }
            let response = answer(&*inner, &session, request, deadline).await;
            session.flow.unread.add(response.as_json().get().len());
            response
        }
    }

    fn batch<'a>(&self, batch: Batch<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        answer_batch(Arc::clone(&self.inner), batch)
    }

    fn notification<'a>(&self, notification: Notification<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        let inner = Arc::clone(&self.inner);
        async move { inner.notification(notification).await }
    }
}

/// The connection of a request.
pub(crate) fn session_of(request: &Request<'_>) -> Option<Arc<Session>> {
    request.extensions().get::<Arc<Session>>().cloned()
}

/// The error for a request to which the listener attached no session.
pub(crate) fn no_session(request: Request<'_>) -> MethodResponse {
    MethodResponse::error(
        request.id,
        ErrorObjectOwned::from(RpcError::new(INTERNAL, "the request has no session")),
    )
}

pub(crate) fn params_of<'a>(request: &'a Request<'_>) -> Params<'a> {
    request.params.as_deref().map(RawValue::get)
}

/// The method of a request, if it exists and the client may call it. [`answer`] reports the other cases.
pub(crate) fn authorized_method(session: &Session, request: &Request<'_>) -> Option<Method> {
    method(&request.method).filter(|method| method.authorize(session).is_ok())
}

/// Answers one request from the table. The wait of [`Work::ReadAfter`] is left to the caller.
pub(crate) async fn answer<'a, S>(
    inner: &S,
    session: &Arc<Session>,
    request: Request<'a>,
    deadline: Instant,
) -> MethodResponse
where
    S: RpcServiceT<MethodResponse = MethodResponse>,
{
    let began = Instant::now();
    let limit = session.limits().response_bytes as usize;
    let Some(method @ Method { name, work, .. }) = method(&request.method) else {
        let result = Err(RpcError::no_method(&request.method));
        observe(session, OTHER, &result, began.elapsed());
        return response(request, result, limit);
    };
    let counted = session.count_request(name, params_of(&request));
    if let Err(refused) = counted.and_then(|()| method.authorize(session)) {
        let result = Err(refused);
        observe(session, name, &result, began.elapsed());
        return response(request, result, limit);
    }
    let params = params_of(&request);
    let result = match work {
        Work::Now(handler) => match tokio::time::timeout_at(deadline, session.flow.unread.wait_for_capacity()).await {
            Ok(()) => Call::new(session, params, Cancel::default()).and_then(|call| handler(&call)),
            Err(_) => Err(session.timed_out()),
        },
        Work::Read(handler) | Work::ReadAfter(_, handler) => {
            run(session, &session.context.reads, handler, params, deadline).await
        }
        Work::Compute(handler) => run(session, &session.context.computations, handler, params, deadline).await,
        Work::Trace(handler) => run(session, &session.context.traces, handler, params, deadline).await,
        Work::Async(handler) => handler(session, params, deadline).await,
        Work::Batched(handler) => {
            let answer = handler(session, &[params], &[name], deadline).await.pop();
            answer.unwrap_or_else(|| Err(RpcError::new(INTERNAL, "the handler gave no answer")))
        }
        Work::Transport => match transport_refusal(session, params) {
            Some(error) => Err(error),
            None => {
                // Waits until every subscription whose id was sent is registered.
                if tokio::time::timeout_at(deadline, session.accepting.lock())
                    .await
                    .is_err()
                {
                    return response(request, Err(session.timed_out()), limit);
                }
                let response = inner.call(request).await;
                let outcome = if response.is_success() {
                    RequestOutcome::Ok
                } else {
                    RequestOutcome::Error
                };
                session.context.metrics.observe(name, outcome, began.elapsed());
                return response;
            }
        },
    };
    observe(session, name, &result, began.elapsed());
    response(request, result, limit)
}

/// Why the transport need not be asked: no notifications over plain HTTP, parameters too deep.
fn transport_refusal(session: &Session, params: Params<'_>) -> Option<RpcError> {
    if !session.websocket {
        return Some(RpcError::new(
            METHOD_NOT_FOUND,
            "notifications not supported: subscribe over WebSocket",
        ));
    }
    check_shape(params?, session.limits()).err()
}

/// Runs a handler on a blocking thread, until the deadline.
async fn run(
    session: &Arc<Session>,
    pool: &PermitPool,
    handler: Handler,
    params: Params<'_>,
    deadline: Instant,
) -> Answer {
    let params = params.map(str::to_owned);
    let work = blocking::run(session, pool, move |session, cancel| {
        handler(&Call::new(session, params.as_deref(), cancel)?)
    });
    let done = tokio::time::timeout_at(deadline, work).await;
    done.unwrap_or_else(|_| Err(session.timed_out()))
}

/// Counts a request.
pub(crate) fn observe(session: &Session, name: &'static str, result: &Answer, took: Duration) {
    let outcome = match result {
        Ok(_) => RequestOutcome::Ok,
        Err(error) if error.is_timeout => RequestOutcome::Timeout,
        Err(_) => RequestOutcome::Error,
    };
    session.context.metrics.observe(name, outcome, took);
}

/// The response to a request.
pub(crate) fn response(request: Request<'_>, result: Answer, limit: usize) -> MethodResponse {
    match result {
        Ok(json) => MethodResponse::response(
            request.id,
            ResponsePayload::success(Cow::<RawValue>::Owned(json)),
            limit + ENVELOPE_BYTES,
        ),
        Err(error) => MethodResponse::error(request.id, ErrorObjectOwned::from(error)),
    }
}
