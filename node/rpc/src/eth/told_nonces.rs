//! The answer to a transaction of ethers is held until the transaction is in a block and ethers has forgotten what it read before (ADR 0005).
//!
//! ethers 6 caches every answer for 250 ms, which is longer than a block takes here. Its next transaction would have the same nonce, and
//! `waitForTransaction` would compare the receipt with an old block number and wait for another block.

use std::num::NonZeroUsize;
use std::time::Duration;

use althing_types::{Address, GroupId};
use http::{HeaderMap, header};
use lru::LruCache;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Accounts that are remembered at most; the oldest gives way.
const ACCOUNTS: NonZeroUsize = NonZeroUsize::new(4096).unwrap();
/// A transaction that comes this soon after a question for its nonce is taken to have got the nonce from it.
const REMEMBERED: Duration = Duration::from_secs(2);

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

/// The accounts whose nonce such a client was told, and when.
pub(crate) struct ToldNonces(Mutex<LruCache<(GroupId, Address), Instant>>);

impl Default for ToldNonces {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(ACCOUNTS)))
    }
}

impl ToldNonces {
    /// Notes that a nonce is told now.
    pub(crate) fn note(&self, group: GroupId, account: Address, now: Instant) {
        self.0.lock().put((group, account), now);
    }

    /// Whether the nonce was told lately. True once for each time: a client that counts on by itself is not held again.
    pub(super) fn take(&self, group: GroupId, account: Address, now: Instant) -> bool {
        let told = self.0.lock().pop(&(group, account));
        told.is_some_and(|at| now.duration_since(at) < REMEMBERED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group() -> GroupId {
        GroupId::try_from(1).unwrap()
    }

    #[test]
    fn told_nonce_counts_once_for_its_account_and_not_for_long() {
        let (now, told) = (Instant::now(), ToldNonces::default());
        let (asked, other) = (Address::repeat_byte(1), Address::repeat_byte(2));
        told.note(group(), asked, now);
        assert!(!told.take(group(), other, now));
        assert!(told.take(group(), asked, now));
        assert!(!told.take(group(), asked, now));
        told.note(group(), asked, now);
        assert!(!told.take(group(), asked, now + REMEMBERED));
    }
}
