//! Bodies of requests, and the memory that long ones share.

use althing_types::rpc_code::{OVERSIZED, UNAVAILABLE};
use bytes::BytesMut;
use http::StatusCode;
use http_body_util::{BodyExt, Full};
use hyper::body::Body as _;
use jsonrpsee::server::{HttpBody, HttpRequest, HttpResponse};

use crate::error::RpcError;
use crate::http::error::{refusal, unreadable};
use crate::limits::permits::{ClientId, Permit};
use crate::session::ListenerContext;

/// Bodies up to this length need no permit.
pub(crate) const SHORT_BODY_BYTES: usize = 64 << 10;
/// Bytes of a longer body for each permit.
const PERMIT_BYTES: usize = 256 << 10;
pub(crate) const BODY_PERMITS: usize = 256;

/// Commas in one request at most. The transport splits a batch before it checks its length, at 16 bytes for each entry.
pub(crate) const COMMAS_MAX: usize = 1 << 20;

/// The permits that a body or a WebSocket message of this length needs.
pub(crate) const fn permits_for(bytes: usize) -> usize {
    bytes.saturating_sub(SHORT_BODY_BYTES).div_ceil(PERMIT_BYTES)
}

/// Holds a request to [`COMMAS_MAX`].
pub(crate) fn check_commas(bytes: &[u8]) -> Result<(), RpcError> {
    if bytes.len() > COMMAS_MAX && bytes.iter().filter(|byte| **byte == b',').nth(COMMAS_MAX).is_some() {
        let message = format!("the body has more than {COMMAS_MAX} values; send smaller requests");
        return Err(RpcError::new(OVERSIZED, message));
    }
    Ok(())
}

/// Reads the body of a request. Permits are acquired as bytes arrive, and held until it is answered; a short body needs none, so
/// that it never waits for the long bodies of other clients.
pub(crate) async fn read(
    context: &ListenerContext,
    client_id: &ClientId,
    request: HttpRequest<HttpBody>,
) -> Result<(HttpRequest<HttpBody>, Vec<Permit>), Box<HttpResponse>> {
    let limit = context.limits.body_bytes;
    let (head, mut body) = request.into_parts();
    let known = body.size_hint().lower();
    if known > u64::from(limit) {
        let error = format!("the body has {known} bytes, at most {limit} are accepted");
        let error = RpcError::new(OVERSIZED, error);
        return Err(Box::new(refusal(StatusCode::PAYLOAD_TOO_LARGE, &error)));
    }
    let mut bytes = BytesMut::new();
    let mut memory = Vec::new();
    while let Some(frame) = body.frame().await {
        let data = frame.ok().and_then(|frame| frame.into_data().ok()).unwrap_or_default();
        if data.is_empty() || bytes.len() + data.len() > limit as usize {
            return Err(Box::new(unreadable(limit)));
        }
        bytes.extend_from_slice(&data);
        while memory.len() < permits_for(bytes.len()) {
            // A body that holds permits does not wait for more: several of them would wait for each other.
            let permit = if memory.is_empty() {
                context.bodies.acquire(client_id).await
            } else {
                context.bodies.try_acquire(client_id)
            };
            memory.push(permit.ok_or_else(|| {
                let error = RpcError::new(UNAVAILABLE, "too many long requests are arriving; send this one again");
                Box::new(refusal(StatusCode::SERVICE_UNAVAILABLE, &error))
            })?);
        }
    }
    check_commas(&bytes).map_err(|error| Box::new(refusal(StatusCode::PAYLOAD_TOO_LARGE, &error)))?;
    let body = HttpBody::new(Full::new(bytes.freeze()));
    Ok((HttpRequest::from_parts(head, body), memory))
}
