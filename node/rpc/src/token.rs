//! The secret by which a program proves that it may read the node's data folder (bearer token, RFC 6750).

use alloy_primitives::hex;
use http::{HeaderMap, header};
use subtle::ConstantTimeEq;

/// 256 random bits as hex. A request to a plain listener on loopback shows it as `Authorization: Bearer TOKEN` to administer the node.
#[derive(Clone)]
pub struct AdminToken(String);

impl AdminToken {
    /// Generates a token.
    pub fn generate() -> Self {
        Self(hex::encode(rand::random::<[u8; 32]>()))
    }

    /// Returns the secret.
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Whether these headers show the token; compared in constant time.
    pub(crate) fn is_presented_in(&self, headers: &HeaderMap) -> bool {
        let shown = headers.get(header::AUTHORIZATION);
        let shown = shown.and_then(|value| value.to_str().ok()?.split_once(' '));
        shown.is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer") && bool::from(token.as_bytes().ct_eq(self.0.as_bytes()))
        })
    }
}

impl std::fmt::Debug for AdminToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AdminToken(..)")
    }
}
