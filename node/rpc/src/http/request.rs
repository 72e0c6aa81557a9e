//! Validates the path, origin and method of an HTTP request, and attaches its session.

use std::sync::Arc;

use althing_types::rpc_code::{INVALID_REQUEST, NOT_FOUND};
use althing_types::text::shortened;
use http::{HeaderValue, Method, StatusCode, header};
use jsonrpsee::server::{HttpBody, HttpRequest, HttpResponse};

use crate::backend::GroupUnavailable;
use crate::client::Access;
use crate::error::RpcError;
use crate::eth::{MissedHeads, may_cache};
use crate::http::bearer::ValidToken;
use crate::http::connection::Connection;
use crate::http::error::refusal;
use crate::http::path::Path;
use crate::http::transport::{Transport, WebSocket};
use crate::limits::permits::ClientId;
use crate::session::Session;

/// Validates the path, origin and method of an HTTP request, and attaches a `Session` to it. Returns the request with
/// the identity to which its limits apply, or the response to send if it cannot be served.
pub(crate) fn prepare(
    connection: &Connection,
    mut request: HttpRequest<HttpBody>,
    token: Option<ValidToken>,
) -> Result<(HttpRequest<HttpBody>, ClientId), Box<HttpResponse>> {
    let not_found = |error: &RpcError| Box::new(refusal(StatusCode::NOT_FOUND, error));
    let path = match Path::parse(request.uri().path()) {
        Some(Path::Default) => None,
        Some(Path::Group(id)) => Some(id),
        Some(Path::Named(name)) => Some(connection.context.node.group_named(name).ok_or_else(|| {
            // The other groups are not listed, because the client has not shown that it may read them.
            let message =
                format!("this node is not a member of a group named {name}; ask one of the group's own nodes");
            not_found(&RpcError::new(NOT_FOUND, message))
        })?),
        None => {
            let found = shortened(request.uri().path(), 80);
            return Err(not_found(&RpcError::new(
                NOT_FOUND,
                format!(
                    "path {found:?} is not served; / is the default group, and /group/<id> or /group/<name> selects a group"
                ),
            )));
        }
    };
    if let Some(Err(error)) = path.map(|id| connection.context.node.group(id)) {
        return Err(match error {
            GroupUnavailable::NotReady(_) => Box::new(refusal(StatusCode::SERVICE_UNAVAILABLE, &error.into())),
            _ => not_found(&error.into()),
        });
    }
    let websocket = request.headers().contains_key(header::UPGRADE);
    // CORS protects against neither WebSockets nor DNS rebinding, so the origin is checked here.
    if let Some(origin) = request
        .headers()
        .get(header::ORIGIN)
        .filter(|origin| !connection.origins.accept(origin))
    {
        let shown = String::from_utf8_lossy(origin.as_bytes())
            .chars()
            .take(80)
            .collect::<String>();
        let error = RpcError::new(
            INVALID_REQUEST,
            format!(
                "web pages from the origin {shown:?} are not allowed by this listener; the node's setting rpc.cors_origin.N admits them"
            ),
        );
        return Err(Box::new(refusal(StatusCode::FORBIDDEN, &error)));
    }
    if matches!(*request.method(), Method::GET | Method::HEAD) && !websocket {
        // Load balancers and scripts that wait for a node probe it with a GET, which geth answers with 200 too.
        let error = RpcError::new(INVALID_REQUEST, "JSON-RPC requires POST or WebSocket");
        return Err(Box::new(refusal(StatusCode::OK, &error)));
    }
    // FISCO's documentation uses plain `curl --data`, which sends another content type. Browsers must still send JSON's
    // type, or a page could avoid the CORS preflight.
    if request.method() == Method::POST && !request.headers().contains_key(header::ORIGIN) {
        request
            .headers_mut()
            .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    }
    let (client_id, access) = match &token {
        Some(ValidToken { bearer, .. }) => (
            ClientId::Subject(Arc::clone(&bearer.issuer), Arc::clone(&bearer.subject)),
            Access::Bearer(Arc::clone(bearer)),
        ),
        None => (
            connection.client_id(),
            connection.access.of(request.headers(), &connection.context.token),
        ),
    };
    let account = connection
        .flow
        .unread
        .bind_client(&client_id, &connection.context.unread);
    let transport = Transport {
        path,
        may_cache: may_cache(request.headers()),
        websocket: websocket.then(|| WebSocket {
            missed_heads: MissedHeads::new(connection.context.limits.follow_up),
            accepting: tokio::sync::Mutex::default(),
            _token_watch: token.map(|token| connection.close_when_withdrawn(token)),
        }),
    };
    let session = Session {
        context: Arc::clone(&connection.context),
        connection: connection.number,
        client_id: client_id.clone(),
        peer: Some(connection.peer),
        access,
        flow: Arc::clone(&connection.flow),
        account,
        transport: Some(transport),
    };
    request.extensions_mut().insert(Arc::new(session));
    Ok((request, client_id))
}
