//! Recognises ethers where it sends no batches: by its headers, and by its query of the nonce ([`super::ethers`]).

use std::num::NonZeroUsize;
use std::time::Duration;

use althing_types::{Address, GroupId};
use http::{HeaderMap, header};
use lru::LruCache;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Accounts that are remembered at most; the oldest gives way.
const ACCOUNTS: NonZeroUsize = NonZeroUsize::new(4096).unwrap();

/// Whether a client may be ethers, which sends no `User-Agent` of its own: there is none under Node.js, and else that of the runtime.
pub(crate) fn may_cache(headers: &HeaderMap) -> bool {
    let is_runtime = |agent: &[u8]| {
        ["Mozilla/", "Bun/", "Deno/"]
            .iter()
            .any(|name| agent.starts_with(name.as_bytes()))
    };
    headers
        .get(header::USER_AGENT)
        .is_none_or(|agent| is_runtime(agent.as_bytes()))
}

/// The accounts whose nonce such a client queried, and when.
pub(crate) struct NonceQueries {
    queried: Mutex<LruCache<(GroupId, Address), Instant>>,
    /// A transaction that comes this soon after a query of its nonce is taken to have got the nonce from it.
    window: Duration,
}

impl NonceQueries {
    pub(crate) fn new(window: Duration) -> Self {
        let queried = Mutex::new(LruCache::new(ACCOUNTS));
        Self { queried, window }
    }

    /// Replaces an earlier query for the same account.
    pub(crate) fn record(&self, group: GroupId, account: Address, now: Instant) {
        self.queried.lock().put((group, account), now);
    }

    /// Whether the nonce was queried recently. True once for each query: a client that counts on by itself is not held again.
    pub(super) fn take(&self, group: GroupId, account: Address, now: Instant) -> bool {
        let queried_at = self.queried.lock().pop(&(group, account));
        queried_at.is_some_and(|at| now.duration_since(at) < self.window)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Duration = Duration::from_secs(2);

    fn group() -> GroupId {
        GroupId::try_from(1).unwrap()
    }

    #[test]
    fn nonce_query_counts_once_for_its_account_and_not_for_long() {
        let now = Instant::now();
        let queries = NonceQueries::new(WINDOW);
        let asked = Address::repeat_byte(1);
        let other = Address::repeat_byte(2);
        queries.record(group(), asked, now);
        assert!(!queries.take(group(), other, now));
        assert!(queries.take(group(), asked, now));
        assert!(!queries.take(group(), asked, now));
        queries.record(group(), asked, now);
        assert!(!queries.take(group(), asked, now + WINDOW));
    }
}
