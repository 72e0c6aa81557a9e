//! The origins of web pages that may send requests.

use http::HeaderValue;

/// Which web pages a browser lets ask this listener (CORS).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Origins {
    /// All of them, as wallets need it.
    #[default]
    Any,
    /// These, such as `https://wallet.example`.
    Only(Vec<String>),
}

impl Origins {
    /// Whether pages of this origin are allowed.
    pub(crate) fn accept(&self, origin: &HeaderValue) -> bool {
        match self {
            Self::Any => true,
            Self::Only(list) => list.iter().any(|accepted| accepted.as_bytes() == origin.as_bytes()),
        }
    }
}
