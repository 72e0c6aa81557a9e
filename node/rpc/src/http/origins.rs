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
    /// Interprets a configured list of origins. A list that is empty or contains `*` allows every origin.
    pub fn from_list(list: &[String]) -> Self {
        if list.is_empty() || list.iter().any(|origin| origin == "*") {
            Self::Any
        } else {
            Self::Only(list.to_vec())
        }
    }

    /// Returns whether requests with this `Origin` header are allowed.
    pub(crate) fn accept(&self, origin: &HeaderValue) -> bool {
        match self {
            Self::Any => true,
            Self::Only(list) => list.iter().any(|accepted| accepted.as_bytes() == origin.as_bytes()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The CORS layer panics if its list contains a wildcard.
    #[test]
    fn wildcard_among_other_origins_allows_all() {
        let list = ["https://wallet.example".to_owned(), "*".to_owned()];
        assert_eq!(Origins::from_list(&list), Origins::Any);
        assert_eq!(Origins::from_list(&list[..1]), Origins::Only(list[..1].to_vec()));
    }
}
