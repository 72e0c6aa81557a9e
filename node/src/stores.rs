//! The stores of the node's groups. Each opens on a thread of its own, because a server may be away and a takeover may be long. So does a
//! group that is restored from its backups.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use althing_ledger::copy::Monitor;
use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};
use parking_lot::Mutex;

use crate::backup::Restoring;
use crate::store_metrics::StoreMetrics;

#[derive(Debug, Default)]
pub(crate) struct Stores {
    state: Mutex<State>,
    pub(crate) metrics: StoreMetrics,
}

#[derive(Debug, Default)]
struct State {
    /// Of the groups that run, have failed or are opening.
    monitors: BTreeMap<GroupId, Arc<Monitor>>,
    restores: BTreeMap<GroupId, Arc<Restoring>>,
    openings: BTreeMap<GroupId, JoinHandle<()>>,
    is_stopped: bool,
}

impl State {
    fn is_opening(&self, id: GroupId) -> bool {
        self.openings.get(&id).is_some_and(|thread| !thread.is_finished())
    }
}

impl Stores {
    /// Runs `open` with the group's new monitor, unless the node is stopping.
    pub(crate) fn open(
        &self,
        id: GroupId,
        engine: &str,
        open: impl FnOnce(Arc<Monitor>) + Send + 'static,
    ) -> io::Result<()> {
        let mut state = self.state.lock();
        if state.is_stopped {
            return Ok(());
        }
        let before = state.monitors.get(&id).map(Arc::as_ref);
        let monitor = Arc::new(Monitor::new(engine, self.metrics.meter(id), before));
        state.monitors.insert(id, Arc::clone(&monitor));
        let thread = std::thread::Builder::new().name(format!("open-{id}"));
        state.openings.insert(id, thread.spawn(move || open(monitor))?);
        Ok(())
    }

    /// As [`Self::open`], for a group without a store.
    pub(crate) fn restore(&self, id: GroupId, restore: impl FnOnce(&Restoring) + Send + 'static) -> io::Result<()> {
        let mut state = self.state.lock();
        if state.is_stopped {
            return Ok(());
        }
        let restoring = Arc::new(Restoring::new(id));
        state.restores.insert(id, Arc::clone(&restoring));
        let thread = std::thread::Builder::new().name(format!("restore-{id}"));
        state.openings.insert(id, thread.spawn(move || restore(&restoring))?);
        Ok(())
    }

    /// Also true while a cancelled opening still holds the group's disk.
    pub(crate) fn is_opening(&self, id: GroupId) -> bool {
        self.state.lock().is_opening(id)
    }

    /// The groups that are opening, each with a sentence on how far it is.
    pub(crate) fn opening(&self) -> BTreeMap<GroupId, String> {
        let state = self.state.lock();
        let describe = |(id, monitor): (&GroupId, &Arc<Monitor>)| {
            let status = monitor.status();
            let text = match status.percent.filter(|_| status.state == StoreState::TakingOver) {
                Some(percent) => format!("group {id} takes over its store: {percent} % is copied and checked"),
                None => format!("group {id} opens its store"),
            };
            (*id, text)
        };
        let restores = state.restores.iter().map(|(id, it)| (*id, it.how_far()));
        let all = restores.chain(state.monitors.iter().map(describe));
        all.filter(|(id, _)| state.is_opening(*id)).collect()
    }

    pub(crate) fn statuses(&self) -> BTreeMap<GroupId, StoreStatus> {
        let state = self.state.lock();
        state.monitors.iter().map(|(id, it)| (*id, it.status())).collect()
    }

    /// Cancels a group's opening and forgets its store.
    pub(crate) fn close(&self, id: GroupId) {
        let mut state = self.state.lock();
        if let Some(monitor) = state.monitors.remove(&id) {
            monitor.stop();
        }
        if let Some(restoring) = state.restores.remove(&id) {
            restoring.stop.cancel();
        }
    }

    /// Ends the waiting of all groups at once, and joins the openings, which hold their disks.
    pub(crate) fn stop(&self) {
        let mut state = self.state.lock();
        state.is_stopped = true;
        state.monitors.values().for_each(|monitor| monitor.stop());
        state.restores.values().for_each(|restoring| restoring.stop.cancel());
        let openings = std::mem::take(&mut state.openings);
        drop(state);
        for thread in openings.into_values() {
            let _ = thread.join();
        }
    }
}
