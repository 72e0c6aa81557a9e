//! The origins of web pages that may send requests.

use http::{HeaderValue, Uri};

/// The web origins from which browsers may call this listener (CORS).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Origins {
    /// Every origin is allowed.
    #[default]
    Any,
    /// Pages served by the browser's own machine are allowed, and browser extensions such as wallets.
    Local,
    /// Only the listed origins, such as `https://wallet.example`, are allowed.
    Only(Vec<String>),
}

impl Origins {
    /// Interprets a configured list of origins, in which `*` allows every origin.
    ///
    /// An empty list selects the default. A listener without TLS trusts whoever reaches it, which includes every web
    /// page that is open on such a machine, so its default is [`Self::Local`]. With TLS, the default is [`Self::Any`].
    pub fn from_list(list: &[String], has_tls: bool) -> Self {
        if list.is_empty() && !has_tls {
            Self::Local
        } else if list.is_empty() || list.iter().any(|origin| origin == "*") {
            Self::Any
        } else {
            Self::Only(list.to_vec())
        }
    }

    /// Returns whether requests with this `Origin` header are allowed.
    pub(crate) fn accept(&self, origin: &HeaderValue) -> bool {
        match self {
            Self::Any => true,
            Self::Local => Uri::try_from(origin.as_bytes()).is_ok_and(|origin| is_local(&origin)),
            Self::Only(list) => list.iter().any(|accepted| accepted.as_bytes() == origin.as_bytes()),
        }
    }
}

fn is_local(origin: &Uri) -> bool {
    match origin.scheme_str() {
        Some("http" | "https") => matches!(origin.host(), Some("localhost" | "127.0.0.1" | "[::1]")),
        Some("chrome-extension" | "moz-extension" | "safari-web-extension") => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The CORS layer panics if its list contains a wildcard.
    #[test]
    fn wildcard_among_other_origins_allows_all() {
        let list = ["https://wallet.example".to_owned(), "*".to_owned()];
        assert_eq!(Origins::from_list(&list, false), Origins::Any);
        assert_eq!(Origins::from_list(&list[..1], false), Origins::Only(list[..1].to_vec()));
    }

    #[test]
    fn listener_without_tls_admits_only_local_pages_and_extensions_by_default() {
        let accepts = |origin, has_tls| Origins::from_list(&[], has_tls).accept(&HeaderValue::from_static(origin));
        for origin in [
            "http://localhost:3000",
            "http://127.0.0.1",
            "http://[::1]:80",
            "chrome-extension://abc",
        ] {
            assert!(accepts(origin, false), "{origin}");
        }
        for origin in [
            "https://evil.example",
            "http://localhost.evil.example",
            "null",
            "localhost",
            "file://",
        ] {
            assert!(!accepts(origin, false), "{origin}");
            assert!(accepts(origin, true), "{origin}");
        }
    }
}
