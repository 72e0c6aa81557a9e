//! `outgoing_bandwidth_limit` of the node and of its groups (ADR 0073).
//!
//! Only AMOP is refused here. A group's sync asks for the debt before it reads blocks, and AMOP adds nothing to that debt.

use std::collections::HashMap;
use std::time::Duration;

use althing_types::bucket::Bucket;

/// Groups charge a bucket with more debt no further, or a busy hour of consensus would stop sync for hours after it.
const DEBT_MAX: Duration = Duration::from_secs(1);
/// Sync sends again as soon as its debt is paid. AMOP waits so much longer, and so cannot slip in between two answers.
const SYNC_GOES_FIRST: Duration = Duration::from_secs(1);

/// Groups are named by their number in a frame.
#[derive(Debug)]
pub(crate) struct Outgoing {
    /// The node's limit, charged with the frames of groups.
    node: Option<Bucket>,
    /// The same limit, charged with AMOP too. Only AMOP waits for it.
    with_amop: Option<Bucket>,
    /// Until then the groups need all of the node's bandwidth.
    needed_until: Duration,
    groups: HashMap<u32, Option<Bucket>>,
}

impl Outgoing {
    pub(crate) fn new(bytes_per_second: Option<u64>) -> Self {
        let bucket = || bytes_per_second.map(|rate| Bucket::new(rate, Duration::ZERO));
        Self {
            node: bucket(),
            with_amop: bucket(),
            needed_until: Duration::ZERO,
            groups: HashMap::new(),
        }
    }

    pub(crate) fn set_group(&mut self, group: u32, bytes_per_second: Option<u64>, now: Duration) {
        self.groups
            .insert(group, bytes_per_second.map(|rate| Bucket::new(rate, now)));
    }

    /// How long until the frames of groups are within the limits of the node and of this group again.
    pub(crate) fn debt(&mut self, group: u32, now: Duration) -> Duration {
        let own = self.groups.get_mut(&group).and_then(Option::as_mut);
        let debts = self.node.iter_mut().chain(own).map(|bucket| bucket.debt(now));
        debts.max().unwrap_or_default()
    }

    /// Charges the frame of a group.
    pub(crate) fn charge(&mut self, group: u32, bytes: usize, now: Duration) {
        let own = self.groups.get_mut(&group).and_then(Option::as_mut);
        for bucket in self.node.iter_mut().chain(&mut self.with_amop).chain(own) {
            if bucket.debt(now) < DEBT_MAX {
                bucket.take(bytes, now);
            }
        }
        let debt = self.node.as_mut().map_or(Duration::ZERO, |bucket| bucket.debt(now));
        if !debt.is_zero() {
            self.needed_until = now + debt + SYNC_GOES_FIRST;
        }
    }

    /// Charges a message of applications, or returns false if it must not be sent.
    pub(crate) fn admit_amop(&mut self, bytes: usize, now: Duration) -> bool {
        let Some(bucket) = &mut self.with_amop else {
            return true;
        };
        let is_free = now >= self.needed_until && bucket.debt(now).is_zero();
        if is_free {
            bucket.take(bytes, now);
        }
        is_free
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn groups_leave_a_bounded_debt_and_amop_waits_beyond_it() {
        let mut outgoing = Outgoing::new(Some(1_000));
        (0..100).for_each(|_| outgoing.charge(1, 1_000, SECOND));
        assert_eq!(outgoing.debt(1, SECOND), SECOND);
        let admitted = [1, 2, 3].map(|at| outgoing.admit_amop(1, at * SECOND));
        assert_eq!(admitted, [false, false, true]);
    }

    #[test]
    fn amop_gets_what_groups_leave_and_never_holds_back_sync() {
        let mut outgoing = Outgoing::new(Some(1_000));
        outgoing.charge(1, 1_000, SECOND);
        assert!(outgoing.admit_amop(33_000, SECOND));
        assert_eq!(outgoing.debt(1, SECOND), Duration::ZERO);
        assert_eq!([32, 33].map(|at| outgoing.admit_amop(1, at * SECOND)), [false, true]);
    }

    #[test]
    fn limit_of_a_group_holds_back_only_that_group() {
        let mut outgoing = Outgoing::new(None);
        outgoing.set_group(1, Some(1_000), SECOND);
        outgoing.set_group(2, None, SECOND);
        outgoing.charge(1, 5_000, SECOND);
        assert_eq!([1, 2].map(|group| outgoing.debt(group, SECOND).as_secs()), [3, 0]);
        assert!(outgoing.admit_amop(1, SECOND));
    }
}
