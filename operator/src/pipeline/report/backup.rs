//! Derives the last backup time and any backup error in a Node's status from the node's report.

use jiff::Timestamp;

use super::StatusContext;
use crate::name::NodeName;

impl StatusContext<'_> {
    /// Returns the time of the oldest among the latest successful backups of the node's groups, or `None` if a group
    /// has none. Returns `known`, the previous value, while the node does not report on every group.
    pub(super) fn last_backup_time(&self, node: &NodeName, known: Option<Timestamp>) -> Option<Timestamp> {
        let Some(report) = self.current_report(node) else {
            return known;
        };
        let times = report.backups.values().map(|it| Some(it.last_good?.taken_at));
        let Some(oldest) = times.min() else { return known };
        let oldest = Timestamp::from_second(oldest?.try_into().ok()?).ok();
        let is_whole = report.groups.keys().all(|id| report.backups.contains_key(id));
        if is_whole { oldest } else { known }
    }

    pub(super) fn backup_note(&self, node: &NodeName) -> Option<String> {
        let mut backups = self.current_report(node)?.backups.iter();
        backups.find_map(|(id, it)| Some(format!("group {id} is not backed up: {}", it.error.as_ref()?)))
    }
}
