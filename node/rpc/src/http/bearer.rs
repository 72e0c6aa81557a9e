//! Authenticates an HTTP request by the token in its `Authorization` header, and closes a WebSocket when that token is
//! no longer valid. The crate `althing-tokens` decides about the token itself.

use std::sync::Arc;

use alloy_primitives::{B256, keccak256};
use althing_tokens::{Bearer, Reason, Refusal, looks_like_token};
use althing_types::rpc_code::{UNAUTHORIZED, UNAVAILABLE};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use jiff::Timestamp;
use jsonrpsee::server::HttpResponse;
use tokio_util::task::AbortOnDropHandle;

use crate::audit;
use crate::error::RpcError;
use crate::http::connection::Connection;
use crate::http::error::refusal;

/// The cost of checking a token's signature, expressed in bytes of requests to decode. It is one whole turn, so a flood
/// of false tokens lets all other clients go first after each.
const VERIFICATION_BYTES: usize = 32 << 10;

/// A valid token and its holder.
pub(crate) struct ValidToken {
    token: String,
    pub(crate) bearer: Arc<Bearer>,
}

impl Connection {
    /// Returns the request's token, or `None` if it has none. A credential of another kind is not an error, because a
    /// proxy may pass on its own. Returns the response to send if the token is refused.
    pub(crate) async fn token_of(&self, headers: &HeaderMap) -> Result<Option<ValidToken>, Box<HttpResponse>> {
        if let Some(hash) = self.context.password_hash {
            return require_password(headers, hash).map(|()| None);
        }
        let Some(token) = presented(headers, looks_like_token) else {
            return Ok(None);
        };
        let tokens = &self.context.tokens;
        if let Some(bearer) = tokens.cached(&token, Timestamp::now()) {
            return Ok(Some(ValidToken { token, bearer }));
        }
        let queue = self.context.decode_queues.queue(&self.client_id());
        if let Some(turn) = queue.charge(VERIFICATION_BYTES, 1) {
            // It fails only when the runtime ends.
            let _ = turn.await;
        }
        match tokens.authenticate(&token, Timestamp::now()).await {
            Ok(bearer) => {
                audit::used_token(&bearer, self.peer);
                Ok(Some(ValidToken { token, bearer }))
            }
            Err(refused) => {
                self.context.metrics.token_refused(refused.reason.label());
                audit::refused_token(refused.subject.as_deref(), Some(self.peer), refused.reason.label());
                Err(Box::new(response(&refused)))
            }
        }
    }

    /// Starts a task that closes this WebSocket when `valid` expires, is revoked or gets other rights.
    pub(crate) fn close_when_withdrawn(&self, valid: ValidToken) -> AbortOnDropHandle<()> {
        let tokens = Arc::clone(&self.context.tokens);
        let flow = Arc::clone(&self.flow);
        let peer = self.peer;
        AbortOnDropHandle::new(tokio::spawn(async move {
            let refused = tokens.withdrawn(&valid.token, &valid.bearer, Timestamp::now).await;
            audit::refused_token(refused.subject.as_deref(), Some(peer), refused.reason.label());
            // The reason in a close frame must be ASCII.
            flow.close(&refused.to_string().replace(|it: char| !it.is_ascii(), "?"));
        }))
    }
}

/// Refuses a request that does not present the password with this `hash`.
fn require_password(headers: &HeaderMap, hash: B256) -> Result<(), Box<HttpResponse>> {
    if presented(headers, |password| keccak256(password) == hash).is_some() {
        return Ok(());
    }
    let message = "this node serves a restored backup, and needs the password that `namespace rehearse` has printed; put it \
                   into the URL, or send it as a bearer token";
    let mut response = refusal(StatusCode::UNAUTHORIZED, &RpcError::new(UNAUTHORIZED, message));
    let challenge = HeaderValue::from_static(r#"Basic realm="rehearsal""#);
    response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
    Err(Box::new(response))
}

/// Extracts a credential that `is_wanted` accepts from the `Authorization` header. With the scheme `Basic` it is the password
/// or the user name, so that it can be part of a URL.
fn presented(headers: &HeaderMap, is_wanted: impl Fn(&str) -> bool) -> Option<String> {
    let (scheme, credential) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    let credential = credential.trim();
    if scheme.eq_ignore_ascii_case("bearer") {
        return is_wanted(credential).then(|| credential.to_owned());
    }
    let encoded = scheme.eq_ignore_ascii_case("basic").then_some(credential)?;
    let pair = String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?;
    pair.rsplit(':').find(|part| is_wanted(part)).map(str::to_owned)
}

/// Creates the response to a request with a refused token (RFC 6750, section 3.1).
fn response(refused: &Refusal) -> HttpResponse {
    let error = |code| RpcError::new(code, refused.to_string());
    match refused.reason {
        Reason::KeysUnavailable => refusal(StatusCode::SERVICE_UNAVAILABLE, &error(UNAVAILABLE)),
        Reason::NoGrant { .. } => refusal(StatusCode::FORBIDDEN, &error(UNAUTHORIZED)),
        _ => {
            let mut response = refusal(StatusCode::UNAUTHORIZED, &error(UNAUTHORIZED));
            let challenge = HeaderValue::from_static(r#"Bearer error="invalid_token""#);
            response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
            response
        }
    }
}
