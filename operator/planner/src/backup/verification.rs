//! Decides when the ledger backups of a node are *verified*: restored on a scratch disk to prove that they can be.
//!
//! The Kubernetes operator runs one verification at a time in a namespace. All state is in the Nodes' statuses, so it
//! survives a restart of the operator. With `althing up`, no schedule ever begins.

use alloy_primitives::keccak256;
use althing_crds::v1alpha1::{FailedVerification, VerificationStatus};
use althing_types::backup::BackupConfig;
use althing_types::text::with_ellipsis;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::health::status::{Reason, StatusDetails};
use crate::name::NodeName;

/// The time from the first backup to its verification, in which a new or restored namespace can finish starting.
const FIRST_DELAY: SignedDuration = SignedDuration::from_mins(10);
/// The pause after a failure. Each attempt may download a whole backup.
const RETRY_PAUSE: SignedDuration = SignedDuration::from_hours(1);
/// The time beyond two intervals after which a verification is overdue. It allows for those of the other nodes.
const OVERDUE_GRACE: SignedDuration = SignedDuration::from_hours(24);
const MESSAGE_CHARS_MAX: usize = 1_000;

/// Begins a node's schedule at its first backup, and again when its target changes. `config` is `None` for a node
/// without backups, which has no schedule.
pub fn follow_target(details: &mut StatusDetails, config: Option<&BackupConfig>, now: Timestamp) {
    let digest = config.map(|it| keccak256(format!("{} {} {}", it.target, it.endpoint, it.account)).to_string());
    if details.verification.as_ref().map(|it| &it.target_digest) == digest.as_ref() {
        return;
    }
    details.last_verified_time = None;
    details.verification = match digest {
        Some(target_digest) if details.last_backup_time.is_some() => Some(VerificationStatus {
            target_digest,
            since: Time(whole_seconds(now)),
            failure: None,
        }),
        _ => None,
    };
}

/// Records the result of a verification that has ended at `now`.
pub fn record(details: &mut StatusDetails, result: Result<(), String>, now: Timestamp) {
    let Some(status) = &mut details.verification else {
        return;
    };
    let now = whole_seconds(now);
    if result.is_ok() {
        details.last_verified_time = Some(now);
    }
    status.failure = result.err().map(|why| FailedVerification {
        time: Time(now),
        message: with_ellipsis(&why, MESSAGE_CHARS_MAX),
    });
}

/// Drops the fraction of a second, which a status cannot store.
fn whole_seconds(time: Timestamp) -> Timestamp {
    Timestamp::from_second(time.as_second()).unwrap_or(time)
}

/// Returns the time of a node's next verification, or `None` if its schedule has not begun.
pub fn due_time(details: &StatusDetails, interval: SignedDuration) -> Option<Timestamp> {
    let status = details.verification.as_ref()?;
    let due = match (&status.failure, details.last_verified_time) {
        (Some(failure), _) => failure.time.0.checked_add(interval.min(RETRY_PAUSE)),
        (None, Some(verified)) => verified.checked_add(interval),
        (None, None) => status.since.0.checked_add(interval.min(FIRST_DELAY)),
    };
    due.ok()
}

/// Returns the reason and message for `LedgersBackedUp=False`, if a node's verification has failed or is overdue.
pub(crate) fn fault(details: &StatusDetails, interval: SignedDuration, now: Timestamp) -> Option<(Reason, String)> {
    let status = details.verification.as_ref()?;
    if let Some(failure) = &status.failure {
        let text = format!(
            "the verification of the backups has failed, and is repeated within an hour: {}",
            failure.message
        );
        return Some((Reason::BackupFailed, text));
    }
    let age = now.duration_since(details.last_verified_time.unwrap_or(status.since.0));
    let text = "the backups have not been verified for more than twice spec.backup.schedule.verifyEvery; check that the \
                node waits for no restart, and how long the pod althing-verify takes for each node";
    (age > interval.saturating_mul(2).saturating_add(OVERDUE_GRACE)).then(|| (Reason::BackupOverdue, text.to_owned()))
}

