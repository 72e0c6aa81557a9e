//! Authenticates tokens under a policy that can be replaced at any time, and remembers the valid ones.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use althing_types::tokens::{Issuer, TokenPolicy};
use jiff::Timestamp;
use lru::LruCache;
use parking_lot::{Mutex, RwLock};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tracing::warn;

use crate::discovery::DiscoveredKeys;
use crate::keys::KeySet;
use crate::refusal::{Reason, Refusal};
use crate::verify::{Bearer, Source, Unverified};

/// The number of valid tokens that are remembered. Typical ones take 2 MiB together, and the longest 16 MiB.
const CACHED_TOKENS: NonZeroUsize = NonZeroUsize::new(1_024).unwrap();
/// The longest wait before the wall clock is compared with a token's expiry again, because that clock can be set.
const CLOCK_CHECK: Duration = Duration::from_secs(60);

/// Checks the bearer tokens that clients present to one node. It refuses all of them until it has a policy.
pub struct Authenticator {
    trust: RwLock<Option<Arc<Trust>>>,
    /// A number that grows after each change of the policy or of an issuer's keys.
    revision: watch::Sender<u64>,
    cache: Mutex<LruCache<Box<str>, Verified>>,
}

/// The holder of a valid token, and the revision under which the token was verified.
#[derive(Clone)]
struct Verified {
    revision: u64,
    bearer: Arc<Bearer>,
}

/// A policy, and the keys of its issuers.
struct Trust {
    policy: TokenPolicy,
    agency_key: Keys,
    /// The keys of each entry of `policy.issuers`, in the same order.
    issuer_keys: Vec<Keys>,
}

#[derive(Clone)]
enum Keys {
    /// The policy itself contains the keys. `None` means that they are missing or unusable.
    Fixed(Option<Arc<KeySet>>),
    Discovered(Arc<DiscoveredKeys>),
}

impl Trust {
    fn keys(&self, source: Source) -> &Keys {
        match source {
            Source::Agency => &self.agency_key,
            Source::Listed(index) => self.issuer_keys.get(index).unwrap_or(&Keys::Fixed(None)),
        }
    }

    fn verify(&self, token: &Unverified<'_>, now: Timestamp) -> Result<Bearer, Refusal> {
        let keys = match self.keys(token.source) {
            Keys::Fixed(keys) => keys.clone(),
            Keys::Discovered(keys) => keys.current(),
        };
        token.verify(&*keys.ok_or(Reason::KeysUnavailable)?, now)
    }

    /// Returns the keys of an issuer in this policy that come from the same place as those of `issuer`.
    fn keys_like(&self, issuer: &Issuer) -> Option<Keys> {
        let mut known = self.policy.issuers.iter().zip(&self.issuer_keys);
        let (_, keys) = known.find(|(known, _)| {
            known.url == issuer.url && known.keys == issuer.keys && known.ca_certificates == issuer.ca_certificates
        })?;
        Some(keys.clone())
    }
}

impl Default for Authenticator {
    fn default() -> Self {
        Self {
            trust: RwLock::default(),
            revision: watch::Sender::new(0),
            cache: Mutex::new(LruCache::new(CACHED_TOKENS)),
        }
    }
}

impl std::fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Authenticator(..)")
    }
}

impl Authenticator {
    /// Replaces the policy; `None` refuses all tokens. The keys of new issuers are fetched on `runtime`, and those of
    /// unchanged ones are kept.
    pub fn set_policy(&self, policy: Option<TokenPolicy>, runtime: &Handle) {
        let old = self.trust.read().clone();
        if old.as_ref().map(|old| &old.policy) == policy.as_ref() {
            return;
        }
        let keys_of = |issuer: &Issuer| {
            let kept = old.as_ref().and_then(|old| old.keys_like(issuer));
            kept.unwrap_or_else(|| self.load_keys(issuer, runtime))
        };
        let trust = policy.map(|policy| Trust {
            agency_key: Keys::Fixed(policy.key.as_ref().map(|key| Arc::new(KeySet::of_p256(key)))),
            issuer_keys: policy.issuers.iter().map(keys_of).collect(),
            policy,
        });
        *self.trust.write() = trust.map(Arc::new);
        self.revision.send_modify(|revision| *revision += 1);
    }

    fn load_keys(&self, issuer: &Issuer, runtime: &Handle) -> Keys {
        let Some(text) = &issuer.keys else {
            let revision = self.revision.clone();
            let changed = move || revision.send_modify(|revision| *revision += 1);
            return Keys::Discovered(Arc::new(DiscoveredKeys::start(issuer.clone(), runtime, changed)));
        };
        let keys = KeySet::parse(text.as_bytes());
        let keys = keys.inspect_err(|error| {
            warn!(
                issuer = issuer.url,
                "the keys of a token issuer are unusable: {error:#}"
            )
        });
        Keys::Fixed(keys.ok().map(Arc::new))
    }

    /// Returns the holder of a token that was verified before and is still valid. This is cheap, so call it before
    /// charging the client for [`Self::authenticate`].
    pub fn cached(&self, token: &str, now: Timestamp) -> Option<Arc<Bearer>> {
        let current = *self.revision.borrow();
        let Verified { revision, bearer } = self.cache.lock().get(token)?.clone();
        (revision == current && now < bearer.expires).then_some(bearer)
    }

    /// Verifies a token at the time `now`, which costs one signature check at most. If the token names an unknown key,
    /// this may first wait up to ten seconds for its issuer's keys.
    ///
    /// # Errors
    ///
    /// Fails if the token gives no rights, with a reason that can be shown to the client.
    pub async fn authenticate(&self, token: &str, now: Timestamp) -> Result<Arc<Bearer>, Refusal> {
        // The revision is read first, so that a result under an older policy is never cached as current.
        let revision = *self.revision.borrow();
        let trust = self.trust.read().clone();
        let trust = trust.ok_or(Reason::NoPolicy)?;
        let unverified = Unverified::parse(token, &trust.policy)?;
        let bearer = match (trust.verify(&unverified, now), trust.keys(unverified.source)) {
            (Err(refusal), Keys::Discovered(keys))
                if matches!(refusal.reason, Reason::UnknownKey | Reason::KeysUnavailable) =>
            {
                keys.refresh().await;
                trust.verify(&unverified, now)?
            }
            (verdict, _) => verdict?,
        };
        let bearer = Arc::new(bearer);
        self.cache.lock().put(
            token.into(),
            Verified {
                revision,
                bearer: Arc::clone(&bearer),
            },
        );
        Ok(bearer)
    }

    /// Waits until `token` no longer gives the rights of `bearer`, and returns the reason. That happens when it expires
    /// by `clock`, is revoked, or loses its key or a grant.
    pub async fn withdrawn(&self, token: &str, bearer: &Bearer, clock: impl Fn() -> Timestamp) -> Refusal {
        let mut revisions = self.revision.subscribe();
        loop {
            let now = clock();
            let current = match self.cached(token, now) {
                Some(current) => Ok(current),
                None => self.authenticate(token, now).await,
            };
            let reason = match current {
                Ok(current) if *current == *bearer => None,
                Ok(_) => Some(Reason::Changed),
                Err(refusal) => Some(refusal.reason),
            };
            if let Some(reason) = reason {
                let subject = Some(bearer.subject.to_string());
                return Refusal { reason, subject };
            }
            let remaining = bearer.expires.duration_since(now).unsigned_abs();
            let _ = tokio::time::timeout(remaining.min(CLOCK_CHECK), revisions.changed()).await;
        }
    }
}
