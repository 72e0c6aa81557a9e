//! Ties the provider's answer to the browser that began to sign in, and to the page that it asked for.
//!
//! The parameter `state` carries the attempt, with a MAC that also covers the browser's cookie. The PKCE verifier and the
//! nonce are derived from it with the same key, so the server stores nothing until the browser comes back.

use std::num::NonZeroUsize;
use std::sync::{Mutex, PoisonError};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::{SignedDuration, Timestamp};
use lru::LruCache;
use ring::hmac;
use subtle::ConstantTimeEq;

use super::failure::Failure;
use crate::address::Address;
use crate::server::guard::random_secret;

/// How long a person may take at the provider.
const VALIDITY: SignedDuration = SignedDuration::from_mins(30);
/// The maximum length of the page's address. Providers limit the length of `state`.
const TARGET_BYTES_MAX: usize = 1_024;
/// The number of finished attempts that are remembered. The provider itself refuses the code of an older one.
const REMEMBERED: NonZeroUsize = NonZeroUsize::new(4_096).unwrap();

/// One attempt to sign in.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Attempt {
    /// The value of the parameter `state`, which the provider returns unchanged.
    pub state: String,
    /// The PKCE code verifier (RFC 7636).
    pub verifier: String,
    /// The value that the ID token must have in its claim `nonce`.
    pub nonce: String,
    /// The page to open afterwards, as a path on this server.
    pub target: String,
}

/// Begins and finishes attempts to sign in. Its key is new at each start.
pub(super) struct Attempts {
    key: hmac::Key,
    /// The nonces of the attempts that have been finished.
    finished: Mutex<LruCache<String, ()>>,
}

impl Attempts {
    pub(super) fn new() -> anyhow::Result<Self> {
        Ok(Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, random_secret()?.as_bytes()),
            finished: Mutex::new(LruCache::new(REMEMBERED)),
        })
    }

    /// Begins an attempt of the browser whose cookie is `browser`, which has asked for `page`.
    pub(super) fn begin(&self, browser: &str, page: &Address, now: Timestamp) -> anyhow::Result<Attempt> {
        let target = Some(page.to_string()).filter(|it| it.len() <= TARGET_BYTES_MAX);
        let target = target.unwrap_or_else(|| "/".to_owned());
        let content = format!("{} {} {target}", random_secret()?, (now + VALIDITY).as_second());
        Ok(self.attempt(browser, &URL_SAFE_NO_PAD.encode(content), target))
    }

    /// Returns the attempt that `state` stands for, if this browser began it. This succeeds only once.
    pub(super) fn finish(&self, browser: &str, state: &str, now: Timestamp) -> Result<Attempt, Failure> {
        let (content, _) = state.split_once('.').unwrap_or_default();
        let mut attempt = self.attempt(browser, content, String::new());
        if !bool::from(attempt.state.as_bytes().ct_eq(state.as_bytes())) {
            return Err(Failure::UnknownAttempt);
        }
        let (expires, target) = parse(content).ok_or(Failure::UnknownAttempt)?;
        if now.as_second() >= expires {
            return Err(Failure::UnknownAttempt);
        }
        let mut finished = self.finished.lock().unwrap_or_else(PoisonError::into_inner);
        if finished.put(attempt.nonce.clone(), ()).is_some() {
            return Err(Failure::Replayed);
        }
        attempt.target = target;
        Ok(attempt)
    }

    fn attempt(&self, browser: &str, content: &str, target: String) -> Attempt {
        // A cookie cannot contain a semicolon, so the parts cannot be shifted into each other.
        let derive = |purpose: &str| {
            let message = format!("{purpose};{browser};{content}");
            URL_SAFE_NO_PAD.encode(hmac::sign(&self.key, message.as_bytes()))
        };
        Attempt {
            state: format!("{content}.{}", derive("state")),
            verifier: derive("verifier"),
            nonce: derive("nonce"),
            target,
        }
    }
}

/// Returns the time at which an attempt expires, in seconds since 1970, and its target.
fn parse(content: &str) -> Option<(i64, String)> {
    let content = String::from_utf8(URL_SAFE_NO_PAD.decode(content).ok()?).ok()?;
    let mut parts = content.split(' ').skip(1);
    Some((parts.next()?.parse().ok()?, parts.next()?.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::constant(1_798_761_600, 0);

    #[test]
    fn attempt_is_finished_once_in_time_and_by_its_own_browser() {
        let attempts = Attempts::new().unwrap();
        let begun = attempts
            .begin("alice", &Address::parse("/groups/1/events?event=a+b"), NOW)
            .unwrap();
        let finish = |browser, state: &str, now| attempts.finish(browser, state, now).map_err(|it| it.label());
        let (_, mac) = begun.state.split_once('.').unwrap();
        let elsewhere = format!("{}.{mac}", URL_SAFE_NO_PAD.encode("0 9999999999 https://evil.example"));
        for (browser, state, now) in [
            ("mallory", &*begun.state, NOW),
            ("alice", &elsewhere, NOW),
            ("alice", "", NOW),
            ("alice", &begun.state, NOW + VALIDITY),
        ] {
            assert_eq!(finish(browser, state, now), Err("unknown_attempt"));
        }
        assert_eq!(finish("alice", &begun.state, NOW).as_ref(), Ok(&begun));
        assert_eq!(begun.target, "/groups/1/events?event=a%20b");
        assert_eq!(finish("alice", &begun.state, NOW), Err("replayed"));
    }

    #[test]
    fn target_is_always_a_short_path_on_this_host() {
        let attempts = Attempts::new().unwrap();
        let target = |page: &str| attempts.begin("alice", &Address::parse(page), NOW).unwrap().target;
        assert_eq!(target("//evil.example/"), "/evil.example");
        assert_eq!(target("/\\evil.example"), "/%5Cevil.example");
        assert_eq!(target(&"/a".repeat(600)), "/");
    }
}
