//! Recognises the ethers.js library when it sends no batches, by its headers and its nonce query before a transaction.
//! [`super::ethers`] explains why.

use std::num::NonZeroUsize;
use std::time::Duration;

use althing_types::{Address, GroupId};
use http::{HeaderMap, header};
use lru::LruCache;
use parking_lot::Mutex;
use tokio::time::Instant;

/// The maximum number of accounts whose last nonce query is remembered. The oldest is evicted first.
const ACCOUNTS: NonZeroUsize = NonZeroUsize::new(4096).unwrap();

/// Returns whether the headers could come from ethers.js, which caches responses. It sets no `User-Agent`, so that
/// header is missing under Node.js and otherwise names the browser or runtime.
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

/// The time of the last nonce query for each account, from clients that may be ethers.js.
pub(crate) struct NonceQueries {
    queried: Mutex<LruCache<(GroupId, Address), Instant>>,
    /// The time after a nonce query within which a transaction is assumed to have used its result.
    window: Duration,
}

impl NonceQueries {
    pub(crate) fn new(window: Duration) -> Self {
        let queried = Mutex::new(LruCache::new(ACCOUNTS));
        Self { queried, window }
    }

    /// Records that an account's nonce was queried at `now`, replacing any earlier record.
    pub(crate) fn record(&self, group: GroupId, account: Address, now: Instant) {
        self.queried.lock().put((group, account), now);
    }

    /// Returns whether the account's nonce was queried recently, and removes the record. Such a query suggests
    /// ethers.js, whose transactions get a delayed response; the removal limits this to one transaction per query.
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