/// A node whose backups are verified on a schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub node: NodeName,
    /// The result of [`due_time`].
    pub due: Timestamp,
    /// Whether the node reports a good backup of each of its groups in its present target.
    pub is_backed_up: bool,
    /// Whether the verification that is due at `due` has a pod already.
    pub is_started: bool,
}

/// What a namespace's schedule requires now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision<'a> {
    /// Start or continue the verification of this node.
    Verify(&'a Candidate),
    /// Verify nothing. `until` is when the next verification is due, if any is.
    Idle { until: Option<Timestamp> },
}

/// Selects the node to verify. A verification that has started continues, even if its node restarts meanwhile.
/// Otherwise the node that has been due the longest is next, so one that keeps failing cannot starve the others.
pub fn decide(candidates: &[Candidate], now: Timestamp) -> Decision<'_> {
    let started = candidates.iter().find(|it| it.is_started);
    let first = candidates.iter().filter(|it| it.is_backed_up).min_by_key(|it| it.due);
    match started.or(first) {
        Some(next) if next.is_started || next.due <= now => Decision::Verify(next),
        next => Decision::Idle {
            until: next.map(|it| it.due),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: SignedDuration = SignedDuration::from_hours(24);

    fn hour(number: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + SignedDuration::from_hours(number)
    }

    fn follow(details: &mut StatusDetails, target: &str, now: Timestamp) {
        let config = BackupConfig {
            target: target.to_owned(),
            ..BackupConfig::default()
        };
        follow_target(details, Some(&config), now);
    }

    #[test]
    fn schedule_begins_with_the_first_backup_in_each_target() {
        let mut details = StatusDetails::default();
        follow(&mut details, "s3://one", hour(0));
        assert_eq!(due_time(&details, DAY), None);
        details.last_backup_time = Some(hour(1));
        follow(&mut details, "s3://one", hour(1));
        assert_eq!(due_time(&details, DAY), Some(hour(1) + FIRST_DELAY));
        record(&mut details, Ok(()), hour(2));
        follow(&mut details, "s3://one", hour(3));
        assert_eq!(due_time(&details, DAY), Some(hour(26)));
        follow(&mut details, "s3://two", hour(4));
        assert_eq!(due_time(&details, DAY), Some(hour(4) + FIRST_DELAY));
        follow_target(&mut details, None, hour(5));
        assert_eq!(due_time(&details, DAY), None);
    }

    #[test]
    fn failure_is_retried_after_a_pause_and_only_success_ends_a_fault() {
        let mut details = StatusDetails {
            last_backup_time: Some(hour(0)),
            ..StatusDetails::default()
        };
        follow(&mut details, "s3://one", hour(0));
        let reason = |details: &StatusDetails, at| fault(details, DAY, hour(at)).map(|(reason, _)| reason);
        assert_eq!(reason(&details, 72), None);
        assert_eq!(reason(&details, 73), Some(Reason::BackupOverdue));
        record(&mut details, Err("a part is missing".to_owned()), hour(80));
        assert_eq!(due_time(&details, DAY), Some(hour(81)));
        assert_eq!(reason(&details, 90), Some(Reason::BackupFailed));
        assert_eq!(details.last_verified_time, None);
        record(&mut details, Ok(()), hour(100));
        assert_eq!(reason(&details, 172), None);
        assert_eq!(reason(&details, 173), Some(Reason::BackupOverdue));
    }

    #[test]
    fn longest_due_node_is_next_unless_a_verification_runs() {
        let mut all = [3, 2, 1].map(|due| Candidate {
            node: NodeName::new(format!("node-{due}")).unwrap(),
            due: hour(due),
            is_backed_up: due != 1,
            is_started: false,
        });
        assert_eq!(decide(&all, hour(1)), Decision::Idle { until: Some(hour(2)) });
        assert_eq!(decide(&all, hour(4)), Decision::Verify(&all[1]));
        all[0].is_started = true;
        all[0].is_backed_up = false;
        assert_eq!(decide(&all, hour(4)), Decision::Verify(&all[0]));
    }
}
