//! Executes one parsed JSON-RPC request: looks up the method, checks access and rate limits, runs the handler on the
//! right kind of thread within a deadline, and records metrics.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use althing_types::rpc_code::{INTERNAL, METHOD_NOT_FOUND};
use futures::future::BoxFuture;
use jsonrpsee::server::{MethodResponse, ResponsePayload};
use jsonrpsee::types::{ErrorObjectOwned, Request};
use serde_json::value::RawValue;
use tokio::time::Instant;

use crate::backend::Cancel;
use crate::blocking;
use crate::error::RpcError;
use crate::limits::permits::PermitPool;
use crate::methods::{Method, method};
use crate::metrics::{OTHER, RequestOutcome};
use crate::response_writer::{ENVELOPE_BYTES, ResponseWriter};
use crate::session::{Answer, Call, Session};
use crate::types::check_shape;
use crate::work::{Handler, Params, Work};

/// The service of a transport that handles `eth_subscribe` and `eth_unsubscribe`, the methods of [`Work::Transport`].
pub(crate) trait Subscriptions: Sync {
    fn serve<'a>(&'a self, request: Request<'a>) -> BoxFuture<'a, MethodResponse>;
}

/// Executes one request, and adds the response's size to the client's backlog of unread bytes.
pub(crate) async fn answer(
    session: &Arc<Session>,
    request: Request<'_>,
    subscriptions: Option<&dyn Subscriptions>,
) -> MethodResponse {
    let deadline = Instant::now() + session.limits().request_timeout;
    let writer = session.writer();
    let response = match admit(session, &request) {
        Ok(method) => {
            if let Work::ReadAfter(wait, _) = method.work {
                wait(session, &[params_of(&request)], deadline).await;
            }
            execute(session, method, request, subscriptions, &writer, deadline).await
        }
        Err(refusal) => MethodResponse::error(request.id, refusal),
    };
    // jsonrpsee has already sent the response to `eth_subscribe`. Counted now, it would seem to stay unread, and the
    // connection of a subscriber to an idle group would be aborted.
    if !response.is_subscription() {
        queue(session, &writer, &response, deadline).await;
    }
    response
}

/// Adds a finished response to the connection's backlog, which takes over its memory from `writer`.
pub(crate) async fn queue(session: &Session, writer: &ResponseWriter, response: &MethodResponse, deadline: Instant) {
    let bytes = response.as_json().get().len();
    let mut memory = writer.finish();
    // The writer has not seen the request's id, which the response echoes and which can have any length.
    if !memory.try_resize(bytes)
        && let Ok(more) = tokio::time::timeout_at(deadline, session.account.reserve(bytes - memory.bytes())).await
    {
        memory.merge(more);
    }
    session.flow.queue(bytes, Some(memory));
}

pub(crate) fn params_of<'a>(request: &'a Request<'_>) -> Params<'a> {
    request.params.as_deref().map(RawValue::get)
}

/// Looks up a request's method and checks that the client may call it now. Call this only once per request, because it
/// charges the rate limit.
pub(crate) fn admit(session: &Session, request: &Request<'_>) -> Result<Method, RpcError> {
    let (name, admitted) = match method(&request.method) {
        Some(method) => (method.name, method.admit(session, params_of(request)).map(|()| method)),
        None => (OTHER, Err(RpcError::no_method(&request.method))),
    };
    let metrics = &session.context.metrics;
    admitted.inspect_err(|_| metrics.observe(name, RequestOutcome::Error, Duration::ZERO))
}

