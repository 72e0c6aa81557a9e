//! The bearer token (RFC 6750) for local administrators. The node writes it to its data folder, so presenting it proves
//! access to that folder.

use std::sync::Arc;

use alloy_primitives::hex;
use http::{HeaderMap, header};
use parking_lot::RwLock;
use subtle::ConstantTimeEq;

/// A secret of 256 random bits, in hex. On a loopback listener without TLS, a request with `Authorization: Bearer
/// TOKEN` may administer the node. Clones share the secret.
#[derive(Clone)]
pub struct AdminToken(Arc<RwLock<String>>);

impl AdminToken {
    /// Generates a new random token.
    pub fn generate() -> Self {
        let token = Self(Arc::default());
        token.replace();
        token
    }

    /// Replaces the secret with a new random one, so that copies of the old one no longer work.
    pub fn replace(&self) {
        *self.0.write() = hex::encode(rand::random::<[u8; 32]>());
    }

    /// Returns the secret token as a hex string.
    pub fn expose(&self) -> String {
        self.0.read().clone()
    }

    /// Returns whether the `Authorization` header carries this token. The comparison takes constant time.
    pub(crate) fn is_presented_in(&self, headers: &HeaderMap) -> bool {
        let shown = headers.get(header::AUTHORIZATION);
        let shown = shown.and_then(|value| value.to_str().ok()?.split_once(' '));
        shown.is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer") && bool::from(token.as_bytes().ct_eq(self.0.read().as_bytes()))
        })
    }
}

impl std::fmt::Debug for AdminToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AdminToken(..)")
    }
}
