//! Follows a group across its stops and starts. It holds the group only for a moment, so that a stopped group's ledger closes.

use std::sync::Arc;
use std::time::Duration;

use althing_types::GroupId;
use tokio::sync::watch;

use crate::backend::GroupBackend;
use crate::session::Session;

/// The interval at which a group that is not available is asked for again.
pub(super) const RETRY: Duration = Duration::from_secs(1);

pub(super) struct Commits {
    pub(super) id: GroupId,
    signal: Option<watch::Receiver<()>>,
}

impl Commits {
    pub(super) const fn of(id: GroupId) -> Self {
        Self { id, signal: None }
    }

    /// The group, if the client may ask it now. [`Self::changed`] reports every block after this call.
    pub(super) fn group(&mut self, session: &Session) -> Option<Arc<dyn GroupBackend>> {
        let group = session.group_of(self.id).ok();
        let commits = |group: &Arc<dyn GroupBackend>| session.context.receipt_waits.commits(&**group);
        self.signal = group.as_ref().map(commits);
        group
    }

    /// Returns when [`Self::group`] is worth asking again.
    pub(super) async fn changed(&mut self) {
        if let Some(signal) = &mut self.signal
            && signal.changed().await.is_ok()
        {
            return;
        }
        tokio::time::sleep(RETRY).await;
    }
}
