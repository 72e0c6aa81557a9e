//! The background threads for groups that may take long to open, because they need an external database, a restore or a
//! migration.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use althing_types::GroupId;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

/// The cancellation token and progress message of a group that is opening in the background.
#[derive(Debug)]
pub(crate) struct Preparation {
    pub(crate) stop: CancellationToken,
    /// A description of the progress, or `None` if the external database's monitor reports it instead.
    how_far: Mutex<Option<String>>,
    /// Why the last attempt to restore the ledger failed. It stays set during the next attempt, so that the node does not
    /// look healthy in between.
    pub(crate) restore_failure: Mutex<Option<String>>,
}

impl Preparation {
    pub(crate) fn say(&self, how_far: String) {
        *self.how_far.lock() = Some(how_far);
    }
}

/// The threads of the groups that are opening in the background.
#[derive(Debug, Default)]
pub(crate) struct StartupTasks(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The progress and cancellation token of each group's background opening. Cancelled openings are removed.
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
    /// Runs `work`, which opens the group `id`, on a new thread, unless the node is stopping. `how_far` is the initial
    /// progress message.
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
            restore_failure: Mutex::new(None),
        });
        state.preparations.insert(id, Arc::clone(&preparation));
        let thread = std::thread::Builder::new().name(format!("open-{id}"));
        state.threads.insert(id, thread.spawn(move || work(&preparation))?);
        Ok(())
    }

    /// Returns whether a thread is still opening this group. This includes a cancelled thread, which may still hold the
    /// group's files.
    pub(crate) fn is_opening(&self, id: GroupId) -> bool {
        self.0.lock().is_opening(id)
    }

    /// Returns the groups that are opening in the background, each with its latest progress message, if any.
    pub(crate) fn said(&self) -> Vec<(GroupId, Option<String>)> {
        let state = self.0.lock();
        let running = state.preparations.iter().filter(|(id, _)| state.is_opening(**id));
        running.map(|(id, it)| (*id, it.how_far.lock().clone())).collect()
    }

    /// Returns why the last attempt to restore a group's ledger failed, unless a later one has succeeded.
    pub(crate) fn restore_failure(&self, id: GroupId) -> Option<String> {
        self.0.lock().preparations.get(&id)?.restore_failure.lock().clone()
    }

    pub(crate) fn cancel(&self, id: GroupId) {
        if let Some(preparation) = self.0.lock().preparations.remove(&id) {
            preparation.stop.cancel();
        }
    }

    /// Cancels all background openings, and waits for their threads to release the groups' files. `wake` must interrupt
    /// anything else that they wait for.
    pub(crate) fn stop(&self, wake: impl FnOnce()) {
        let mut state = self.0.lock();
        state.is_stopped = true;
        // Cancel first, so that an opening which `wake` makes fail raises no alarm.
        state.preparations.values().for_each(|it| it.stop.cancel());
        let threads = std::mem::take(&mut state.threads);
        drop(state);
        wake();
        for thread in threads.into_values() {
            let _ = thread.join();
        }
    }
}
