//! Reports on a node's backups and restores in its status. A failing backup has its own condition and leaves the Node
//! ready, so that it delays no rollout.

use althing_types::GroupId;
use althing_types::backup::BackupStatus;
use althing_types::status::{GroupStatus, NodeStatus};
use jiff::{SignedDuration, Timestamp};

use super::StatusContext;
use crate::backup::target;
use crate::backup::verification;
use crate::health::status::{ConditionStatus, ConditionType, ConditionUpdate, ObjectRef, Reason, StatusDetails};
use crate::name::NodeName;
use crate::restarts::Rule;

/// The time beyond two intervals after which a backup is overdue. Half of it covers the lag of `lastBackupTime`, which
/// is [`TIME_STEP`] and the time between two periodic reconciliations.
const OVERDUE_GRACE_SECONDS: u64 = 30 * 60;
/// The least step by which `lastBackupTime` advances. Backups are too frequent to write the status after each.
const TIME_STEP: SignedDuration = SignedDuration::from_mins(5);

impl StatusContext<'_> {
    /// Returns the time of the oldest among the latest successful backups of the node's groups, or `None` if a group
    /// has none. Returns `known`, the previous value, while the node does not report on every group.
    pub(super) fn last_backup_time(&self, node: &NodeName, known: Option<Timestamp>) -> Option<Timestamp> {
        if self.has_outdated_target(node) {
            return None;
        }
        let Some(report) = self.current_report(node) else {
            return known;
        };
        let times = of_open_groups(report).map(|(_, it)| Some(it.last_good?.taken_at));
        let Some(oldest) = times.min() else { return known };
        let oldest = Timestamp::from_second(oldest?.try_into().ok()?).ok();
        let is_whole = report
            .groups
            .keys()
            .all(|id| report.backups.contains_key(id) && !is_opening(report, *id));
        let step = oldest.zip(known).map(|(oldest, known)| oldest.duration_since(known));
        let is_small_step = step.is_some_and(|it| (SignedDuration::ZERO..TIME_STEP).contains(&it));
        if is_whole && !is_small_step { oldest } else { known }
    }

    /// Returns whether the node was started with another backup target than it should have, or with none. Its reports
    /// then say nothing about the target from which it would be restored.
    fn has_outdated_target(&self, node: &NodeName) -> bool {
        let Ok(Some(access)) = target::of_node(self.ctx.manifests, node) else {
            return false;
        };
        let wanted = Some(access.config.place().map(str::to_owned));
        let found = self.ctx.observed.nodes.processes.get(node);
        found.is_some_and(|it| it.process.backup_place != wanted)
    }

    /// Builds a Node's `LedgersBackedUp` condition from its report and the new `details` of its status. Returns `None`
    /// if the node is not expected to take backups.
    ///
    /// The messages contain no age, because the status would then change with every reconciliation.
    pub(super) fn ledgers_backed_up(&self, node: &NodeName, details: &StatusDetails) -> Option<ConditionUpdate> {
        let config = target::of_node(self.ctx.manifests, node).ok()??.config;
        let observed = self.ctx.observed;
        if details.groups.is_empty() || self.suspended.contains(node) {
            return None;
        }
        let kind = ConditionType::LedgersBackedUp;
        let update = |truth, reason, text: &str| Some(ConditionUpdate::new(kind, truth, reason, text));
        let object = ObjectRef::Node(node.clone());
        let status = observed.records.statuses.iter().find(|it| it.object == object);
        let previous = |reason: Reason| {
            status
                .and_then(|it| it.condition(kind))
                .filter(|it| it.reason == reason)
        };

        // Unlike a rolling restart, this wait does not end by itself.
        if self.has_outdated_target(node) && details.blocked_by.as_deref() == Some(Rule::AnnouncedPauseOnly.id()) {
            let text = "the node writes no backup to this target until it is restarted; set spec.local.pauseUntil on the Group that its condition RestartPending names";
            return update(ConditionStatus::False, Reason::BackupFailed, text);
        }

        let backups: Vec<_> = self.current_report(node).into_iter().flat_map(of_open_groups).collect();
        let problem = |reason| self.problems_of(node).find(|it| it.reason == reason);
        if let Some(failed) = problem(Reason::BackupFailed) {
            return update(ConditionStatus::False, Reason::BackupFailed, &failed.message());
        }
        // A restart or a missed answer does not end a failure.
        if backups.is_empty()
            && let Some(failed) = previous(Reason::BackupFailed)
        {
            return update(ConditionStatus::False, Reason::BackupFailed, &failed.message);
        }

        let limit = config
            .interval_seconds
            .saturating_mul(2)
            .saturating_add(OVERDUE_GRACE_SECONDS);
        let pending_since = previous(Reason::BackupPending).map(|it| it.last_transition_time);
        let is_overdue = match details.last_backup_time.or(pending_since) {
            Some(since) => u64::try_from(self.ctx.now.duration_since(since).as_secs()).is_ok_and(|age| age > limit),
            None => previous(Reason::BackupOverdue).is_some(),
        };
        let interval = crate::backup::target::verify_interval(self.ctx.manifests, node).ok();
        let unverified = interval.and_then(|interval| verification::fault(details, interval, self.ctx.now));
        if is_overdue {
            let late = problem(Reason::BackupOverdue);
            let loss = late.map(|it| format!(". In {}", it.message())).unwrap_or_default();
            let text = format!(
                "a ledger has had no good backup for more than twice spec.backup.schedule.every; check that the node runs all its groups and waits for no restart, and that the target is fast enough{loss}"
            );
            update(ConditionStatus::False, Reason::BackupOverdue, &text)
        } else if let Some((reason, text)) = unverified {
            update(ConditionStatus::False, reason, &text)
        } else if details.last_backup_time.is_some() {
            update(
                ConditionStatus::True,
                Reason::BackedUp,
                "every ledger has a recent backup",
            )
        } else {
            let text = "the first backup of a ledger to this target is not complete yet";
            update(ConditionStatus::Unknown, Reason::BackupPending, text)
        }
    }
}

/// Returns the backups of the groups that a node has opened. The entry of any other group describes its restore.
fn of_open_groups(report: &NodeStatus) -> impl Iterator<Item = (&GroupId, &BackupStatus)> {
    report.backups.iter().filter(move |(id, _)| !is_opening(report, **id))
}

fn is_opening(report: &NodeStatus, group: GroupId) -> bool {
    report.groups.get(&group).is_some_and(GroupStatus::is_opening)
}
