//! Halts idle groups whose external database has failed. Reopens groups when their database is back, or when the disk
//! encryption key has become available.

use std::sync::Arc;

use althing_types::HaltCause;
use tracing::info;

use crate::supervisor::Supervisor;

/// The number of polls (seconds) between attempts to reopen groups that wait for their database or the encryption key.
const PAUSE_POLLS: u32 = 3;

/// Halts groups whose external database has failed, and retries those that wait for a database or the encryption key.
#[derive(Debug, Default)]
pub(super) struct StoreWatcher {
    polls: u32,
}

const fn may_pass(cause: HaltCause) -> bool {
    matches!(
        cause,
        HaltCause::StoreUnavailable | HaltCause::StoreRefused | HaltCause::KeyUnavailable
    )
}

impl StoreWatcher {
    pub(super) fn poll(&mut self, supervisor: &Arc<Supervisor>) {
        self.polls = (self.polls + 1) % PAUSE_POLLS;
        let mut back = Vec::new();
        for group in supervisor.groups.running() {
            group.follow_store();
            // Wait until the database responds. A halted group still serves reads, which a failed reopening would end.
            if group.halted().is_some_and(|why| may_pass(why.cause)) && group.store_answers() {
                back.push(group.id());
            }
        }
        if self.polls > 0 {
            return;
        }
        let failed = supervisor.groups.failures().into_iter();
        let failed: Vec<_> = failed
            .filter(|(_, why)| may_pass(why.cause))
            .map(|(id, _)| id)
            .collect();
        if !failed.is_empty() {
            supervisor.start(failed);
        }
        for id in back {
            info!(group = %id, "the database of group {id} answers, and the group is opened again");
            supervisor.reopen(id);
        }
    }
}
