//! `outgoing_bandwidth_limit` of the node and of its groups (ADR 0073).
//!
//! Every frame is charged, and only those that belong to no group are refused here. A group's sync asks for the debt before it reads blocks.

use std::collections::HashMap;
use std::time::Duration;

use althing_types::bucket::Bucket;

use crate::api::Lane;

/// A bucket with more debt is charged no further, or a busy hour of consensus would stop sync for hours after it.
const DEBT_MAX: Duration = Duration::from_secs(1);

/// Groups are named by their number in a frame.
#[derive(Debug)]
pub(crate) struct Outgoing {
    node: Option<Bucket>,
    /// Every group that has run on this node, with or without a limit.
    groups: HashMap<u32, Option<Bucket>>,
}

impl Outgoing {
    pub(crate) fn new(bytes_per_second: Option<u64>) -> Self {
        Self {
            node: bytes_per_second.map(|rate| Bucket::new(rate, Duration::ZERO)),
            groups: HashMap::new(),
        }
    }

    pub(crate) fn set_group(&mut self, group: u32, bytes_per_second: Option<u64>, now: Duration) {
        self.groups
            .insert(group, bytes_per_second.map(|rate| Bucket::new(rate, now)));
    }

    /// How long until the node and this group are within their limits again.
    pub(crate) fn debt(&mut self, group: u32, now: Duration) -> Duration {
        let debts = self.buckets(group).map(|bucket| bucket.debt(now));
        debts.max().unwrap_or_default()
    }

    /// Charges a frame, or returns false if it must not be sent.
    pub(crate) fn admit(&mut self, lane: Lane, group: u32, bytes: usize, now: Duration) -> bool {
        let may_be_refused = lane == Lane::Bulk && !self.groups.contains_key(&group);
        if may_be_refused && !self.debt(group, now).is_zero() {
            return false;
        }
        for bucket in self.buckets(group) {
            if bucket.debt(now) < DEBT_MAX {
                bucket.take(bytes, now);
            }
        }
        true
    }

    fn buckets(&mut self, group: u32) -> impl Iterator<Item = &mut Bucket> {
        self.node
            .iter_mut()
            .chain(self.groups.get_mut(&group).and_then(Option::as_mut))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const NO_GROUP: u32 = 0;

    #[test]
    fn groups_are_never_refused_and_leave_a_bounded_debt() {
        let mut outgoing = Outgoing::new(Some(1_000));
        outgoing.set_group(1, None, SECOND);
        for lane in Lane::ALL {
            assert!((0..100).all(|_| outgoing.admit(lane, 1, 1_000, SECOND)));
        }
        assert_eq!(outgoing.debt(1, SECOND), SECOND);
        assert!(!outgoing.admit(Lane::Bulk, NO_GROUP, 1, SECOND));
        assert!(outgoing.admit(Lane::Bulk, NO_GROUP, 5_000, 2 * SECOND));
        assert_eq!(outgoing.debt(1, 2 * SECOND), 5 * SECOND);
    }

    #[test]
    fn limit_of_a_group_holds_back_only_that_group() {
        let mut outgoing = Outgoing::new(None);
        outgoing.set_group(1, Some(1_000), SECOND);
        outgoing.set_group(2, None, SECOND);
        assert!(outgoing.admit(Lane::Bulk, 1, 5_000, SECOND));
        assert_eq!(
            [1, 2, NO_GROUP].map(|group| outgoing.debt(group, SECOND).as_secs()),
            [3, 0, 0]
        );
    }
}
