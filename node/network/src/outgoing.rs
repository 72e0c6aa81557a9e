//! Implements `outgoing_bandwidth_limit` for the node and for each of its groups (ADR 0073).
//!
//! The frames of groups are never refused here. Exceeding a limit builds up a *debt*, the time until the traffic is
//! within the limit again, and block sync waits for that time before it sends more blocks. Messages between
//! applications (AMOP) add nothing to that debt, and are refused when no bandwidth is spare.

use std::collections::HashMap;
use std::time::Duration;

use althing_types::bucket::Bucket;

/// The cap on how far the groups' traffic is counted as exceeding a bandwidth limit, as the time needed to send the
/// excess. Block sync waits for that time, so without the cap a busy hour of consensus traffic would suspend it for
/// hours.
const DEBT_MAX: Duration = Duration::from_secs(1);
/// How much longer application (AMOP) messages wait than block sync after the bandwidth limit was exceeded. This keeps
/// them from using the gap between two sync responses.
const SYNC_GOES_FIRST: Duration = Duration::from_secs(1);

/// The token buckets that limit the outgoing bandwidth of the node and of each group. Groups are keyed by their number.
#[derive(Debug)]
pub(crate) struct Outgoing {
    /// The token bucket for the node-wide limit, which counts only the frames of groups. It is `None` without a limit.
    node: Option<Bucket>,
    /// A second token bucket for the node-wide limit, which counts application (AMOP) messages as well as the frames of
    /// groups. It restricts only application messages.
    with_amop: Option<Bucket>,
    /// The time until which application (AMOP) messages are refused because the groups need all of the node's
    /// bandwidth.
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

    /// Returns how long it will take until group traffic is again within the bandwidth limits of both the node and this
    /// group.
    pub(crate) fn debt(&mut self, group: u32, now: Duration) -> Duration {
        let own = self.groups.get_mut(&group).and_then(Option::as_mut);
        let debts = self.node.iter_mut().chain(own).map(|bucket| bucket.debt(now));
        debts.max().unwrap_or_default()
    }

    /// Counts an outgoing frame of `group` against the bandwidth limits of the node and of that group.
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

    /// Returns whether the bandwidth limit allows an application (AMOP) message of this size now, and counts the
    /// message if so.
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
