//! The metrics of groups that are backed up.

use std::sync::Arc;

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};

use crate::group::Group;

type Gauges = Family<Vec<(&'static str, String)>, Gauge>;

/// The per-group gauges for the age, the interval and the failure of backups, and for the failure to delete old ones.
#[derive(Debug, Default)]
pub(crate) struct BackupMetrics {
    age: Gauges,
    interval: Gauges,
    failed: Gauges,
    cleanup_failed: Gauges,
}

impl BackupMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let r = registry.sub_registry_with_prefix("althing");
        let help = "Time since the last successful backup, or since the first attempt if none has succeeded";
        r.register_with_unit("backup_age", help, Unit::Seconds, self.age.clone());
        let help = "The configured time between two backups";
        r.register_with_unit("backup_interval", help, Unit::Seconds, self.interval.clone());
        let help = "1 if the last attempt at a backup failed";
        r.register("backup_failed", help, self.failed.clone());
        let help = "1 if old backups could not be deleted after the last good backup";
        r.register("backup_cleanup_failed", help, self.cleanup_failed.clone());
    }

    pub(crate) fn sample(&self, running: &[Arc<Group>]) {
        [&self.age, &self.interval, &self.failed, &self.cleanup_failed]
            .into_iter()
            .for_each(Family::clear);
        for (id, schedule) in running.iter().filter_map(|group| Some((group.id(), group.backups()?))) {
            let labels = vec![("group", id.to_string())];
            let set = |gauges: &Gauges, value: u64| {
                gauges
                    .get_or_create(&labels)
                    .set(i64::try_from(value).unwrap_or(i64::MAX));
            };
            set(&self.age, schedule.age_seconds());
            set(&self.interval, schedule.interval_seconds);
            set(&self.failed, schedule.status().error.is_some().into());
            set(&self.cleanup_failed, schedule.has_cleanup_failed().into());
        }
    }
}
