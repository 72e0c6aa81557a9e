//! Limits the incoming traffic of peers that are not members of any of this node's groups. An agency can issue
//! certificates for any number of such nodes, so they share one quota per agency.

use std::collections::HashMap;
use std::sync::Arc;

use althing_types::AgencyKeyHash;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::budget::Budget;

/// The number of buffered bytes from which an incomplete frame counts as large, if its sender is in none of this node's
/// groups. Only `LONG_FRAMES` such frames per agency are read at once.
pub(crate) const LONG_BYTES: usize = 128 << 10;
/// The maximum number of large frames that are read at once from those nodes of one agency that are in none of this
/// node's groups.
const LONG_FRAMES: usize = 2;

/// The limits on incoming traffic that are shared by those nodes of one agency that are in none of this node's groups.
#[derive(Debug)]
pub(crate) struct AgencyQuota {
    /// A semaphore that limits how many large frames are received at once, because each is buffered in memory until it
    /// is complete.
    pub(crate) long_frames: Semaphore,
    /// The rate limiter shared by an agency's nodes that are in none of this node's groups. It stays locked while one
    /// of their connections is throttled, so that they all pause together.
    pub(crate) budget: tokio::sync::Mutex<Budget>,
}

/// The traffic quotas of peers that are in none of this node's groups, keyed by agency.
///
/// Entries are never removed, because reconnecting would otherwise reset the quota. The map stays small, because only
/// the holder of the root key can add agencies.
#[derive(Debug, Default)]
pub(crate) struct NonMemberQuotas(Mutex<HashMap<AgencyKeyHash, Arc<AgencyQuota>>>);

impl NonMemberQuotas {
    /// Returns the traffic quota of an agency, creating it with `budget` if it does not exist yet.
    pub(crate) fn quota_of(&self, agency: AgencyKeyHash, budget: Budget) -> Arc<AgencyQuota> {
        let new = || {
            Arc::new(AgencyQuota {
                long_frames: Semaphore::new(LONG_FRAMES),
                budget: budget.into(),
            })
        };
        Arc::clone(self.0.lock().entry(agency).or_insert_with(new))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn an_agency_waits_alone_when_it_holds_its_permits() {
        let non_members = NonMemberQuotas::default();
        let quota = |agency| non_members.quota_of(AgencyKeyHash([agency; 32]), Budget::new(1, 1, Duration::ZERO));
        let first = quota(1);
        let _held = first.long_frames.try_acquire_many(2).unwrap();
        assert_eq!(
            [1, 2].map(|agency| quota(agency).long_frames.available_permits()),
            [0, LONG_FRAMES]
        );
    }
}
