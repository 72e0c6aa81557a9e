//! Chooses the expiry time of a disruption lease, and decides whether an existing lease lasts long enough. All times
//! are block times.

use althing_governance::{LEASE_MS_MAX, Lease};
use jiff::Timestamp;

use crate::governance::ChainView;

/// The time that must remain on a node's restart lease when the node is stopped, in milliseconds: enough to terminate
/// the pod, pull the image, start and catch up.
const LEFT_MS_MIN: u64 = 20 * 60_000;
/// The granularity of restart leases' expiry times, in milliseconds. Rounding keeps a repeated request for a lease the
/// same while the first is still pending.
const STEP_MS: u64 = 10 * 60_000;
/// The length of a requested on-chain restart lease, in units of `STEP_MS` from the start of the current unit. This
/// gives 30 to 40 minutes, so no extension is needed for at least 10.
const STEPS: u64 = 4;
/// The length of a restart lease requested while `spec.local.pauseUntil` allows the group to stop, in units of
/// `STEP_MS`. This gives 50 to 60 minutes, within the chain's maximum.
const STEPS_OF_A_PAUSE: u64 = LEASE_MS_MAX / STEP_MS;

/// The terms on which to request an on-chain restart lease, and the earliest expiry that makes an existing lease
/// usable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LeaseTerms {
    /// The expiry time to request, in milliseconds since the Unix epoch.
    pub(super) until_ms: u64,
    /// Whether the on-chain restart lease is requested as a pause, which lets a group that tolerates no fault stop
    /// making blocks.
    pub(super) pause: bool,
    /// The earliest lease expiry that leaves enough time for a disruption, in milliseconds since the Unix epoch.
    enough_ms: u64,
}

impl LeaseTerms {
    /// Computes the lease terms at the chain's current block time. `paused_until` is the group's
    /// `spec.local.pauseUntil`, if that is still in the future.
    pub(super) fn of(view: &ChainView, paused_until: Option<Timestamp>) -> Self {
        // Block time, not this machine's clock: the chain expires leases by it.
        let now = view.now.unix_ms;
        let end = |steps: u64| (now / STEP_MS + steps) * STEP_MS;
        let enough_ms = now + LEFT_MS_MIN;
        let tolerates_no_fault = view.governance.faults_tolerated() == 0;
        let pause = if tolerates_no_fault { paused_until } else { None };
        let pause_ms = pause.map(|until| u64::try_from(until.as_millisecond()).unwrap_or_default());
        match pause_ms {
            None => Self {
                until_ms: end(STEPS),
                pause: false,
                enough_ms,
            },
            Some(pause_ms) => Self {
                until_ms: end(STEPS_OF_A_PAUSE).min(pause_ms),
                pause: true,
                enough_ms: enough_ms.min(pause_ms),
            },
        }
    }

    /// Computes the terms for a group with `spec.local.pauseForRestarts`. They are the usual ones, and ask for a pause only
    /// if the chain itself tolerates no fault.
    pub(super) fn for_restart_with_pause(view: &ChainView) -> Self {
        Self {
            pause: view.governance.faults_tolerated() == 0,
            ..Self::of(view, None)
        }
    }

    /// Returns whether a granted restart lease lasts long enough to take the node down, and has the required `pause`
    /// flag, which lets the group stop making blocks.
    pub(super) const fn accept(&self, lease: &Lease) -> bool {
        lease.until_ms >= self.enough_ms && lease.pause == self.pause
    }
}

#[cfg(test)]
mod tests {
    use althing_governance::{BlockTime, Governance};
    use althing_types::{B256, Genesis, GroupId, NodeId, SealerSet};

    use super::*;

    fn view(sealers: u8, unix_ms: u64) -> ChainView {
        let sealers = SealerSet::new((0..sealers).map(|i| NodeId::new([i; 64])).collect());
        let genesis = Genesis::with_defaults(20_260, GroupId::try_from(1).unwrap(), sealers).unwrap();
        ChainView {
            hash: B256::ZERO,
            now: BlockTime { height: 1, unix_ms },
            governance: Governance::new(&genesis, B256::ZERO),
        }
    }

    #[test]
    fn lease_end_is_stable_for_ten_minutes_and_allows_catch_up() {
        for minute in 0..60 {
            let at = |minute: u64| LeaseTerms::of(&view(4, minute * 60_000), None);
            let terms = at(minute);
            assert!((30..=40).contains(&(terms.until_ms / 60_000 - minute)), "{minute}");
            assert_eq!(terms.until_ms, at(minute - minute % 10).until_ms);
            assert!(terms.until_ms - minute * 60_000 <= LEASE_MS_MAX && !terms.pause);
        }
    }

    #[test]
    fn pause_bounds_lease_only_when_group_tolerates_no_fault() {
        let now = 7 * STEP_MS + 1;
        let pause = |minutes: i64| {
            let at = i64::try_from(now).unwrap() + minutes * 60_000;
            Some(Timestamp::from_millisecond(at).unwrap())
        };
        let short = LeaseTerms::of(&view(2, now), pause(5));
        assert_eq!(
            (short.until_ms, short.enough_ms, short.pause),
            (now + 300_000, now + 300_000, true)
        );
        let long = LeaseTerms::of(&view(2, now), pause(600));
        assert_eq!((long.until_ms, long.enough_ms), (13 * STEP_MS, now + LEFT_MS_MIN));
        assert!(long.until_ms <= now + LEASE_MS_MAX);
        assert!(!LeaseTerms::of(&view(4, now), pause(5)).pause);
    }
}
