//! Authenticates requests, and decides from their method and headers whether they may read or make changes (ADR 0082).
//!
//! Any page in the user's browser can send requests to this server. Cookies are not separated by port, so a page from
//! another port of this host even sends the session cookie, and that port's server receives it. The cookie therefore
//! grants only read access. A change also needs the access key, which the script stores where only this origin can read
//! it.

use axum::http::header::{COOKIE, HOST, ORIGIN};
use axum::http::{HeaderMap, Method, StatusCode};
use subtle::ConstantTimeEq;

/// The HTTP header in which a POST request must carry the access key.
const KEY_HEADER: &str = "althing-key";

/// The random secrets that the server generates at each start to authenticate the browser.
pub(super) struct Keys {
    /// The access key, which is part of the URL printed at start-up. It logs a browser in and authorises changes.
    pub key: String,
    cookie: String,
    /// The name of the session cookie. It includes the port, so that two consoles do not overwrite each other's cookie.
    cookie_name: String,
}

/// The level of access that a request is granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Admission {
    /// The request has the access key in its URL, so the response sets the session cookie.
    Enter,
    Read,
    Change,
    /// The request has no valid session cookie, and may fetch only static assets.
    Stranger,
}

/// The reason why the server rejects a request before routing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// The `Host` header names neither `127.0.0.1` nor `localhost`, as in a DNS rebinding attack.
    Host,
    Origin,
    Key,
    Method,
    Busy,
    TooLarge,
}

impl Refusal {
    pub(super) const fn status(self) -> StatusCode {
        match self {
            Self::Host => StatusCode::MISDIRECTED_REQUEST,
            Self::Origin => StatusCode::FORBIDDEN,
            Self::Key => StatusCode::UNAUTHORIZED,
            Self::Method => StatusCode::METHOD_NOT_ALLOWED,
            Self::Busy => StatusCode::SERVICE_UNAVAILABLE,
            Self::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        }
    }
}

impl Keys {
    pub(super) fn new(port: u16) -> anyhow::Result<Self> {
        Ok(Self {
            key: random_secret()?,
            cookie: random_secret()?,
            cookie_name: format!("althing-{port}"),
        })
    }

    /// Returns the value of the `Set-Cookie` header that installs the session cookie.
    pub(super) fn set_cookie(&self) -> String {
        format!(
            "{}={}; Path=/; HttpOnly; SameSite=Strict",
            self.cookie_name, self.cookie
        )
    }

    /// Checks a request's host, origin, cookie and access key, and returns the access that it is granted. `key` is the
    /// URL's query parameter of that name.
    pub(super) fn admit(&self, method: &Method, headers: &HeaderMap, key: Option<&str>) -> Result<Admission, Refusal> {
        // Accept any port in `Host`, so that tunnels such as `ssh -L` work.
        let host = header(headers, HOST.as_str()).unwrap_or_default();
        let (name, port) = host.split_once(':').unwrap_or((host, "80"));
        if !["127.0.0.1", "localhost"].contains(&name) || port.parse::<u16>().is_err() {
            return Err(Refusal::Host);
        }
        let origin = headers.get(ORIGIN);
        if origin.is_some_and(|origin| *origin != format!("http://{host}")) {
            return Err(Refusal::Origin);
        }
        // This precedes the `Sec-Fetch-Site` check, because a browser-based terminal opens the printed URL as a
        // cross-site link.
        if method == Method::GET && key.is_some_and(|key| same(key, &self.key)) {
            return Ok(Admission::Enter);
        }
        if !matches!(header(headers, "sec-fetch-site"), None | Some("same-origin" | "none")) {
            return Err(Refusal::Origin);
        }
        let has_cookie = cookies(headers, &self.cookie_name).any(|value| same(value, &self.cookie));
        let has_key = header(headers, KEY_HEADER).is_some_and(|key| same(key, &self.key));
        match *method {
            Method::GET if has_cookie => Ok(Admission::Read),
            Method::GET => Ok(Admission::Stranger),
            Method::POST if origin.is_none() => Err(Refusal::Origin),
            Method::POST if has_cookie && has_key => Ok(Admission::Change),
            Method::POST => Err(Refusal::Key),
            _ => Err(Refusal::Method),
        }
    }
}

/// Returns 128 random bits as hex digits.
pub(super) fn random_secret() -> anyhow::Result<String> {
    Ok(format!("{:016x}{:016x}", getrandom::u64()?, getrandom::u64()?))
}

fn same(given: &str, secret: &str) -> bool {
    given.as_bytes().ct_eq(secret.as_bytes()).into()
}

pub(super) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Returns the values of all cookies called `name`. Servers on other ports of this host can set arbitrary cookies, so
/// duplicates and invalid UTF-8 must be tolerated.
pub(super) fn cookies<'a>(headers: &'a HeaderMap, name: &str) -> impl Iterator<Item = &'a str> {
    let lines = headers.get_all(COOKIE).into_iter();
    let pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(move |pair| str::from_utf8(pair).ok()?.trim().strip_prefix(name)?.strip_prefix('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admit(
        keys: &Keys,
        method: &Method,
        lines: &[(&'static str, &str)],
        key: Option<&str>,
    ) -> Result<Admission, Refusal> {
        let mut headers = HeaderMap::new();
        for (name, value) in [("host", "127.0.0.1:80")].iter().chain(lines) {
            headers.insert(*name, value.as_bytes().try_into().unwrap());
        }
        keys.admit(method, &headers, key)
    }

    #[test]
    fn only_the_key_enters() {
        let keys = Keys::new(80).unwrap();
        let entered = [&keys.key, &keys.key, &keys.cookie]
            .map(|key| admit(&keys, &Method::GET, &[], Some(key)) == Ok(Admission::Enter));
        assert_eq!(entered, [true, true, false]);
    }

    #[test]
    fn the_cookie_reads_only_from_this_origin_and_changes_nothing() {
        let keys = Keys::new(80).unwrap();
        let jar = format!("althing-80=planted; other=节; althing-80={}", keys.cookie);
        let cookie = ("cookie", jar.as_str());
        let own = ("origin", "http://127.0.0.1:80");
        let get = |line| admit(&keys, &Method::GET, &[cookie, line], None);
        assert_eq!(get(("sec-fetch-site", "same-origin")), Ok(Admission::Read));
        assert_eq!(get(("host", "localhost:9")), Ok(Admission::Read));
        assert_eq!(get(("cookie", "althing-80=")), Ok(Admission::Stranger));
        assert_eq!(get(("sec-fetch-site", "same-site")), Err(Refusal::Origin));
        assert_eq!(get(("origin", "http://127.0.0.1:81")), Err(Refusal::Origin));
        for host in ["evil.example:80", "127.0.0.1.evil.example", "localhost:80@evil.example"] {
            assert_eq!(get(("host", host)), Err(Refusal::Host));
        }
        let post = |lines: &[_]| admit(&keys, &Method::POST, lines, None);
        let key = (KEY_HEADER, keys.key.as_str());
        assert_eq!(post(&[cookie, own, key]), Ok(Admission::Change));
        assert_eq!(post(&[cookie, own, (KEY_HEADER, &keys.cookie)]), Err(Refusal::Key));
        assert_eq!(post(&[cookie, own]), Err(Refusal::Key));
        assert_eq!(post(&[cookie, key]), Err(Refusal::Origin));
        assert_eq!(
            admit(&keys, &Method::PUT, &[cookie, own, key], None),
            Err(Refusal::Method)
        );
    }
}
