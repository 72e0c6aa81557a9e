//! The backups of a node, as it reports them.

use jiff::Timestamp;

use super::StatusContext;
use crate::name::NodeName;

impl StatusContext<'_> {
    /// None unless every group of the node has a good backup.
    pub(super) fn last_backup_time(&self, node: &NodeName) -> Option<Timestamp> {
        let report = self.current_report(node)?;
        let times = report
            .groups
            .keys()
            .map(|id| Some(report.backups.get(id)?.last_good?.taken_at));
        Timestamp::from_second(times.min()??.try_into().ok()?).ok()
    }

    pub(super) fn backup_note(&self, node: &NodeName) -> Option<String> {
        let mut backups = self.current_report(node)?.backups.iter();
        backups.find_map(|(id, it)| Some(format!("group {id} is not backed up: {}", it.error.as_ref()?)))
    }
}
