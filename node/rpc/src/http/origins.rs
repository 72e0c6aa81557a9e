//! The origins of web pages that may send requests.

use http::HeaderValue;

/// The web origins from which browsers may call this listener (CORS).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Origins {
    /// Every origin is allowed, which wallets require.
    #[default]
    Any,
    /// Only the listed origins, such as `https://wallet.example`, are allowed.
    Only(Vec<String>),
}

impl Origins {
    /// Returns whether requests with this `Origin` header are allowed.
    pub(crate) fn accept(&self, origin: &HeaderValue) -> bool {
        match self {
            Self::Any => true,
            Self::Only(list) => list.iter().any(|accepted| accepted.as_bytes() == origin.as_bytes()),
        }
    }
}
