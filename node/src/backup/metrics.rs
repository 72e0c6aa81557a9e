//! The metrics of groups that are backed up.

use std::sync::Arc;

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};

use crate::group::Group;
use crate::os::clock::unix_seconds;

type Gauges = Family<Vec<(&'static str, String)>, Gauge>;

/// The per-group gauges for what the target lacks, for the interval and the failure of backups, and for the failure to delete old ones.
#[derive(Debug, Default)]
pub(crate) struct BackupMetrics {
    unsaved_blocks: Gauges,
    unsaved_age: Gauges,
    interval: Gauges,
    failed: Gauges,
    cleanup_failed: Gauges,
}

impl BackupMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let r = registry.sub_registry_with_prefix("althing");
        let help = "The number of blocks that the backup target lacks, or 0 if it has every transaction";
        r.register("backup_unsaved_blocks", help, self.unsaved_blocks.clone());
        let help = "The age of the oldest transaction that the backup target lacks, or 0 if it has every transaction";
        r.register_with_unit("backup_unsaved_age", help, Unit::Seconds, self.unsaved_age.clone());
        let help = "The configured time between two backups";
        r.register_with_unit("backup_interval", help, Unit::Seconds, self.interval.clone());
        let help = "1 if the last attempt at a backup failed";
        r.register("backup_failed", help, self.failed.clone());
        let help = "1 if old backups could not be deleted after the last good backup";
        r.register("backup_cleanup_failed", help, self.cleanup_failed.clone());
    }

    pub(crate) fn sample(&self, running: &[Arc<Group>]) {
        [
            &self.unsaved_blocks,
            &self.unsaved_age,
            &self.interval,
            &self.failed,
            &self.cleanup_failed,
        ]
        .into_iter()
        .for_each(Family::clear);
        for (group, schedule) in running.iter().filter_map(|group| Some((group, group.backups()?))) {
            let labels = vec![("group", group.id().to_string())];
            let set = |gauges: &Gauges, value: u64| {
                gauges
                    .get_or_create(&labels)
                    .set(i64::try_from(value).unwrap_or(i64::MAX));
            };
            let status = schedule.status(&group.ledger().head());
            let age = status.unsaved.map(|it| unix_seconds().saturating_sub(it.since));
            set(&self.unsaved_blocks, status.unsaved.map_or(0, |it| it.blocks));
            set(&self.unsaved_age, age.unwrap_or(0));
            set(&self.interval, schedule.interval_seconds);
            set(&self.failed, status.error.is_some().into());
            set(&self.cleanup_failed, schedule.has_cleanup_failed().into());
        }
    }
}
