//! Keeps a monitor for each group's external database. A monitor reports the database's state, and can interrupt a
//! group that is waiting for it.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_ledger::store::Monitor;
use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};
use parking_lot::Mutex;

use crate::metrics::store::StoreMetrics;

/// The monitors and metrics of the groups' external databases.
#[derive(Debug, Default)]
pub(crate) struct Stores {
    /// The database monitor of each group that is running, opening or has failed.
    monitors: Mutex<BTreeMap<GroupId, Arc<Monitor>>>,
    pub(crate) metrics: StoreMetrics,
}

impl Stores {
    /// Creates the monitor for a new attempt to open a group's external database, replacing any earlier one.
    pub(crate) fn watch(&self, id: GroupId, engine: &str) -> Arc<Monitor> {
        let mut monitors = self.monitors.lock();
        let before = monitors.get(&id).map(Arc::as_ref);
        let monitor = Arc::new(Monitor::new(engine, self.metrics.meter(id), before));
        monitors.insert(id, Arc::clone(&monitor));
        monitor
    }

    /// Returns a progress message for a group that is opening its external database, or `None` if it has no monitor.
    pub(crate) fn how_far(&self, id: GroupId) -> Option<String> {
        let status = self.monitors.lock().get(&id)?.status();
        if status.state == StoreState::TakingOver
            && let Some(percent) = status.percent
        {
            return Some(format!(
                "group {id} takes over its database: {percent} % is copied and checked"
            ));
        }
        Some(format!("group {id} opens its database"))
    }

    pub(crate) fn statuses(&self) -> BTreeMap<GroupId, StoreStatus> {
        self.monitors.lock().iter().map(|(id, it)| (*id, it.status())).collect()
    }

    /// Interrupts a group's waits for its external database, and removes its monitor.
    pub(crate) fn close(&self, id: GroupId) {
        if let Some(monitor) = self.monitors.lock().remove(&id) {
            monitor.stop();
        }
    }

    /// Interrupts the waits of all groups for their external databases.
    pub(crate) fn stop(&self) {
        self.monitors.lock().values().for_each(|monitor| monitor.stop());
    }
}
