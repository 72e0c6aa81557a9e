//! The bearer token (RFC 6750) for local administrators. The node writes it to its data folder, so presenting it proves
//! access to that folder.

use std::sync::{Arc, Weak};

use alloy_primitives::hex;
use http::{HeaderMap, header};
use parking_lot::RwLock;
use subtle::ConstantTimeEq;

/// A secret of 256 random bits, in hex. On a loopback listener without TLS, a request with `Authorization: Bearer
/// TOKEN` may administer the node. Clones share the secret.
#[derive(Clone)]
pub struct AdminToken(Arc<RwLock<Arc<str>>>);

/// The proof that a client has presented the admin token. It lapses when the token is replaced, so that a WebSocket
/// connection does not keep the rights of an old token.
#[derive(Clone, Debug)]
pub(crate) struct Presented(Weak<str>);

impl Presented {
    pub(crate) fn is_current(&self) -> bool {
        self.0.strong_count() > 0
    }
}

impl AdminToken {
    /// Generates a new random token.
    pub fn generate() -> Self {
        let token = Self(Arc::default());
        token.replace();
        token
    }

    /// Replaces the secret with a new random one, so that copies of the old one no longer work.
    pub fn replace(&self) {
        *self.0.write() = hex::encode(rand::random::<[u8; 32]>()).into();
    }

    /// Returns the secret token as a hex string.
    pub fn expose(&self) -> String {
        self.0.read().to_string()
    }

    /// Returns a proof if the `Authorization` header carries this token. The comparison takes constant time.
    pub(crate) fn presented_in(&self, headers: &HeaderMap) -> Option<Presented> {
        let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
        let secret = self.0.read();
        let is_right = scheme.eq_ignore_ascii_case("bearer") && bool::from(token.as_bytes().ct_eq(secret.as_bytes()));
        is_right.then(|| Presented(Arc::downgrade(&secret)))
    }
}

impl std::fmt::Debug for AdminToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AdminToken(..)")
    }
}
