//! Reopens the groups that halted, or failed to start, for lack of disk space or file descriptors.

use std::path::Path;
use std::sync::Arc;

use althing_types::HaltCause;
use tracing::info;

use crate::os::disk::file_system_of;
use crate::supervisor::Supervisor;

/// The free disk space required before a halted group is reopened. A halted group still serves reads, which a failed
/// attempt would end.
const FREE_BYTES_MIN: u64 = 1 << 20;
/// The number of polls (seconds) between attempts to reopen a group. An attempt can fail despite free space, because
/// opening needs more or a quota applies.
const PAUSE_POLLS: u32 = 30;

/// Periodically retries the groups that ran out of disk space or file descriptors.
#[derive(Debug, Default)]
pub(super) struct SpaceWatcher {
    pause: u32,
}

impl SpaceWatcher {
    pub(super) fn poll(&mut self, supervisor: &Arc<Supervisor>) {
        self.pause = self.pause.saturating_sub(1);
        let mut halted = supervisor.groups.failures();
        let running = supervisor.groups.running().into_iter();
        halted.extend(running.filter_map(|group| Some((group.id(), group.halted()?.to_owned()))));
        halted.retain(|_, why| matches!(why.cause, HaltCause::DiskFull | HaltCause::TooManyOpenFiles));
        if halted.is_empty() || self.pause > 0 || !has_free_space(&supervisor.files.data_folder(&supervisor.config)) {
            return;
        }
        self.pause = PAUSE_POLLS;
        for id in halted.into_keys() {
            info!(group = %id, "group {id} lacked disk space or file descriptors and is tried again");
            supervisor.reopen(id);
        }
    }
}

/// Returns whether the file system of `folder` has at least `FREE_BYTES_MIN` free.
fn has_free_space(folder: &Path) -> bool {
    file_system_of(folder).is_some_and(|disk| disk.f_bavail.saturating_mul(disk.f_frsize) >= FREE_BYTES_MIN)
}
