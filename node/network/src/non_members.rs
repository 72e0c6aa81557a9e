//! The quotas of peers that are members of no group here. An agency certifies any number of nodes, so they have one quota together.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::budget::Budget;

/// Bytes of an unfinished frame from which on it is long.
pub(crate) const LONG_BYTES: usize = 128 << 10;
/// Long frames of one quota that may be arriving at once.
const LONG_FRAMES: usize = 2;

/// The fingerprint of an agency's key. Names would not do: an agency writes them itself.
type AgencyKey = Option<[u8; 32]>;

/// The quota of one agency.
#[derive(Debug)]
pub(crate) struct AgencyQuota {
    /// Permits for long frames, each of which stays in memory until it is whole.
    pub(crate) long_frames: Semaphore,
    /// Locked during a pause, so that the agency's connections pause together.
    pub(crate) budget: tokio::sync::Mutex<Budget>,
}

/// Quotas are never removed, or a new connection would have a new budget. Only the registrar can add issuers.
#[derive(Debug, Default)]
pub(crate) struct NonMemberQuotas(Mutex<HashMap<AgencyKey, Arc<AgencyQuota>>>);

impl NonMemberQuotas {
    /// The quota of an agency; a new one begins with `budget`.
    pub(crate) fn quota_of(&self, agency: AgencyKey, budget: Budget) -> Arc<AgencyQuota> {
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
        let quota = |agency| non_members.quota_of(Some([agency; 32]), Budget::new(1, 1, Duration::ZERO));
        let first = quota(1);
        let _held = first.long_frames.try_acquire_many(2).unwrap();
        assert_eq!(
            [1, 2].map(|agency| quota(agency).long_frames.available_permits()),
            [0, LONG_FRAMES]
        );
    }
}
