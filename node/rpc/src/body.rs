//! Bodies of requests, and the memory that long ones share.

use bytes::BytesMut;
use http::StatusCode;
use http_body_util::{BodyExt, Full};
use hyper::body::Body as _;
use jsonrpsee::server::{HttpBody, HttpRequest, HttpResponse};

use crate::error::{OVERSIZED, RpcError, UNAVAILABLE};
use crate::http_error::{refusal, unreadable};
use crate::session::Shared;
use crate::shares::{Asker, Place};

/// Bodies up to this length need no room of their own.
const SHORT_BODY_BYTES: usize = 64 << 10;
/// A piece of the room for longer ones, bytes, and how many there are.
const ROOM_BYTES: usize = 256 << 10;
pub(crate) const ROOMS: usize = 256;

/// Commas in one request at most. The transport splits a batch before it checks its length, at 16 bytes for each entry.
pub(crate) const COMMAS_MAX: usize = 1 << 20;

/// The pieces of room that a body or a WebSocket message of this length needs.
pub(crate) const fn places_for(bytes: usize) -> usize {
    bytes.saturating_sub(SHORT_BODY_BYTES).div_ceil(ROOM_BYTES)
}

/// Reads the body of a request. Room is taken for what has arrived, and kept for as long as it is worked on; a short body needs none, so
/// that nobody waits for the long ones of others.
pub(crate) async fn read(
    shared: &Shared,
    asker: &Asker,
    request: HttpRequest<HttpBody>,
) -> Result<(HttpRequest<HttpBody>, Vec<Place>), Box<HttpResponse>> {
    let limit = shared.limits.body_bytes;
    let (head, mut body) = request.into_parts();
    let known = body.size_hint().lower();
    if known > u64::from(limit) {
        let error = format!("the body has {known} bytes, at most {limit} are accepted");
        let error = RpcError::new(OVERSIZED, error);
        return Err(Box::new(refusal(StatusCode::PAYLOAD_TOO_LARGE, &error)));
    }
    let (mut bytes, mut room) = (BytesMut::new(), Vec::new());
    while let Some(frame) = body.frame().await {
        let data = frame.ok().and_then(|frame| frame.into_data().ok()).unwrap_or_default();
        if data.is_empty() || bytes.len() + data.len() > limit as usize {
            return Err(Box::new(unreadable(limit)));
        }
        bytes.extend_from_slice(&data);
        while room.len() < places_for(bytes.len()) {
            // A body that holds room does not wait for more: several of them would wait for each other.
            let piece = match room.is_empty() {
                true => shared.bodies.enter(asker).await,
                false => shared.bodies.try_enter(asker),
            };
            room.push(piece.ok_or_else(|| {
                let error = RpcError::new(UNAVAILABLE, "too many long requests are arriving; send this one again");
                Box::new(refusal(StatusCode::SERVICE_UNAVAILABLE, &error))
            })?);
        }
    }
    if bytes.len() > COMMAS_MAX && bytes.iter().filter(|byte| **byte == b',').nth(COMMAS_MAX).is_some() {
        let error = RpcError::new(
            OVERSIZED,
            format!("the body has more than {COMMAS_MAX} values; send smaller requests"),
        );
        return Err(Box::new(refusal(StatusCode::PAYLOAD_TOO_LARGE, &error)));
    }
    let body = HttpBody::new(Full::new(bytes.freeze()));
    Ok((HttpRequest::from_parts(head, body), room))
}
