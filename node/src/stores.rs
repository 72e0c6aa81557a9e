//! The stores of the node's groups. Each opens on a thread of its own, because a server may be away and a takeover may be long. So does a
//! group that is restored from its backups, or migrated.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use althing_ledger::copy::Monitor;
use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::store_metrics::StoreMetrics;

/// The work of a group's opening thread, as its status sees it.
#[derive(Debug)]
pub(crate) struct Preparation {
    pub(crate) stop: CancellationToken,
    /// None while a store's monitor tells it.
    how_far: Mutex<Option<String>>,
}

impl Preparation {
    pub(crate) fn say(&self, how_far: String) {
        *self.how_far.lock() = Some(how_far);
    }
}

#[derive(Debug, Default)]
pub(crate) struct Stores {
    state: Mutex<State>,
    pub(crate) metrics: StoreMetrics,
}

#[derive(Debug, Default)]
struct State {
    /// Of the groups that run, have failed or are opening.
    monitors: BTreeMap<GroupId, Arc<Monitor>>,
    preparations: BTreeMap<GroupId, Arc<Preparation>>,
    openings: BTreeMap<GroupId, JoinHandle<()>>,
    is_stopped: bool,
}

impl State {
    fn is_opening(&self, id: GroupId) -> bool {
        self.openings.get(&id).is_some_and(|thread| !thread.is_finished())
    }

    fn spawn(
        &mut self,
        id: GroupId,
        how_far: Option<String>,
        work: impl FnOnce(&Preparation) + Send + 'static,
    ) -> io::Result<()> {
        let preparation = Arc::new(Preparation {
            stop: CancellationToken::new(),
            how_far: Mutex::new(how_far),
        });
        self.preparations.insert(id, Arc::clone(&preparation));
        let thread = std::thread::Builder::new().name(format!("open-{id}"));
        self.openings.insert(id, thread.spawn(move || work(&preparation))?);
        Ok(())
    }
}

impl Stores {
    /// Runs `open` with the group's new monitor, unless the node is stopping.
    pub(crate) fn open(
        &self,
        id: GroupId,
        engine: &str,
        open: impl FnOnce(Arc<Monitor>, &Preparation) + Send + 'static,
    ) -> io::Result<()> {
        let mut state = self.state.lock();
        if state.is_stopped {
            return Ok(());
        }
        let before = state.monitors.get(&id).map(Arc::as_ref);
        let monitor = Arc::new(Monitor::new(engine, self.metrics.meter(id), before));
        state.monitors.insert(id, Arc::clone(&monitor));
        state.spawn(id, None, move |preparation| open(monitor, preparation))
    }

    /// As [`Self::open`], for a group without a store.
    pub(crate) fn prepare(
        &self,
        id: GroupId,
        how_far: String,
        work: impl FnOnce(&Preparation) + Send + 'static,
    ) -> io::Result<()> {
        let mut state = self.state.lock();
        if state.is_stopped {
            return Ok(());
        }
        state.spawn(id, Some(how_far), work)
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
        let preparations = state.preparations.iter();
        let said = preparations.filter_map(|(id, it)| Some((*id, it.how_far.lock().clone()?)));
        let all = state.monitors.iter().map(describe).chain(said);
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
        if let Some(preparation) = state.preparations.remove(&id) {
            preparation.stop.cancel();
        }
    }

    /// Ends the waiting of all groups at once, and joins the openings, which hold their disks.
    pub(crate) fn stop(&self) {
        let mut state = self.state.lock();
        state.is_stopped = true;
        // First, so that an opening that fails by its monitor's stop raises no alarm.
        state.preparations.values().for_each(|it| it.stop.cancel());
        state.monitors.values().for_each(|monitor| monitor.stop());
        let openings = std::mem::take(&mut state.openings);
        drop(state);
        for thread in openings.into_values() {
            let _ = thread.join();
        }
    }
}