/// Runs the handler of an authorised request and returns its response. If the method has a preliminary wait
/// ([`Work::ReadAfter`]), such as for a pending receipt, the caller must have completed it.
pub(crate) async fn execute(
    session: &Arc<Session>,
    Method { name, work, .. }: Method,
    request: Request<'_>,
    subscriptions: Option<&dyn Subscriptions>,
    writer: &Arc<ResponseWriter>,
    deadline: Instant,
) -> MethodResponse {
    let began = Instant::now();
    let limit = session.limits().response_bytes as usize;
    let params = params_of(&request);
    let result = match work {
        Work::Now(handler) => match tokio::time::timeout_at(deadline, session.flow.unread.wait_for_capacity()).await {
            Ok(()) => handle(session, handler, params, writer, Cancel::default()),
            Err(_) => Err(session.timed_out()),
        },
        Work::Read(handler) | Work::ReadAfter(_, handler) => {
            run(session, &session.context.reads, handler, params, writer, deadline).await
        }
        Work::Compute(handler) => {
            run(
                session,
                &session.context.computations,
                handler,
                params,
                writer,
                deadline,
            )
            .await
        }
        Work::Trace(handler) => run(session, &session.context.traces, handler, params, writer, deadline).await,
        Work::Async(handler) => writer.require_room_for(handler(session, params, deadline).await),
        Work::AsyncThenRead(first, second) => match first(session, params, deadline).await {
            Ok(result) => {
                let params = format!("[{result}]");
                run(session, &session.context.reads, second, Some(&params), writer, deadline).await
            }
            Err(error) => Err(error),
        },
        Work::Batched(handler) => {
            let answer = handler(session, &[params], &[name], deadline).await.pop();
            answer.unwrap_or_else(|| Err(RpcError::new(INTERNAL, "the handler gave no answer")))
        }
        Work::Transport => match ready_service(session, subscriptions, params, deadline).await {
            Err(error) => Err(error),
            Ok(service) => {
                let response = service.serve(request).await;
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

/// Returns the subscription service, after waiting for any subscription that is still being registered. Fails if the
/// connection is not a WebSocket, the parameters exceed their limits, or the deadline passes.
async fn ready_service<'a>(
    session: &Session,
    subscriptions: Option<&'a dyn Subscriptions>,
    params: Params<'_>,
    deadline: Instant,
) -> Result<&'a dyn Subscriptions, RpcError> {
    let Some((service, websocket)) = subscriptions.zip(session.websocket()) else {
        let message = "notifications not supported: subscribe over WebSocket";
        return Err(RpcError::new(METHOD_NOT_FOUND, message));
    };
    check_shape(params.unwrap_or_default(), session.limits())?;
    let accepted = tokio::time::timeout_at(deadline, websocket.accepting.lock()).await;
    accepted.map(|_| service).map_err(|_| session.timed_out())
}

/// Runs a handler on a blocking thread under a permit from `pool`. Fails if the deadline passes first.
async fn run(
    session: &Arc<Session>,
    pool: &PermitPool,
    handler: Handler,
    params: Params<'_>,
    writer: &Arc<ResponseWriter>,
    deadline: Instant,
) -> Answer {
    let params = params.map(str::to_owned);
    let work = blocking::write(session, pool, writer, move |session, writer, cancel| {
        handle(session, handler, params.as_deref(), writer, cancel)
    });
    let done = tokio::time::timeout_at(deadline, work).await;
    done.unwrap_or_else(|_| Err(session.timed_out()))
}

/// Calls a handler. Its result or error passes through `writer`.
fn handle(
    session: &Session,
    handler: Handler,
    params: Params<'_>,
    writer: &Arc<ResponseWriter>,
    cancel: Cancel,
) -> Answer {
    let call = Call::with_writer(session, params, cancel, Arc::clone(writer));
    call.and_then(|call| handler(&call))
        .map_err(|error| writer.admit_error(error))
}

/// Records the outcome and duration of a request in the metrics.
pub(crate) fn observe(session: &Session, name: &'static str, result: &Answer, took: Duration) {
    let outcome = match result {
        Ok(_) => RequestOutcome::Ok,
        Err(error) if error.is_timeout => RequestOutcome::Timeout,
        Err(_) => RequestOutcome::Error,
    };
    session.context.metrics.observe(name, outcome, took);
}

/// Wraps a handler's result or error in a JSON-RPC response. `limit` is the maximum size of the result in bytes.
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
