//! The monitors of the stores of the node's groups, which tell their state and end their waiting.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_ledger::store::Monitor;
use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};
use parking_lot::Mutex;

use crate::metrics::store::StoreMetrics;

#[derive(Debug, Default)]
pub(crate) struct Stores {
    /// Of the groups that run, have failed or are opening.
    monitors: Mutex<BTreeMap<GroupId, Arc<Monitor>>>,
    pub(crate) metrics: StoreMetrics,
}

impl Stores {
    /// The monitor for a new opening of the group's store.
    pub(crate) fn watch(&self, id: GroupId, engine: &str) -> Arc<Monitor> {
        let mut monitors = self.monitors.lock();
        let before = monitors.get(&id).map(Arc::as_ref);
        let monitor = Arc::new(Monitor::new(engine, self.metrics.meter(id), before));
        monitors.insert(id, Arc::clone(&monitor));
        monitor
    }

    /// A sentence for a group that is opening.
    pub(crate) fn how_far(&self, id: GroupId) -> Option<String> {
        let status = self.monitors.lock().get(&id)?.status();
        Some(
            match status.percent.filter(|_| status.state == StoreState::TakingOver) {
                Some(percent) => format!("group {id} takes over its database: {percent} % is copied and checked"),
                None => format!("group {id} opens its database"),
            },
        )
    }

    pub(crate) fn statuses(&self) -> BTreeMap<GroupId, StoreStatus> {
        self.monitors.lock().iter().map(|(id, it)| (*id, it.status())).collect()
    }

    /// Ends a group's waiting, and forgets its store.
    pub(crate) fn close(&self, id: GroupId) {
        if let Some(monitor) = self.monitors.lock().remove(&id) {
            monitor.stop();
        }
    }

    /// Ends the waiting of all groups at once.
    pub(crate) fn stop(&self) {
        self.monitors.lock().values().for_each(|monitor| monitor.stop());
    }
}
