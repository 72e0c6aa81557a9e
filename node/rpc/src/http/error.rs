//! HTTP error responses for requests that are rejected before jsonrpsee sees them.

use std::io;
use std::time::Duration;

use althing_types::rpc_code::OVERSIZED;
use http::{HeaderValue, StatusCode, header};
use jsonrpsee::server::{HttpBody, HttpResponse};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::error::RpcError;

/// Creates an HTTP response with this status, whose body is a JSON-RPC error with a null id.
pub(crate) fn refusal(status: StatusCode, error: &RpcError) -> HttpResponse {
    let mut response = HttpResponse::new(HttpBody::from(error_json(error)));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// Serialises an error as a JSON-RPC response with a null id.
pub(crate) fn error_json(error: &RpcError) -> String {
    serde_json::json!({"jsonrpc": "2.0", "id": null, "error": {"code": error.code, "message": error.message}})
        .to_string()
}

/// Creates the 413 response for a streamed body that exceeds `limit` or is truncated. jsonrpsee would report an
/// internal error instead.
pub(crate) fn unreadable(limit: u32) -> HttpResponse {
    let error = format!("the body is longer than {limit} bytes, or its chunks are malformed");
    refusal(StatusCode::PAYLOAD_TOO_LARGE, &RpcError::new(OVERSIZED, error))
}

/// Responds to the first request of a plain connection without parsing it, and closes the connection.
pub(crate) async fn refuse_connection(mut stream: TcpStream, status: StatusCode, error: &RpcError) {
    let body = error_json(error);
    let answer = format!(
        "HTTP/1.1 {status}\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}",
        body.len()
    );
    let mut unread = [0; 4096];
    let exchange = async {
        // Clients read a response only after their request, and lose it when what they sent was not read.
        let received = stream.read(&mut unread).await?;
        if received == 0 {
            return Ok(());
        }
        stream.write_all(answer.as_bytes()).await?;
        stream.shutdown().await?;
        while stream.read(&mut unread).await? > 0 {}
        io::Result::Ok(())
    };
    // Best effort: a client that takes longer than a second gets no response.
    let _ = tokio::time::timeout(Duration::from_secs(1), exchange).await;
}
