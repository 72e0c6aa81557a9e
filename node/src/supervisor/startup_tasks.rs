//! The threads on which groups open whose start may be long: those with a store, a restore or a migration.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use althing_types::GroupId;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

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
pub(crate) struct StartupTasks(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// Without the cancelled ones.
    preparations: BTreeMap<GroupId, Arc<Preparation>>,
    threads: BTreeMap<GroupId, JoinHandle<()>>,
    is_stopped: bool,
}

impl State {
    fn is_opening(&self, id: GroupId) -> bool {
        self.threads.get(&id).is_some_and(|thread| !thread.is_finished())
    }
}

impl StartupTasks {
    /// Runs `work` on a thread of its own, unless the node is stopping.
    pub(crate) fn begin(
        &self,
        id: GroupId,
        how_far: Option<String>,
        work: impl FnOnce(&Preparation) + Send + 'static,
    ) -> io::Result<()> {
        let mut state = self.0.lock();
        if state.is_stopped {
            return Ok(());
        }
        let preparation = Arc::new(Preparation {
            stop: CancellationToken::new(),
            how_far: Mutex::new(how_far),
        });
        state.preparations.insert(id, Arc::clone(&preparation));
        let thread = std::thread::Builder::new().name(format!("open-{id}"));
        state.threads.insert(id, thread.spawn(move || work(&preparation))?);
        Ok(())
    }

    /// Also true while a cancelled opening still holds the group's disk.
    pub(crate) fn is_opening(&self, id: GroupId) -> bool {
        self.0.lock().is_opening(id)
    }

    /// The groups that are opening, each with its last sentence.
    pub(crate) fn said(&self) -> Vec<(GroupId, Option<String>)> {
        let state = self.0.lock();
        let running = state.preparations.iter().filter(|(id, _)| state.is_opening(**id));
        running.map(|(id, it)| (*id, it.how_far.lock().clone())).collect()
    }

    pub(crate) fn cancel(&self, id: GroupId) {
        if let Some(preparation) = self.0.lock().preparations.remove(&id) {
            preparation.stop.cancel();
        }
    }

    /// Cancels all, and joins their threads, which hold their disks. `wake` must end whatever else they wait for.
    pub(crate) fn stop(&self, wake: impl FnOnce()) {
        let mut state = self.0.lock();
        state.is_stopped = true;
        // First, so that an opening that fails by `wake` raises no alarm.
        state.preparations.values().for_each(|it| it.stop.cancel());
        let threads = std::mem::take(&mut state.threads);
        drop(state);
        wake();
        for thread in threads.into_values() {
            let _ = thread.join();
        }
    }
}
