//! Reads HTTP request bodies. Large bodies draw permits from a memory budget that all connections share.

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

/// The size up to which a request body does not count towards the shared memory budget.
pub(crate) const SHORT_BODY_BYTES: usize = 64 << 10;
/// The unit, in bytes, in which a large request body reserves memory from the server's shared budget.
const PERMIT_BYTES: usize = 256 << 10;
pub(crate) const BODY_PERMITS: usize = 256;

/// The maximum number of commas in a request, as a cheap bound on its JSON values. jsonrpsee splits a batch, at 16
/// bytes per entry, before it checks the batch's length.
pub(crate) const COMMAS_MAX: usize = 1 << 20;

/// Returns how many units of the server's shared memory budget a request body or message of this size must reserve.
pub(crate) const fn permits_for(bytes: usize) -> usize {
    bytes.saturating_sub(SHORT_BODY_BYTES).div_ceil(PERMIT_BYTES)
}

/// Rejects a request with more than [`COMMAS_MAX`] commas, which bounds its number of JSON values.
pub(crate) fn check_commas(bytes: &[u8]) -> Result<(), RpcError> {
    if bytes.len() > COMMAS_MAX && bytes.iter().filter(|byte| **byte == b',').nth(COMMAS_MAX).is_some() {
        let message = format!("the body has more than {COMMAS_MAX} values; send smaller requests");
        return Err(RpcError::new(OVERSIZED, message));
    }
    Ok(())
}

/// Buffers the body of a request, reserving memory from the server's shared budget as bytes arrive. Returns the request
/// with the reservation to keep until it is answered, or an HTTP error response. A short body reserves nothing, so it
/// never waits for other clients.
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
                let error = RpcError::new(
                    UNAVAILABLE,
                    "the node is receiving too many large requests at once; send this one again",
                );
                Box::new(refusal(StatusCode::SERVICE_UNAVAILABLE, &error))
            })?);
        }
    }
    check_commas(&bytes).map_err(|error| Box::new(refusal(StatusCode::PAYLOAD_TOO_LARGE, &error)))?;
    let body = HttpBody::new(Full::new(bytes.freeze()));
    Ok((HttpRequest::from_parts(head, body), memory))
}
