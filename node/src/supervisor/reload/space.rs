//! Groups that a lack of disk space or of file descriptors has halted, or kept from starting, are opened again.

use std::path::Path;
use std::sync::Arc;

use althing_types::HaltCause;
use tracing::info;

use crate::supervisor::Supervisor;

/// With fewer free bytes nothing is tried: a halted group still answers readers, and one that fails to open does not.
const FREE_BYTES_MIN: u64 = 1 << 20;
/// Polls between two attempts. Opening may need more space than is free, and a quota may apply before the file system is full.
const PAUSE_POLLS: u32 = 30;

/// Counts the polls until the next attempt.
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

/// The folder itself may be missing for lack of space.
fn has_free_space(folder: &Path) -> bool {
    let mut folders = folder.ancestors();
    let disk = folders.find_map(|folder| rustix::fs::statvfs(folder.join(".")).ok());
    disk.is_some_and(|disk| disk.f_bavail.saturating_mul(disk.f_frsize) >= FREE_BYTES_MIN)
}
