//! HTTP responses for requests that never reach the JSON-RPC transport.

use http::{HeaderValue, StatusCode, header};
use jsonrpsee::server::{HttpBody, HttpResponse};

use crate::error::{OVERSIZED, RpcError};

/// The body is a JSON-RPC error with a null id.
pub(crate) fn refusal(status: StatusCode, error: &RpcError) -> HttpResponse {
    let mut response = HttpResponse::new(HttpBody::from(error_json(error)));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// The body of a refusal.
pub(crate) fn error_json(error: &RpcError) -> String {
    serde_json::json!({"jsonrpc": "2.0", "id": null, "error": {"code": error.code, "message": error.message}})
        .to_string()
}

/// Replaces the transport's internal error for a body without a declared length that is too long or truncated.
pub(crate) fn unreadable(limit: u32) -> HttpResponse {
    let error = format!("the body is longer than {limit} bytes, or its chunks are malformed");
    refusal(StatusCode::PAYLOAD_TOO_LARGE, &RpcError::new(OVERSIZED, error))
}
