//! Lets a task that serves a FISCO SDK client wait for a group's new blocks, even across restarts of the group. It
//! keeps no reference to the group, so that a stopped group's ledger can close.

use std::sync::Arc;
use std::time::Duration;

use althing_types::GroupId;
use tokio::sync::watch;

use crate::backend::GroupBackend;
use crate::session::Session;

/// The interval at which an unavailable group is looked up again.
pub(super) const RETRY: Duration = Duration::from_secs(1);

/// Watches one group for new blocks, across restarts of the group.
pub(super) struct Commits {
    pub(super) id: GroupId,
    signal: Option<watch::Receiver<()>>,
}

impl Commits {
    pub(super) const fn of(id: GroupId) -> Self {
        Self { id, signal: None }
    }

    /// Returns the group if it is running and the client may read it. [`Self::changed`] then wakes for any block
    /// committed after this call.
    pub(super) fn group(&mut self, session: &Session) -> Option<Arc<dyn GroupBackend>> {
        let group = session.group_of(self.id).ok();
        let commits = |group: &Arc<dyn GroupBackend>| session.context.receipt_waits.commits(&**group);
        self.signal = group.as_ref().map(commits);
        group
    }

    /// Waits for the next committed block, or for `RETRY` if the group is unavailable. Call [`Self::group`] again
    /// afterwards.
    pub(super) async fn changed(&mut self) {
        if let Some(signal) = &mut self.signal
            && signal.changed().await.is_ok()
        {
            return;
        }
        tokio::time::sleep(RETRY).await;
    }
}
